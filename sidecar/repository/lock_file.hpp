// A file that says which process has something to itself, and with whom: `lock`, and the leases of
// those who write parts of one cluster backup. docs/internals/format.md, "The lock".
//
// Two things say that it is held: the flock() of the file, which the kernel drops whatever ends the
// holder, and the content, which also speaks for holders on other hosts, where a network file
// system may not share the flock. The lock is a lease: a thread renews the file's modification
// time, and another writer replaces a file that has expired. In object storage, StoreLock does
// both.
#pragma once

#include "sidecar/repository/lock_holder.hpp"
#include "sidecar/storage/file_system.hpp"
#include "sidecar/storage/lease.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

class ClaimedLock;

// The Error locked of a LockFile whose holder is at work.
struct HeldByOther : Error {
    HeldByOther(const Error& error, std::optional<LockHolder> other)
        : Error(error), holder(std::move(other)) {}
    std::optional<LockHolder> holder;
};

class LockFile {
public:
    // Takes the file, from a dead holder where need be. Error locked: another holds it; the message
    // names host, pid, command and since when. The repository is the one that is locked.
    LockFile(FileSystem& file_system, const Path& path, const Path& repository,
             const LockHolder& self,
             std::chrono::milliseconds renewal_interval = lease_renewal_interval);
    // Gives it back. What fails here is left for the next one to take over.
    ~LockFile();
    LockFile(const LockFile&) = delete;
    LockFile& operator=(const LockFile&) = delete;

    // False when it was removed or taken over. Catches up on an overdue renewal first.
    bool is_held();
    const Path& path() const noexcept { return path_; }
    // Null unless the lock is a claim in object storage, and so has no file.
    ClaimedLock* claim() const noexcept { return claim_; }
    // Replaces what a lease says of its holder.
    void write(const LockHolder& self);

private:
    // False if the file was removed, so that it must be opened again.
    bool try_to_take(const LockHolder& self);
    void take(const LockHolder& self);
    // The caller of these two holds `mutex_`, or has stopped the renewal.
    bool is_own_file();
    void renew();

    FileSystem& file_system_;
    Path path_;
    Path repository_;
    std::unique_ptr<OpenFile> file_;
    ClaimedLock* claim_ = nullptr;  // `file_` itself
    const std::chrono::milliseconds renewal_interval_;
    std::mutex mutex_;     // guards `file_` and the next two
    std::string content_;  // empty if the disk was full
    std::chrono::milliseconds renewed_ = time_since_boot();
    std::jthread renewal_;
};

// Who holds the file, without a name where its disk was full; nothing when nobody does. A stale one
// is removed, which only who holds `lock` may let happen. Error locked: it says something else.
std::optional<LockHolder> find_holder(FileSystem& file_system, const Path& path,
                                      const Path& repository, const ProcessIdentity& self);
// Without a look at who still lives; nothing when it is no such file.
std::optional<LockHolder> read_holder(FileSystem& file_system, const Path& path);

// The Error for a repository that another one has.
Error locked_error(const Path& repository, const Path& file,
                   const std::optional<LockHolder>& holder, const ProcessIdentity& self);

}  // namespace hot_backup
