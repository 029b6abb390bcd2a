// Parent backup: the newest backup of the same node in the repository, on which a new one builds.
// Data that the parent has is not stored again, and mostly not even read.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/write/parent_files.hpp"

#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// Which files have their turn between two backups to be read although they look unchanged. The path
// of a file names a moment of the day, so each has one turn a day, however often backups are made.
class ScrubSchedule {
public:
    // After `from`, up to `to`.
    ScrubSchedule(Timestamp from, Timestamp to) : from_(from), to_(to) {}
    bool includes(std::string_view path) const;

private:
    Timestamp from_;
    Timestamp to_;
};

class ParentBackup {
public:
    // `started`: when the new backup began, by which it has its ID. To be called by who holds the
    // lock. Packs that the earlier backup hardly needs any more, and extents that are very old, are
    // left out: stored anew they do not keep a pack from being removed, and nothing is so old that
    // nobody remembers how it was written. A backup that may share damage is no foundation, and a
    // `full` backup has none.
    ParentBackup(const Repository& repository, const GcResult& collected, std::string_view node,
                 Timestamp started, bool full = false);

    // Null: there is none. Waits for the thread that reads its list of files.
    std::shared_ptr<const ParentFiles> backup() const;
    // Valid as long as the backup. Its states count only where the node knows that backup: a node
    // that was set back or copied, with its disk, may show the same states with other bytes.
    EarlierFiles files(const std::vector<KnownBackup>& known) const;

    // What the new backup is to heal.
    const std::optional<DamagedBackup>& damaged() const noexcept { return damaged_; }

private:
    std::shared_future<std::shared_ptr<const ParentFiles>> backup_;
    KnownBackup identity_;
    std::optional<DamagedBackup> damaged_;
    ScrubSchedule scrub_;
};

}  // namespace hot_backup
