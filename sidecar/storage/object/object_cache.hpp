// Object cache: copies of small objects on the local disk, kept across runs.
// docs/reference/storage-cost.md.
//
// It holds bytes, never the fact that an object exists. An entry is used only for an object that
// the store has just described with the same key, size, tag and time, and only if the entry's
// checksum over all of these and the bytes holds. The cache is below the encryption layer, so it
// holds the bytes as stored.
//
// Nothing here fails: whatever is wrong with the directory or an entry is a miss. Each user has a
// cache of its own, and uses no file that another one could have written. Safe in any thread, and
// in several processes.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/storage/object_store.hpp"

#include <filesystem>
#include <mutex>

namespace hot_backup {

struct ObjectCacheLimits {
    std::uint64_t total_bytes = std::uint64_t{128} << 20;  // of all repositories
    std::uint64_t object_bytes = std::uint64_t{4} << 20;
    // Nothing is added while the file system has less free space: the broker may need it.
    std::uint64_t free_bytes = std::uint64_t{1} << 30;
    // The maximum age of an entry, so that silent corruption in the storage is not masked forever.
    std::chrono::seconds age = std::chrono::days(30);
};

class ObjectCache {
public:
    // Creates `directory` if needed. `location` distinguishes the repositories that share it.
    ObjectCache(const std::filesystem::path& directory, std::string location,
                const ObjectCacheLimits& limits = {});

    bool accepts(const StoredObject& object) const;
    std::optional<std::string> find(const StoredObject& object) const;
    void put(const StoredObject& object, std::string_view bytes);
    void remove(const std::string& key) const;

    // The retained_until that was last put for this object; in the past if there is none.
    StoreTime find_retention(const StoredObject& object) const;
    void put_retention(const StoredObject& object);

    // Values that are not copies of objects. A key always stands for the same value.
    std::optional<std::string> find_value(const std::string& key) const;
    void put_value(const std::string& key, std::string_view bytes);

private:
    // Reads an entry without requiring its size to equal the object's.
    std::optional<std::string> read_entry(const StoredObject& object) const;
    std::string name_of(const std::string& key) const;
    std::string checksum_of(const StoredObject& object, std::string_view bytes) const;
    bool make_room(std::uint64_t bytes);
    // Removes the oldest entries until at most `bytes` are used. Returns the bytes still used.
    std::uint64_t evict_down_to(std::uint64_t bytes) const;

    const std::string location_;
    const ObjectCacheLimits limits_;
    const std::filesystem::path path_;
    const Descriptor directory_;  // not open: there is no cache
    std::mutex mutex_;
    std::uint64_t allowance_ = 0;  // bytes that may be added before the directory is measured again
};

// RABBITMQ_HOT_BACKUP_CACHE_DIR, else rabbitmq-hot-backup/objects in XDG_CACHE_HOME or ~/.cache.
// Nothing when the variable is `none`, or there is no home.
std::optional<std::filesystem::path> configured_cache_directory();

// With RABBITMQ_HOT_BACKUP_CACHE_SIZE as the total. Throws Error (usage) if that is not a size.
ObjectCacheLimits configured_cache_limits();

}  // namespace hot_backup
