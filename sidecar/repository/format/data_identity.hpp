// Data identity: which data a backup came from, and its place in the history of that data.
// docs/reference/identity.md; docs/internals/format.md, "Identity and timeline".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The timeline of data that was never restored or cloned, and of backups that record none.
inline constexpr std::string_view initial_timeline = "initial";

// An administrator's confirmation that a timeline has ended.
struct Succession {
    std::string timeline;
    std::uint64_t through = 0;  // its highest sequence number then; a higher one voids this
    std::string node = {};      // the name that the node had on it; empty: the same
    bool operator==(const Succession&) const = default;
};

// A run of `recover-cluster`, of which only the survivors and their later members know.
struct RecordedRecovery {
    std::uint64_t sequence = 0;  // higher than that of any backup before it
    std::vector<std::string> lost = {};
    bool operator==(const RecordedRecovery&) const = default;
};

struct DataIdentity {
    std::string id = {};                       // empty in older backups
    std::vector<std::string> supersedes = {};  // other identities that the operator acknowledged
    std::string timeline = std::string(initial_timeline);
    // The sequence number of the timeline's first backup. 0: the initial timeline, or none yet.
    std::uint64_t since = 0;
    std::vector<Succession> succeeds = {};
    std::vector<RecordedRecovery> recoveries = {};  // on this timeline, oldest first
    bool operator==(const DataIdentity&) const = default;
};

// The stamp that a node issues for each of its backups.
struct BackupStamp {
    std::string instance = {};   // differs for a new node under an old name; empty: no stamp
    std::uint64_t sequence = 0;  // increases with each backup, whatever the clock does
    // Made from a stopped node's files. `sequence` is then that of the node's last backup.
    bool offline = false;
    bool operator==(const BackupStamp&) const = default;
};

}  // namespace hot_backup
