// Parent backup: the newest backup of the same node in the repository, on which a new one builds.
// Data that the parent has is not stored again, and mostly not even read.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/write/parent_files.hpp"

#include <future>
#include <memory>
#include <set>
#include <string>
#include <string_view>

namespace hot_backup {

// Scrub schedule: selects the files that a backup rereads although they appear unchanged. Each path
// maps to a time of day, so a file is reread once a day, however often backups run.
class ScrubSchedule {
public:
    // Covers the interval (from, to].
    ScrubSchedule(Timestamp from, Timestamp to) : from_(from), to_(to) {}
    bool includes(std::string_view path) const;

private:
    Timestamp from_;
    Timestamp to_;
};

class ParentBackup {
public:
    // The caller must hold the lock. `started` is the new backup's start time, the basis of its ID.
    // Sparsely used packs and very old extents are not reused: storing the data again lets those
    // packs be removed, and limits the age of stored data. Nor are packs that are missing,
    // truncated, corrupt or in cold storage. A backup that was found corrupt is never a parent, and
    // a `full` backup has none.
    ParentBackup(const Repository& repository, const GcResult& collected, std::string_view node,
                 Timestamp started, bool full = false);

    // The parent's files, or null without a parent. Waits for the thread that reads the list.
    std::shared_ptr<const ParentFiles> backup() const;
    // A file lookup, valid as long as the backup. File states are trusted only if the node knows
    // that backup: a rolled-back or cloned disk may have the same states with other contents.
    EarlierFiles files(const std::vector<KnownBackup>& known) const;

    // The ID of the node's newest backup; empty if the repository has none.
    const std::string& id() const noexcept { return identity_.id; }
    // That backup's missing, truncated or corrupt packs, which the new backup may repair.
    std::set<std::string> damaged_packs() const;

private:
    std::shared_future<std::shared_ptr<const ParentFiles>> backup_;
    // Filled by the thread that makes backup_.
    std::shared_ptr<std::set<std::string>> damaged_packs_ =
        std::make_shared<std::set<std::string>>();
    KnownBackup identity_;
    ScrubSchedule scrub_;
};

}  // namespace hot_backup
