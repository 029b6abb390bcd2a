// The lock: at most one process writes to a repository, but for those that write parts of the same
// cluster backup. docs/internals/format.md, "The lock".
//
// Readers take no lock. Who writes a backup of a node, or deletes, has the file `lock` for as long
// as it works. Who writes a part of a cluster backup has a lease of its own, and `lock` only for
// steps that concern the whole repository: the parts form a group. In object storage, where taking
// turns costs many requests, parts that have a LockShare hold `lock` together instead.
#pragma once

#include "sidecar/repository/lock_holder.hpp"
#include "sidecar/storage/file_system.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class LockFile;

// For a Lock without a group. Writers with the same name hold it together, and may keep it between
// rounds: they only add files with names of their own, and yield when is_wanted().
LockShare standing_share(std::string_view name);

class Lock {
public:
    // Takes the lock of the repository in `directory`, from a dead holder where need be. `command`
    // is what the holder is said to be doing: "create", "delete". `group` is the ID of the cluster
    // backup of which a part is written; empty: nobody else may write meanwhile. Error locked:
    // another holds it; the message names host, pid, command and since when. `share` is given
    // to all of the group or to none, and is ignored in a directory.
    Lock(FileSystem& file_system, const Path& directory, std::string_view command,
         const ProcessIdentity& self = this_process(), std::string_view group = {},
         const std::optional<LockShare>& share = {});
    ~Lock();
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

    // Error locked: the lock has expired or was removed, so another process may hold it by now. A
    // writer calls this before each irreversible step.
    void throw_unless_held() const;
    // The same after a publication, where no earlier check may count.
    void throw_unless_still_held() const;
    // Whether it has a standing share that can be kept, and whether that check has found a rival.
    bool is_standing() const;
    bool is_wanted() const;

    // Runs a step that concerns the whole repository while no other one of the group runs one.
    // Waits for that up to ten seconds, in a store a minute; then Error locked. Steps do not nest.
    void exclusively(const std::function<void()>& step) const;

    // The next three are for such steps. With a share, only the first applies, and at any time.

    // The ID from which everything belongs to others of the group that are at work; empty when
    // there can be none.
    std::string begin_of_others() const;
    // The highest ID that others of the group have chosen; empty: none.
    std::string last_chosen_by_others() const;
    // Makes a choice known to the others.
    void choose(std::string_view backup_id) const;

    // The random names of the group's leases or claims, sorted. Parts that see the same ones write
    // to the same storage, which a repository's UUID does not prove.
    std::vector<std::string> holders() const;

    const std::string& group() const noexcept { return self_.group; }
    const std::optional<LockShare>& share() const noexcept { return self_.share; }
    // The lock's file.
    const Path& path() const noexcept;

private:
    Path lock_path() const { return directory_ / "lock"; }
    Path leases() const { return directory_ / "writers"; }
    bool has_lease() const { return !group().empty() && !share(); }
    void take_share();
    // Waits while another process holds the file for a moment.
    std::unique_ptr<LockFile> take_when_free(const Path& path, const LockHolder& self) const;
    // Of the group: for a moment.
    std::unique_ptr<LockFile> take_moment() const;
    struct Lease {
        Path path;
        LockHolder holder;
    };
    // Of all others who have one. Stale ones are removed.
    std::vector<Lease> read_leases() const;
    // Error locked: somebody works here who is not of this group.
    void refuse_strangers() const;

    FileSystem& file_system_;
    Path directory_;
    LockHolder self_;
    std::unique_ptr<LockFile> file_;  // `lock`, or the lease
};

// The lock, the leases of a cluster backup, and the claims that are the lock in object storage.
// Standing claims are left out: they yield to any writer, or expire within a minute.
std::set<Path> list_locks(FileSystem& file_system, const Path& directory);

// Has to wait for so long, and is told what stands in the way. What it throws ends the waiting.
using LockWait = std::function<void(std::chrono::milliseconds pause, const Error& locked)>;

// The `command` of a lock that a node takes for its schedule.
std::string scheduled_command(std::string_view command);

// Takes the lock as soon as no other process has it. It looks again after a second at first, after
// half a minute at last. Error locked when that was not within `patience`. Without any patience, it
// still waits an hour for a schedule, which would otherwise make commands fail at random.
std::unique_ptr<Lock> wait_for_lock(FileSystem& file_system, const Path& directory,
                                    std::string_view command, std::chrono::milliseconds patience,
                                    const LockWait& wait, std::string_view group = {},
                                    const std::optional<LockShare>& share = {});

}  // namespace hot_backup
