// Sweep: the upkeep of a node's undo spool, which the plugin requests every few seconds.
//
// Ra's own files always suffice to compute what a quorum queue holds, but Ra deletes them after a
// purge. So the spool copies nothing from a healthy queue. It keeps hard links to those files, and
// a sweep lets go of a deleted one only after it has read the write-ahead logs up to the deletion:
//
//     link the members' files, read the logs, replay each purge or deletion, unlink
//
// Discards are replayed less often: see discard_sweep.hpp.
// A sweep may be killed at any point. One runs at a time.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <cstdint>
#include <vector>

namespace hot_backup {

struct SweepRequest {
    struct Wal {
        std::string path;          // of the link
        std::string name;          // as Ra named it
        bool is_retained = false;  // Ra had deleted it before this request
    };

    std::string directory;  // the spool
    std::string links;      // the same, or a directory on the members' file system
    std::string members;    // Ra's directories
    std::string wal_directory;
    std::vector<Wal> wals = {};  // oldest first
    Timestamp started = {};      // when the spool was created
    std::string exclude = {};
    std::uint64_t room = 0;  // the disk space that the broker can spare
    bool compacts = false;
    std::uint64_t discard_room = 0;  // for the discards of each queue type
    Timestamp seal = {};             // the instant of the last backup that has asked for a sweep
};

// Returns the result of compact_undo_spool(), if that was requested. Throws Error failed.
std::optional<std::uint64_t> sweep_undo_spool(const SweepRequest& request);

}  // namespace hot_backup
