#include "sidecar/storage/s3/s3_store.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_point_in_time.hpp"
#include "sidecar/storage/s3/s3_reading.hpp"
#include "sidecar/storage/s3/s3_upload.hpp"
#include "sidecar/storage/s3/xml.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

namespace hot_backup {
namespace {

// XML has no way to write most of these, and a store answers with something else.
bool fits_xml(const std::string& key) {
    return std::none_of(key.begin(), key.end(), [](char letter) {
        return letter >= 0 && letter < ' ' && letter != '\t' && letter != '\n' && letter != '\r';
    });
}

class S3Store : public ObjectStore {
public:
    explicit S3Store(const S3Place& place) : client_(place) {}

    std::optional<StoredObject> find(const std::string& key) override {
        return find_object(client_, key);
    }

    std::size_t read(const std::string& key, std::uint64_t offset,
                     std::span<char> buffer) override {
        return read_object(client_, key, offset, buffer);
    }
    void put(const std::string& key, std::string_view bytes) override;

    std::uint64_t part_size() const noexcept override { return 8 << 20; }

    std::unique_ptr<Upload> begin_upload(const std::string& key) override {
        return std::make_unique<S3Upload>(client_, key);
    }

    void remove(const std::vector<std::string>& keys) override;
    void retain(const std::string& key, StoreTime until) override;
    void put_retained(const std::string& key, std::string_view bytes, StoreTime until) override;
    Listing list(const std::string& prefix, std::string_view delimiter) override;
    void abort_uploads(const std::string& prefix) override;
    StoreTime now() override;

private:
    using Query = std::map<std::string, std::string>;

    void remove_one(const std::string& key);
    // Those that are left.
    std::vector<std::string> remove_together(std::span<const std::string> keys);
    XmlElement ask_bucket(const char* purpose, const Query& query);
    // Without the prefix of the place.
    std::string own_key(const std::string& key) const;

    S3Client client_;
    // Some stores cannot delete several objects by one request.
    std::atomic<bool> removes_together_{true};
};

void S3Store::put(const std::string& key, std::string_view bytes) {
    client_.call({.purpose = "write",
                  .method = "PUT",
                  .key = key,
                  .headers = headers_of_content(client_.place(), bytes),
                  .body = bytes});
}

void S3Store::put_retained(const std::string& key, std::string_view bytes, StoreTime until) {
    client_.call({.purpose = "write and lock",
                  .method = "PUT",
                  .key = key,
                  .headers = {{"content-md5", to_base64(md5(bytes))},
                              {"x-amz-object-lock-mode", "COMPLIANCE"},
                              {"x-amz-object-lock-retain-until-date",
                               iso_time(std::chrono::ceil<std::chrono::seconds>(until))}},
                  .body = bytes});
}

void S3Store::remove_one(const std::string& key) {
    client_.call({.purpose = "delete", .method = "DELETE", .key = key, .expected = 404});
}

std::vector<std::string> S3Store::remove_together(std::span<const std::string> keys) {
    std::string names = "<Delete><Quiet>true</Quiet>";
    for (const std::string& key : keys) {
        names += "<Object><Key>" + xml_escape(client_.place().prefix + key) + "</Key></Object>";
    }
    names += "</Delete>";
    std::vector<std::string> left;
    try {
        const HttpAnswer answer = client_.call({.purpose = "delete objects in",
                                                .method = "POST",
                                                .is_bucket = true,
                                                .query = {{"delete", ""}},
                                                .headers = {{"content-md5", to_base64(md5(names))},
                                                            {"content-type", "application/xml"}},
                                                .body = names});
        for (const XmlElement& element : parse_xml(answer.body).children) {
            if (element.name == "Error" && element["Code"] != "NoSuchKey") {
                left.push_back(own_key(element["Key"]));
            }
        }
    } catch (const S3Refusal&) {
        // One by one it goes, or it becomes clear why not.
        removes_together_ = false;
        left.assign(keys.begin(), keys.end());
    }
    return left;
}

void S3Store::remove(const std::vector<std::string>& keys) {
    static constexpr std::size_t most_together = 1000;
    std::vector<std::string> together;
    std::vector<std::string> single;
    for (const std::string& key : keys) {
        (fits_xml(key) ? together : single).push_back(key);
    }
    std::span<const std::string> rest = together;
    while (!rest.empty()) {
        const auto some = rest.first(std::min(most_together, rest.size()));
        rest = rest.subspan(some.size());
        if (some.size() == 1 || !removes_together_) {
            single.insert(single.end(), some.begin(), some.end());
        } else {
            const auto left = remove_together(some);
            single.insert(single.end(), left.begin(), left.end());
        }
    }
    for (const std::string& key : single) {
        remove_one(key);
    }
}

void S3Store::retain(const std::string& key, StoreTime until) {
    const std::string retention = R"(<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)"
                                  "<Mode>COMPLIANCE</Mode><RetainUntilDate>" +
                                  iso_time(std::chrono::ceil<std::chrono::seconds>(until)) +
                                  "</RetainUntilDate></Retention>";
    try {
        client_.call({.purpose = "set the object lock of",
                      .method = "PUT",
                      .key = key,
                      .query = {{"retention", ""}},
                      .headers = {{"content-md5", to_base64(md5(retention))},
                                  {"content-type", "application/xml"}},
                      .body = retention});
    } catch (const S3Refusal& refusal) {
        throw Error(ErrorCode::failed, refusal.what(),
                    "hot_backup.s3.lock needs a bucket with object lock, and the permissions "
                    "PutObjectRetention and GetObjectRetention.");
    }
}

XmlElement S3Store::ask_bucket(const char* purpose, const Query& query) {
    return parse_xml(
        client_.call({.purpose = purpose, .method = "GET", .is_bucket = true, .query = query})
            .body);
}

std::string S3Store::own_key(const std::string& key) const {
    const std::string& prefix = client_.place().prefix;
    return key.starts_with(prefix) ? key.substr(prefix.size()) : key;
}

ObjectStore::Listing S3Store::list(const std::string& prefix, std::string_view delimiter) {
    Query query{
        {"list-type", "2"}, {"encoding-type", "url"}, {"prefix", client_.place().prefix + prefix}};
    if (!delimiter.empty()) {
        query["delimiter"] = delimiter;
    }
    Listing listing;
    for (;;) {
        const XmlElement page = ask_bucket("list", query);
        const auto key_in = [&](const XmlElement& element, const char* name) {
            return own_key(listed_key(page, element[name]));
        };
        for (const XmlElement& element : page.children) {
            if (element.name == "Contents") {
                listing.objects.push_back(listed_object(key_in(element, "Key"), element));
            } else if (element.name == "CommonPrefixes") {
                listing.prefixes.push_back(key_in(element, "Prefix"));
            }
        }
        if (page["IsTruncated"] != "true") {
            break;
        }
        const std::string& next = page["NextContinuationToken"];
        if (next.empty() || next == query["continuation-token"]) {
            throw Error(ErrorCode::failed, "the store does not give the rest of a long list");
        }
        query["continuation-token"] = next;
    }
    // Not every store keeps the order of bytes.
    std::sort(listing.objects.begin(), listing.objects.end(),
              [](const auto& left, const auto& right) { return left.key < right.key; });
    std::sort(listing.prefixes.begin(), listing.prefixes.end());
    return listing;
}

void S3Store::abort_uploads(const std::string& prefix) {
    const std::string begin = client_.place().prefix + prefix;
    Query query{{"uploads", ""}, {"prefix", begin}};
    std::vector<std::pair<std::string, std::string>> uploads;
    for (;;) {
        const XmlElement page = ask_bucket("list the uploads to", query);
        for (const XmlElement& element : page.children) {
            // Those of others must not suffer from a store that does not look at the prefix.
            if (element.name == "Upload" && element["Key"].starts_with(begin)) {
                uploads.emplace_back(own_key(element["Key"]), element["UploadId"]);
            }
        }
        const std::string& next = page["NextKeyMarker"];
        const std::string& next_id = page["NextUploadIdMarker"];
        if (page["IsTruncated"] != "true" || next.empty() ||
            (next == query["key-marker"] && next_id == query["upload-id-marker"])) {
            break;
        }
        query["key-marker"] = next;
        query["upload-id-marker"] = next_id;
    }
    for (const auto& [key, id] : uploads) {
        abort_upload(client_, key, id, client_.place().patience);
    }
}

StoreTime S3Store::now() {
    const HttpAnswer answer =
        client_.call({.purpose = "look at", .method = "HEAD", .is_bucket = true});
    const auto time = parse_http_date(answer.header("date"));
    if (!time) {
        throw Error(ErrorCode::failed, "the store does not say what time it has");
    }
    return *time;
}

}  // namespace

std::unique_ptr<ObjectStore> open_s3_store(const S3Place& place) {
    if (place.as_of) {
        return open_store_at_time(place);
    }
    return std::make_unique<S3Store>(place);
}

}  // namespace hot_backup
