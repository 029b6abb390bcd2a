#include "sidecar/storage/azure/azure_store.hpp"

#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/azure/azure_listing.hpp"
#include "sidecar/storage/azure/azure_upload.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Nothing when a header is missing or malformed.
std::optional<StoredObject> described_blob(const std::string& key, const HttpAnswer& answer) {
    const auto size = size_in(answer.header("content-length"));
    const auto written = parse_http_date(answer.header("last-modified"));
    const std::string tag = tag_in(answer.header("etag"));
    // A web server has all the other headers, too.
    if (!size || !written || tag.empty() || answer.header("x-ms-blob-type").empty()) {
        return std::nullopt;
    }
    return StoredObject{key,
                        *size,
                        tag,
                        *written,
                        {},
                        answer.header("x-ms-access-tier") == "Archive",
                        parse_http_date(answer.header("date")).value_or(StoreTime())};
}

class AzureStore : public ObjectStore {
public:
    explicit AzureStore(const AzurePlace& place) : client_(place) {}

    std::optional<StoredObject> find(const std::string& key) override;
    std::size_t read(const std::string& key, std::uint64_t offset, std::span<char> buffer) override;
    void put(const std::string& key, std::string_view bytes) override {
        put_blob(client_, key, bytes);
    }
    std::uint64_t part_size() const noexcept override { return 8 << 20; }
    std::unique_ptr<Upload> begin_upload(const std::string& key) override {
        return std::make_unique<AzureUpload>(client_, key);
    }
    void remove(const std::vector<std::string>& keys) override;
    void retain(const std::string&, StoreTime) override { throw no_object_lock("azure://"); }
    void put_retained(const std::string&, std::string_view, StoreTime) override {
        throw no_object_lock("azure://");
    }
    Listing list(const std::string& prefix, std::string_view delimiter) override {
        return list_blobs(client_, prefix, delimiter);
    }
    // Azure discards uncommitted blocks by itself.
    void abort_uploads(const std::string&, const KeyFilter&) override {}
    StoreTime now() override;

private:
    AzureClient client_;
};

std::optional<StoredObject> AzureStore::find(const std::string& key) {
    std::optional<StoredObject> blob;
    const auto doubt = [&](const HttpAnswer& answer) {
        blob = answer.status == 200 ? described_blob(key, answer) : std::nullopt;
        return blob || answer.status == 404 ? "" : "its headers do not describe a blob";
    };
    client_.call({.purpose = "read the metadata of",
                  .method = "HEAD",
                  .key = key,
                  .expected = "BlobNotFound",
                  .doubt = doubt});
    return blob;
}

std::size_t AzureStore::read(const std::string& key, std::uint64_t offset, std::span<char> buffer) {
    if (buffer.empty()) {
        return 0;
    }
    const auto doubt = [&](const HttpAnswer& answer) {
        if (answer.status / 100 != 2 || answer.received == 0) {
            const auto blob = find(key);
            return blob && blob->size <= offset ? "" : "the blob does not end there";
        }
        if (!answer.header("content-range").empty()) {
            return is_requested_range(answer, offset, buffer.size())
                       ? ""
                       : "it is not the requested range";
        }
        // A proxy that drops the range gets the whole blob, which will do when it is small.
        const auto blob =
            offset == 0 && answer.received <= buffer.size() ? find(key) : std::nullopt;
        return blob && blob->size == answer.received && blob->tag == tag_in(answer.header("etag"))
                   ? ""
                   : "it is not the requested range";
    };
    const std::string range =
        "bytes=" + std::to_string(offset) + '-' + std::to_string(offset + buffer.size() - 1);
    const HttpAnswer answer = client_.call({.purpose = "read",
                                            .method = "GET",
                                            .key = key,
                                            .headers = {{"range", range}},
                                            .into = buffer,
                                            .expected = "InvalidRange",
                                            .doubt = doubt});
    if (answer.status / 100 != 2) {
        return 0;
    }
    // There when the store did not say the length before.
    std::ranges::copy(answer.body, buffer.begin());
    return answer.received;
}

void AzureStore::remove(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
        const auto doubt = [&](const HttpAnswer& answer) {
            const bool is_acknowledged =
                answer.status == 202 && !answer.header("x-ms-request-id").empty();
            return is_acknowledged || answer.status == 404 || !find(key) ? ""
                                                                         : "the blob still exists";
        };
        client_.call({.purpose = "delete",
                      .method = "DELETE",
                      .key = key,
                      .expected = "BlobNotFound",
                      .doubt = doubt});
    }
}

// Takes the time from a listing, which every credential that can use a repository allows.
StoreTime AzureStore::now() {
    std::optional<StoreTime> time;
    AzureRequest request = listing_request(client_.place(), "");
    request.query["maxresults"] = "1";
    request.doubt = [&time](const HttpAnswer& answer) {
        time = parse_http_date(answer.header("date"));
        const auto page = xml_in(answer);
        return time && page && page->name == "EnumerationResults"
                   ? ""
                   : "it is not a list of blobs with a date";
    };
    client_.call(request);
    return time.value();
}

}  // namespace

std::unique_ptr<ObjectStore> open_azure_store(const AzurePlace& place) {
    return std::make_unique<AzureStore>(place);
}

}  // namespace hot_backup
