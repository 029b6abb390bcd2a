#include "sidecar/storage/s3/s3_point_in_time.hpp"

#include "sidecar/storage/s3/s3_reading.hpp"

namespace hot_backup {
namespace {

class PastStore final : public ObjectStore {
public:
    explicit PastStore(const S3Place& place) : client_(place), time_(place.as_of.value()) {
        list_versions();
        std::erase_if(versions_, [](const auto& entry) { return entry.second.is_deleted; });
    }

    std::optional<StoredObject> find(const std::string& key) override {
        const auto found = versions_.find(key);
        return found == versions_.end() ? std::nullopt : std::optional(found->second.object);
    }

    std::size_t read(const std::string& key, std::uint64_t offset,
                     std::span<char> buffer) override {
        const auto found = versions_.find(key);
        if (found == versions_.end()) {
            throw Error(ErrorCode::not_found, "there was no " + key + " at that time");
        }
        return read_object(client_, key, offset, buffer, found->second.id);
    }

    Listing list(const std::string& prefix, std::string_view delimiter) override {
        Listing listing;
        for (auto entry = versions_.lower_bound(prefix);
             entry != versions_.end() && entry->first.starts_with(prefix); ++entry) {
            const auto end = entry->first.find(delimiter, prefix.size());
            if (delimiter.empty() || end == std::string::npos) {
                listing.objects.push_back(entry->second.object);
            } else if (auto below = entry->first.substr(0, end + delimiter.size());
                       listing.prefixes.empty() || listing.prefixes.back() != below) {
                listing.prefixes.push_back(std::move(below));
            }
        }
        return listing;
    }

    StoreTime now() override { return time_; }
    std::uint64_t part_size() const noexcept override { return 1; }

    void put(const std::string&, std::string_view) override { throw unchanging(); }
    std::unique_ptr<Upload> begin_upload(const std::string&) override { throw unchanging(); }
    void remove(const std::vector<std::string>&) override { throw unchanging(); }
    void retain(const std::string&, StoreTime) override { throw unchanging(); }
    void put_retained(const std::string&, std::string_view, StoreTime) override {
        throw unchanging();
    }
    void abort_uploads(const std::string&) override { throw unchanging(); }

private:
    struct Version {
        StoredObject object;
        std::string id;
        bool is_deleted = false;
    };

    static Error unchanging() {
        return {ErrorCode::failed, "nothing is written to a store while HOT_BACKUP_S3_AS_OF is set",
                "Restore from it, or `copy` its backups into a directory."};
    }

    void list_versions() {
        std::map<std::string, std::string> query{
            {"versions", ""}, {"encoding-type", "url"}, {"prefix", client_.place().prefix}};
        for (;;) {
            const XmlElement page = parse_xml(client_
                                                  .call({.purpose = "list the versions in",
                                                         .method = "GET",
                                                         .is_bucket = true,
                                                         .query = query})
                                                  .body);
            for (const XmlElement& entry : page.children) {
                if (entry.name == "Version" || entry.name == "DeleteMarker") {
                    consider(listed_key(page, entry["Key"]), entry);
                }
            }
            if (page["IsTruncated"] != "true") {
                return;
            }
            const auto asked = query;
            query["key-marker"] = listed_key(page, page["NextKeyMarker"]);
            query["version-id-marker"] = page["NextVersionIdMarker"];
            if (query == asked) {
                throw Error(ErrorCode::failed, "the store does not give the rest of a long list");
            }
        }
    }

    // Versions of a key come newest first, which decides between those of one second.
    void consider(const std::string& key, const XmlElement& entry) {
        const std::string& prefix = client_.place().prefix;
        if (!key.starts_with(prefix)) {
            return;
        }
        const Version version{listed_object(key.substr(prefix.size()), entry), entry["VersionId"],
                              entry.name == "DeleteMarker"};
        if (version.object.written <= time_) {
            Version& known = versions_.try_emplace(version.object.key, version).first->second;
            if (version.object.written > known.object.written) {
                known = version;
            }
        }
    }

    S3Client client_;
    const StoreTime time_;
    std::map<std::string, Version> versions_;
};

}  // namespace

std::unique_ptr<ObjectStore> open_store_at_time(const S3Place& place) {
    return std::make_unique<PastStore>(place);
}

}  // namespace hot_backup
