// Object files: the kinds of file that an ObjectFileSystem opens, for reading and for locking.
#pragma once

#include "sidecar/storage/file_system.hpp"
#include "sidecar/storage/object/block_cache.hpp"
#include "sidecar/storage/object/object_index.hpp"
#include "sidecar/storage/object/store_lock.hpp"

#include <atomic>
#include <cerrno>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

// Runs an object storage call and translates its errors into file system errors.
template <class Call>
auto ask_store(const Path& path, std::string_view action, const Call& call) {
    try {
        return call();
    } catch (const SystemError&) {
        throw;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        if (error.code() == ErrorCode::not_found) {
            // A store has a hint when more than this object is missing, such as the bucket.
            throw error.hint().empty() ? SystemError(ENOENT, action, path)
                                       : SystemError(ENOENT, error);
        }
        throw SystemError(EREMOTEIO, error);
    }
}

FileIdentity identity_of(const StoredObject& object);
FileStatus status_of(const StoredObject& object);

// Base class that supplies defaults for the operations that a file in object storage lacks.
class UnchangingFile : public OpenFile {
public:
    explicit UnchangingFile(Path path) : path_(std::move(path)) {}

    void append(std::string_view bytes) override;
    void write_at(std::uint64_t offset, std::string_view bytes) override;
    void clear() override;
    void sync() override {}
    void write_behind(std::uint64_t) override {}
    void read_from_disk() noexcept override {}
    bool try_lock() override;

protected:
    const Path& path() const noexcept { return path_; }

private:
    Path path_;
};

// Reads an object. Sequential reads trigger larger requests and read-ahead.
class ObjectReader final : public UnchangingFile {
public:
    // `on_missing` is called when there is no such object any more.
    ObjectReader(Path path, StoredObject object, BlockCache& blocks,
                 std::function<void()> on_missing);

    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override;
    FileStatus status() override { return status_of(object_); }

private:
    BlockCache::Block block(std::uint64_t number, std::uint64_t needed);
    void read_ahead(std::uint64_t number);

    StoredObject object_;
    BlockCache& blocks_;
    std::function<void()> on_missing_;
    std::uint64_t next_ = 0;       // the block after the one that was read last
    std::uint64_t run_ = 0;        // blocks per request
    std::uint64_t asked_for_ = 0;  // the end of the requested blocks
    std::future<void> ahead_;
};

// An object held entirely in memory.
class LoadedObject final : public UnchangingFile {
public:
    LoadedObject(Path path, StoredObject object, std::string bytes);

    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override;
    FileStatus status() override { return status_of(object_); }

private:
    StoredObject object_;
    const std::string bytes_;
};

// State shared by the locks of one repository.
struct LockContext {
    ObjectStore& store;
    ObjectIndex& index;
    const StoreLockTimes times;
    std::atomic<bool> found_dead = false;  // a holder has died, and may have left uploads
    AbandonedClaims abandoned{store};
};

// A small lock file that may name its holder. It is never cached, because other processes also
// write it.
class LockedObject : public UnchangingFile {
public:
    // `keeps_held_listing`: the lock does not guard what a HeldListing is relied on for.
    LockedObject(Path path, std::string key, LockContext& context, bool keeps_held_listing);

    void append(std::string_view bytes) override { content_ += bytes; }
    void clear() override { content_.clear(); }
    void sync() override;
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override;
    FileStatus status() override;
    bool try_lock() override { return try_lock_for({}, {}); }
    // Checks with the storage that the lock has neither expired nor been removed.
    virtual bool is_held() const;

protected:
    bool try_lock_for(std::string_view holder, std::string_view token);
    StoreLock* claim() const noexcept { return claim_.get(); }
    const std::string& rival() const noexcept { return rivals_.holder; }

private:
    std::string key_;
    LockContext& context_;
    const bool keeps_held_listing_;
    std::unique_ptr<StoreLock> claim_;
    RivalClaims rivals_;
    std::string content_;  // as written by this process
};

// A lock that is nothing but its claim, which also names the holder. No key is written twice, so a
// bucket with versioning does not pile up versions of one.
class ClaimedLock final : public LockedObject {
public:
    ClaimedLock(Path path, std::string key, LockContext& context, std::string_view holder,
                std::string_view token)
        : LockedObject(std::move(path), std::move(key), context, false),
          holder_(holder),
          token_(token) {}

    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override;
    bool try_lock() override { return try_lock_for(holder_, token_); }
    bool is_held() const override {
        return claim() != nullptr &&
               ask_store(path(), "examine", [&] { return claim()->confirm(); });
    }
    // As those of StoreLock. The lock has been taken.
    void review() {
        ask_store(path(), "examine", [&] { claim()->review(); });
    }
    bool is_wanted() const { return claim()->is_wanted(); }

private:
    const std::string holder_;
    const std::string token_;
};

}  // namespace hot_backup
