// Follower: does this node's share of the backups that its own schedule has not made. Those are the
// parts of another member's rounds, and the backups that users ask for.
#pragma once

#include "sidecar/controller/round.hpp"
#include "sidecar/controller/round_log.hpp"

namespace hot_backup::controller {

// A job that has written a backup or a part into the node's repository.
struct FinishedBackup {
    std::string id;
    std::string coordinator = {};  // empty: this node
    bool is_scheduled = false;
    bool has_scheduled_scope = true;  // false: it has one member, and the schedule has all
    Actor actor = {};                 // without a name for a backup of the command line
    Duration duration = {};
};

class Follower {
public:
    Follower(const Node& node, Copier& copier, Notifier& notifier, RoundMemory& memory);

    void add(const FinishedBackup& backup);
    // Waits until this node has verified, copied and pruned its part. Of a user's backup, it waits
    // only for the copy. Nothing if the backup is unknown.
    Task<std::optional<RoundResult>> await_result(std::string backup);
    // Whether it runs the steps of a round.
    bool is_busy() const { return is_following_ || !waiting_.empty(); }

private:
    Task<> follow_rounds();
    Task<> conclude(std::vector<std::string> backups, RoundResult result, std::string node);
    Task<> copy_requested_backup(FinishedBackup backup);
    Task<bool> is_copied_by_coordinator(const FinishedBackup& backup);
    Task<> verify_waiting_backups();

    const Node& node_;
    Copier& copier_;
    Notifier& notifier_;
    RoundMemory& memory_;
    RoundLog results_;  // by backup
    std::vector<FinishedBackup> waiting_;
    bool is_following_ = false;
    TaskGroup tasks_;
};

// Adds the result of this node's copy, unless a step has failed.
Task<> await_own_copy(Copier& copier, const std::string& node, RoundResult& result);

}  // namespace hot_backup::controller
