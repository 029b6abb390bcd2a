// Pending delivery: a restored node's attempt to deliver the messages that RabbitMQ has dropped at
// startup. The plugin runs it during the boot, and repeats it until it is complete.
// docs/reference/restore-node-rules.md, "The first start".
//
// It first *settles* each queue: it records which pending messages are owed to which queues. Then
// it delivers those in chunks, and records each chunk before and after.
//
// A live queue proves which messages it has received only while nothing can consume from it. So
// once the node has served clients, nothing that needs such a comparison is delivered.
#pragma once

#include "sidecar/transfer/restore/pending_files.hpp"

#include <chrono>
#include <set>

namespace hot_backup {

struct PendingAttempt {
    std::string boot;         // differs for each start of the node
    bool has_served = false;  // clients, shovels or upstreams may have consumed
    bool has_alarm = false;
    std::chrono::steady_clock::time_point deadline = {};  // no chunk begins later

    // The other members of the cluster.
    std::set<std::string> absent = {};
    bool others_serve = false;
    std::set<std::string> up_before = {};  // their queues ran before this node recovered its own
    std::map<std::string, std::set<std::string>> files = {};  // the names of their pending files
};

struct PendingOutcome {
    std::uint64_t delivered = 0;
    std::vector<std::string> problems = {};  // empty: it is complete
    bool may_succeed_soon = false;           // it is worth delaying the boot for another attempt
};

PendingOutcome deliver_pending(PendingFiles& files, const PendingPlan& plan,
                               const PendingAttempt& attempt, TransferTarget& target);

}  // namespace hot_backup
