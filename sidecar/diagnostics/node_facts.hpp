// Node facts: what the rules of `check` need to know about a node that runs the plugin. What plugin
// 1.0.0 cannot tell is left empty.
#pragma once

#include "sidecar/diagnostics/backup_facts.hpp"
#include "sidecar/diagnostics/check_cluster.hpp"
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/standby/standby_operations.hpp"

namespace hot_backup {

struct JobFailure {
    Timestamp time;
    std::string message;
    std::string hint;
};

struct NodeFacts {
    std::string versions;
    std::optional<NodeState> state;
    std::optional<MemberSetup> member;  // none: it is not in a cluster
    std::optional<StandbyView> standby;
    std::optional<SpoolStatus> spool;
    std::optional<NodeLimits> limits;
    std::vector<std::string> features_off;  // each with its reason
    bool has_retention = false;
    bool verifies = true;
    // By kind of job, or "notify". No success has followed them.
    std::map<std::string, JobFailure> failures;
    DrillFact drill;  // since the plugin started; retention may have deleted its backup
};

Broker connect_to_plugin(const erlang::NodeOptions& node);

NodeFacts ask_for_node_facts(const erlang::NodeOptions& node);

// The first time after `time` at which the schedule has a backup.
std::optional<Timestamp> ask_when_due(const erlang::NodeOptions& node, Timestamp time);

}  // namespace hot_backup
