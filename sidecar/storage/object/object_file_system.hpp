// Object file system: presents object storage as a FileSystem, for one repository. docs/format.md,
// "In a store".
//
// A path below the root is a key. A directory is a key prefix; make_directory() puts an empty
// object to represent it. A file becomes an object atomically when it is synced, or for a `.tmp`
// file when it is renamed. So partial files are never visible, and the unfinished upload of a dead
// process is not an object: the next writer aborts it.
//
// Objects are immutable and can only be replaced whole.
#pragma once

#include "sidecar/storage/object/new_object.hpp"
#include "sidecar/storage/object/object_file.hpp"

#include <map>
#include <memory>
#include <mutex>

namespace hot_backup {

class ObjectFileSystem final : public FileSystem {
public:
    // The store's keys are below `root`, such as s3://BUCKET/PREFIX.
    ObjectFileSystem(std::unique_ptr<ObjectStore> store, Path root,
                     const StoreLockTimes& times = {}, std::chrono::days object_lock = {});

    std::unique_ptr<OpenFile> create(const Path& path) override;
    std::unique_ptr<OpenFile> open(const Path& path) override;
    std::unique_ptr<OpenFile> open_or_create(const Path& path) override;
    std::unique_ptr<OpenFile> open_for_lock(const Path& path) override;
    std::optional<FileStatus> status(const Path& path) override;
    std::vector<std::string> list(const Path& directory) override;
    Space space(const Path& path) override;
    void make_directory(const Path& path) override;
    void rename(const Path& from, const Path& to) override;
    bool punch_holes(const Path& path, const std::vector<ByteRange>& ranges) override;
    void remove(const Path& path) override;
    void inherit_owner(const Path&) override {}
    void sync_directory(const Path&) override {}
    void sync_parent(const Path&) override {}
    bool is_called(const Path& path, OpenFile& file) override;
    std::chrono::nanoseconds names_changed(const Path& directory) override;
    bool has_holes() const noexcept override { return false; }
    unsigned reads_at_once() const noexcept override;
    void forget_unfinished(const Path& directory) override;
    std::chrono::days object_lock() const noexcept override { return object_lock_; }
    void retain(const Path& path, std::chrono::sys_seconds until) override;
    std::chrono::sys_seconds retained_until(const Path& path) override;

private:
    class NewFile;

    // Nothing for what is not below the root.
    std::optional<std::string> key_below_root(const Path& path) const;
    std::string key_of(const Path& path) const;
    std::shared_ptr<NewObject> find_unnamed(const std::string& key);

    std::unique_ptr<ObjectStore> store_;
    const std::string root_;
    const StoreLockTimes times_;
    const std::chrono::days object_lock_;
    ObjectIndex index_;
    BlockCache blocks_;
    std::mutex mutex_;
    // What was written as `.tmp`, by that name's key, until it gets its name.
    std::map<std::string, std::shared_ptr<NewObject>> unnamed_;
};

}  // namespace hot_backup
