// Pins: expiring marks that keep backups from being deleted while they are read.
// docs/internals/format.md, "Pins".
//
// A reader writes its pin and then takes the AnnotationsLock once. A deletion lists the pins while
// it holds that lock. So the deletion either sees the pin, or has finished before the reader
// starts.
//
// A pin expires a fixed time after it was last written. Both that timestamp and the current time
// come from the storage, so the clocks of the hosts need not agree.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <thread>

namespace hot_backup {

// How long the backups of an unfinished restore stay pinned.
inline constexpr std::chrono::seconds persistent_pin_lifetime = std::chrono::days(7);
inline constexpr std::string_view restore_pin_command = "restore";
inline constexpr std::string_view pin_prefix = "pin_";

// A pin that is renewed in the background while the object exists.
class BackupPin {
public:
    // `backup_ids`: at least one, of nodes or clusters. `command` describes the reader. A backup
    // may have been deleted just before. Only an interrupt is thrown: see failure().
    BackupPin(Repository repository, std::vector<std::string> backup_ids, std::string_view command);
    // Releases the pin, unless it is persistent.
    ~BackupPin();
    BackupPin(const BackupPin&) = delete;
    BackupPin& operator=(const BackupPin&) = delete;

    // Makes the pin outlast this process until complete(), or persistent_pin_lifetime. All attempts
    // at the same work pass the same `task`.
    void persist(std::string_view task);
    // Releases the pin, and those of earlier attempts at its task.
    void complete() noexcept;

    // A warning for the operator if the backups are not pinned, as in a read-only repository.
    const std::optional<std::string>& failure() const noexcept { return failure_; }

private:
    bool acquire(std::chrono::seconds lifetime, const std::string& token);
    void start_renewal();

    const Repository repository_;
    std::vector<std::string> backup_ids_;  // sorted
    std::string content_;
    std::string name_;        // empty: no file was written
    std::string task_token_;  // empty: not persistent
    std::optional<std::string> failure_;
    std::jthread renewal_;
};

// Writes the pin file `name`, which may exist, so that no deletion overlooks it.
void rewrite_pin(const Repository& repository, const std::string& name, std::string_view content);

// Releases the persistent pins of an abandoned task. Needs no key.
void release_task_pins(FileSystem& file_system, const Path& repository, std::string_view task);

struct LivePin {
    std::string first;  // the lowest and the highest pinned ID
    std::string last;
    Timestamp expires;
    bool of_restore = false;
    // Sorted. Empty: the pin cannot be read, and holds everything from `first` to `last`.
    std::vector<std::string> backup_ids = {};
    std::string holder = "an unknown reader";

    bool holds(std::string_view backup_id) const;
    // "pinned by restore (pid 7 on host a) until 2026-11-22T07:32:41Z"
    std::string describe() const;
};

// The pins that have not expired at `time` of the storage's clock, longest-lived first. The default
// is the timestamp of the repository's lock; if it is not locked, the local time.
std::vector<LivePin> live_pins(const Repository& repository, std::optional<Timestamp> time = {});
// Returns a pin that holds the backup, or null.
const LivePin* find_pin(const std::vector<LivePin>& pins, std::string_view backup_id);

// Removes the expired pins among the files `names` of marks/. One that cannot be removed is
// harmless, and is skipped. Needs the Lock.
void collect_expired_pins(const Repository& repository, const std::vector<std::string>& names);

}  // namespace hot_backup
