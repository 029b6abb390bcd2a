#include "sidecar/storage/s3/s3_point_in_time.hpp"

#include "sidecar/storage/s3/s3_listing.hpp"
#include "sidecar/storage/s3/s3_reading.hpp"

namespace hot_backup {
namespace {

class PastStore final : public ObjectStore {
public:
    explicit PastStore(const S3Place& place) : client_(place), time_(place.as_of.value()) {
        list_versions(client_, [this](const ObjectVersion& version) { consider(version); });
        std::erase_if(versions_, [](const auto& entry) { return entry.second.is_delete_marker; });
    }

    std::optional<StoredObject> find(const std::string& key) override {
        const auto found = versions_.find(key);
        return found == versions_.end() ? std::nullopt : std::optional(found->second.object);
    }

    std::size_t read(const std::string& key, std::uint64_t offset,
                     std::span<char> buffer) override {
        const auto found = versions_.find(key);
        if (found == versions_.end()) {
            throw Error(ErrorCode::not_found, key + " did not exist at that time");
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
    void abort_uploads(const std::string&, const KeyFilter&) override { throw unchanging(); }

private:
    static Error unchanging() {
        return {ErrorCode::failed, "object storage is read-only while HOT_BACKUP_S3_AS_OF is set",
                "Restore from it, or `copy` its backups into a directory."};
    }

    // Versions of a key come newest first, which decides between those of one second.
    void consider(const ObjectVersion& version) {
        if (version.object.written <= time_) {
            ObjectVersion& known = versions_.try_emplace(version.object.key, version).first->second;
            if (version.object.written > known.object.written) {
                known = version;
            }
        }
    }

    S3Client client_;
    const StoreTime time_;
    std::map<std::string, ObjectVersion> versions_;
};

}  // namespace

std::unique_ptr<ObjectStore> open_store_at_time(const S3Place& place) {
    return std::make_unique<PastStore>(place);
}

}  // namespace hot_backup
