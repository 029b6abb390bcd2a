// Object file system: presents object storage as a FileSystem, for one repository.
// docs/internals/format.md, "Object storage".
//
// A path below the root is a key. A directory is a common prefix; make_directory() puts an empty
// object that stands for it. A file becomes an object atomically: one of create() when it is
// synced, a NewFile when it is committed. So nobody sees a partial file, and the next writer aborts
// the uploads of a process that died.
//
// Objects are immutable. A replacement replaces the whole object.
#pragma once

#include "sidecar/storage/object/new_object.hpp"
#include "sidecar/storage/object/object_cache.hpp"
#include "sidecar/storage/object/object_file.hpp"
#include "sidecar/storage/object/prefetcher.hpp"

#include <memory>

namespace hot_backup {

// When forget_unfinished() looks for uploads, besides after the death of a writer.
enum class UploadCleanup { always, daily };

class ObjectFileSystem final : public FileSystem {
public:
    // The store's keys are below `root`, such as s3://BUCKET/PREFIX.
    ObjectFileSystem(std::shared_ptr<ObjectStore> store, Path root,
                     const StoreLockTimes& times = {}, std::chrono::days object_lock = {});

    // Enables caching across runs. Call before any other use.
    void cache_in(const Path& directory, UploadCleanup cleanup,
                  const ObjectCacheLimits& limits = {});

    std::unique_ptr<OpenFile> create(const Path& path) override;
    std::unique_ptr<NewFile> new_file(const Path& path, Writers writers = Writers::one) override;
    std::unique_ptr<OpenFile> open(const Path& path, OpenMode mode = OpenMode::read) override;
    std::optional<FileStatus> status(const Path& path) override;
    std::vector<std::string> list(const Path& directory) override;
    Space space(const Path& path) override;
    // With a trailing slash, it puts the marker even if other objects already imply the directory.
    void make_directory(const Path& path) override;
    bool punch_holes(const Path& path, const std::vector<ByteRange>& ranges) override;
    void remove(const Path& path) override;
    void remove_together(std::span<const Path> paths) override;
    std::size_t removals_at_once() const noexcept override;
    void inherit_owner(const Path&) override {}
    void sync_directory(const Path&) override {}
    void sync_parent(const Path&) override {}
    bool probe(const Path& path) override;
    bool is_called(const Path& path, OpenFile& file) override;
    unsigned reads_at_once() const noexcept override;
    void prefetch(const Path& path, ByteRange range) override;

    // Replaces the modification time of a directory: it changes when a name is added or removed.
    std::chrono::nanoseconds names_changed(const Path& directory);
    // Aborts the incomplete uploads below the directory. Those of other writers must be spared.
    void forget_unfinished(const Path& directory, const ObjectStore::KeyFilter& is_spared);
    // A lock that needs no file, to try_lock() for `holder`. After a failed attempt, its content is
    // the current holder. `token`: as for StoreLock::make().
    std::unique_ptr<ClaimedLock> open_claim(const Path& path, std::string_view holder,
                                            std::string_view token);
    // The files whose paths begin with this one, from a listing of only those.
    std::vector<Path> list_by_prefix(const Path& prefix);

    // Whether a lock was released, but its claim could not be removed from the storage yet.
    bool has_abandoned_claims() { return !locks_.abandoned.empty(); }

    // How long backups are to be kept under object lock; 0: not at all.
    std::chrono::days object_lock() const noexcept { return object_lock_; }
    // Protects the file, and any replacement, until that time. Never shortens a retention.
    void retain(const Path& path, std::chrono::sys_seconds until);
    // The end of the file's retention; in the past if the file is missing or not retained.
    std::chrono::sys_seconds retained_until(const Path& path);
    // Whether the file is under object lock now. True may come from the cache, and is then stale if
    // a retention in governance mode was lifted. False always comes from the storage.
    bool is_retained_cached(const Path& path);

private:
    class PendingObject;

    friend class HeldListing;
    friend class AssumedListing;
    friend void refresh_listing(FileSystem& file_system, const Path& directory);
    friend bool bypass_cache(FileSystem& file_system, const Path& path);
    friend std::string read_current(FileSystem& file_system, const Path& path);

    // Returns nothing for a path outside the root.
    std::optional<std::string> key_below_root(const Path& path) const;
    std::string key_of(const Path& path) const;
    void publish(const Path& path, NewObject& object);
    StoredObject locate(const Path& path);
    std::unique_ptr<OpenFile> open_object(const Path& path, const StoredObject& object);
    std::unique_ptr<OpenFile> open_cached(const Path& path);
    std::unique_ptr<OpenFile> open_for_lock(const Path& path);
    std::unique_ptr<OpenFile> open_or_create(const Path& path);
    bool is_bypassed(const std::string& key);

    std::shared_ptr<ObjectStore> store_;
    const std::string root_;
    const std::chrono::days object_lock_;
    ObjectIndex index_;
    LockContext locks_;
    BlockCache blocks_;
    Prefetcher prefetcher_{blocks_};
    std::optional<ObjectCache> cache_;
    UploadCleanup cleanup_ = UploadCleanup::always;
    std::mutex bypassed_mutex_;
    std::set<std::string> bypassed_;
};

// The back end of `file_system`; null unless it is object storage.
ObjectFileSystem* object_storage_of(FileSystem& file_system);

}  // namespace hot_backup
