// Cluster recovery: makes the surviving nodes a working cluster without the lost ones.
//
// Every step is derived from the cluster's current state, so a run can be repeated. Nothing changes
// before every member is known to be either running or lost.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/lost_nodes/recovery_plan.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup::cluster_recovery {

struct Request {
    Nodes lost = {};
    bool dry_run = false;
    std::chrono::milliseconds wait = std::chrono::minutes(1);  // for the survivors to start
    Nodes assumed_down = {};  // even if they have just written a backup
    // Both may throw Error, which does not prevent the recovery. The second returns a backup's ID.
    std::function<Repository()> open_repository = {};
    std::function<std::string()> back_up = {};  // empty: no backup is wanted
};

struct Listener {
    std::function<void(const std::string&)> note;
    // Called before each change, so that it is reported even if the run is interrupted.
    std::function<void(const std::string& subject, const std::string& action)> step;
};

struct QueueHealth {
    QueueName name;
    AnyQueueType type;
    std::string leader = {};
    std::uint64_t messages = 0;  // that no consumer holds; for a stream, its range of offsets
    std::string problem = {};    // empty: it has a leader and can commit
};

struct Outcome {
    Nodes survivors = {};
    std::vector<QueueName> lost_queues = {};  // deleted, and may be in a backup
    std::vector<QueueHealth> queues = {};     // empty in a dry run
    std::vector<std::string> problems = {};   // including those of the queues
    std::string backup = {};                  // of the survivors; empty: none
    std::vector<std::string> warnings = {};
};

Outcome recover(const erlang::NodeOptions& node, const Request& request, const Listener& listener);

}  // namespace hot_backup::cluster_recovery
