#include "sidecar/storage/s3/s3_store.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/xml.hpp"
#include "sidecar/storage/s3/s3_claim_versions.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_directory.hpp"
#include "sidecar/storage/s3/s3_listing.hpp"
#include "sidecar/storage/s3/s3_object_lock.hpp"
#include "sidecar/storage/s3/s3_point_in_time.hpp"
#include "sidecar/storage/s3/s3_reading.hpp"
#include "sidecar/storage/s3/s3_upload.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>
#include <atomic>

namespace hot_backup {
namespace {

// XML cannot represent most control characters, and servers return something else for them.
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
    void put(const std::string& key, std::string_view bytes) override {
        if (key.ends_with('/') && bytes.empty()) {
            put_directory_marker(client_, key);
        } else {
            claim_versions_.note_written(key, put_object(client_, key, bytes));
        }
    }

    std::uint64_t part_size() const noexcept override { return 8 << 20; }

    std::unique_ptr<Upload> begin_upload(const std::string& key) override {
        return std::make_unique<S3Upload>(client_, key);
    }

    void remove(const std::vector<std::string>& keys) override;
    bool removes_together() const noexcept override { return removes_together_; }
    void retain(const std::string& key, StoreTime until) override {
        object_lock().retain(key, until);
    }
    void put_retained(const std::string& key, std::string_view bytes, StoreTime until) override {
        object_lock().put_retained(key, bytes, until);
    }
    Listing list(const std::string& prefix, std::string_view delimiter) override {
        Listing listing = list_objects(client_, prefix, delimiter);
        normalize_directory_markers(listing);
        return listing;
    }
    void abort_uploads(const std::string& prefix, const KeyFilter& is_spared) override;
    StoreTime now() override;

private:
    S3ObjectLock& object_lock() {
        if (!client_.place().dialect.has_object_lock) {
            throw no_object_lock(client_.place().dialect.scheme);
        }
        return object_lock_;
    }
    // Those that are left.
    std::vector<std::string> remove_together(std::span<const std::string> keys);

    S3Client client_;
    S3ObjectLock object_lock_{client_};
    S3ClaimVersions claim_versions_{client_};
    // Some stores cannot delete several objects by one request.
    std::atomic<bool> removes_together_{client_.place().dialect.removes_together};
};

std::vector<std::string> S3Store::remove_together(std::span<const std::string> keys) {
    std::string names = "<Delete><Quiet>true</Quiet>";
    for (const std::string& key : keys) {
        names += "<Object><Key>" + xml_escape(client_.place().prefix + key) + "</Key></Object>";
    }
    names += "</Delete>";
    std::vector<std::string> left;
    try {
        const XmlElement result = client_.call_for_xml(
            {.purpose = "delete objects in",
             .method = "POST",
             .is_bucket = true,
             .query = {{"delete", ""}},
             .headers = {{"content-md5", to_base64(md5(names))},
                         {"content-type", "application/xml"}},
             .body = names},
            [](const XmlElement& document) {
                return document.name == "DeleteResult" ? "" : "it is not <DeleteResult>";
            });
        for (const XmlElement& element : result.children) {
            if (element.name != "Error" || element["Code"] == "NoSuchKey") {
                continue;
            }
            const auto failed = std::ranges::find_if(keys, [&](const std::string& key) {
                return client_.place().prefix + key == element["Key"];
            });
            if (failed == keys.end()) {
                return {keys.begin(), keys.end()};  // any of them may be meant
            }
            left.push_back(*failed);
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
        if (!claim_versions_.remove(key)) {
            (fits_xml(key) ? together : single).push_back(key);
        }
    }
    std::span<const std::string> rest = together;
    while (!rest.empty()) {
        const auto some = rest.first(std::min(most_together, rest.size()));
        rest = rest.subspan(some.size());
        if (some.size() == 1 || !removes_together_) {
            single.append_range(some);
        } else {
            const auto left = remove_together(some);
            single.append_range(left);
        }
    }
    for (const std::string& key : single) {
        delete_object(client_, key);
    }
}

void S3Store::abort_uploads(const std::string& prefix, const KeyFilter& is_spared) {
    try {
        for (const auto& [key, id] : list_uploads(client_, prefix)) {
            if (!is_spared || !is_spared(key)) {
                abort_upload(client_, key, id, client_.place().patience);
            }
        }
    } catch (const S3Refusal& refusal) {
        // A policy or a store that does not allow this cleanup must not stop the backups.
        if (refusal.s3_code() != "AccessDenied" && refusal.s3_code() != "NotImplemented") {
            throw;
        }
    }
}

StoreTime S3Store::now() {
    std::optional<StoreTime> time;
    const auto doubt = [&time](const HttpAnswer& answer) {
        time = parse_http_date(answer.header("date"));
        return time ? "" : "it has no date";
    };
    // Any key will do, but not the bucket itself: a policy may allow nothing outside the prefix.
    try {
        client_.call({.purpose = "read the metadata of",
                      .method = "HEAD",
                      .key = "repository.json",
                      .expected = 404,
                      .doubt = doubt});
    } catch (const S3Refusal& refusal) {
        if (!refusal.is_unexplained()) {
            throw;
        }
        // A listing works without that key, renews expired credentials, or fails with the cause.
        client_.call(
            {.purpose = "list",
             .method = "GET",
             .is_bucket = true,
             .query = {{"list-type", "2"}, {"max-keys", "1"}, {"prefix", client_.place().prefix}},
             .doubt = doubt});
    }
    return time.value();
}

}  // namespace

std::unique_ptr<ObjectStore> open_s3_store(const S3Place& place) {
    if (place.as_of) {
        return open_store_at_time(place);
    }
    return std::make_unique<S3Store>(place);
}

}  // namespace hot_backup
