#include "sidecar/storage/s3/s3_reading.hpp"

#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/s3_upload.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup {

std::size_t read_object(S3Client& client, const std::string& key, std::uint64_t offset,
                        std::span<char> buffer, const std::string& version) {
    if (buffer.empty()) {
        return 0;
    }
    static constexpr unsigned beyond_the_end = 416;
    const std::string range =
        "bytes=" + std::to_string(offset) + '-' + std::to_string(offset + buffer.size() - 1);
    std::map<std::string, std::string> query;
    if (!version.empty()) {
        query["versionId"] = version;
    }
    const HttpAnswer answer = client.call({.purpose = "read",
                                           .method = "GET",
                                           .key = key,
                                           .query = query,
                                           .headers = {{"range", range}},
                                           .into = buffer,
                                           .expected = beyond_the_end});
    if (answer.status == beyond_the_end) {
        return 0;
    }
    // Who knows no ranges sends the whole object, which is the same when it is small.
    if ((answer.status != 206 && offset != 0) || answer.received > buffer.size()) {
        throw Error(ErrorCode::failed,
                    "the store does not give a part of " + client.place().prefix + key);
    }
    // There when the store did not say the length before.
    std::copy(answer.body.begin(), answer.body.end(), buffer.begin());
    return answer.received;
}

std::string listed_key(const XmlElement& page, std::string text) {
    if (page["EncodingType"] != "url") {
        return text;
    }
    std::replace(text.begin(), text.end(), '+', ' ');
    return percent_decode(text);
}

StoredObject listed_object(std::string key, const XmlElement& entry) {
    StoredObject object{std::move(key), 0, tag_in(entry["ETag"]),
                        parse_timestamp(entry["LastModified"]).value_or(StoreTime())};
    const std::string& size = entry["Size"];
    std::from_chars(size.data(), size.data() + size.size(), object.size);
    return object;
}

}  // namespace hot_backup
