// Observes the schedule's results in the repositories and off-site copies of a site.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "tests/gameday/site.hpp"

#include <string>
#include <vector>

namespace gameday {

struct Backup {
    std::string id;
    hot_backup::Timestamp started;
    hot_backup::Timestamp finished;
    std::size_t parts = 0;
    std::string timeline = {};
};

// From the summary of `list` or `show`.
Backup parse_backup(const nlohmann::json& line);

// The newest backup of all three nodes that each of `nodes` lists.
Backup last_complete_backup(Site& site, const Nodes& nodes,
                            Location location = Location::repository);

// Waits until each of `nodes` lists a backup of just these nodes that started after this call.
// It triggers scheduled runs, instead of waiting for the clock.
Backup next_backup(Site& site, const Nodes& nodes, Location location = Location::repository);
// The same for the running nodes, without triggering anything.
void await_backup_by_clock(Site& site);

// Waits for the end of the next scheduled run, whatever its outcome.
void attempt_backup(Site& site, Node coordinator);

// Waits until a new backup of the running nodes was created and copied, and retention has deleted
// it everywhere. By then retention has deleted every older backup that it does not safeguard.
void await_retention(Site& site);

// Each of `nodes` must have the backup, intact.
void check_kept(Site& site, const Nodes& nodes, const Backup& backup,
                Location location = Location::repository);

}  // namespace gameday
