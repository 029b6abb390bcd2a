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
    // nobody remembers how it was written. So are packs that are missing, short, damaged or in cold
    // storage. A backup that was found damaged is no parent, and a `full` backup has none.
    ParentBackup(const Repository& repository, const GcResult& collected, std::string_view node,
                 Timestamp started, bool full = false);

    // Null: there is none. Waits for the thread that reads its list of files.
    std::shared_ptr<const ParentFiles> backup() const;
    // Valid as long as the backup. Its states count only where the node knows that backup: a node
    // that was set back or copied, with its disk, may show the same states with other bytes.
    EarlierFiles files(const std::vector<KnownBackup>& known) const;

    // Empty: the node has no backup here.
    const std::string& id() const noexcept { return identity_.id; }
    // The packs of that backup that are missing, short or damaged: the new one may repair them.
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
