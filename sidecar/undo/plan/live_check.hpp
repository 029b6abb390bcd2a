// Live check: whether the broker has what an undo is about to call complete. It compares only
// definitions, because publishers and consumers keep running.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

struct ExpectedQueue {
    QueueName name;
    bool with_bindings = false;     // a purge removes none, and a copy gets none
    bool is_just_restored = false;  // otherwise only a receipt vouches for it
};

// For each queue that is absent or lacks a binding of the backup, a text that says so. An
// auto-delete queue that was just restored may be absent: its consumer has come and gone.
std::map<QueueName, std::string> find_live_defects(const std::vector<ExpectedQueue>& queues,
                                                   const DefinitionSet& backup,
                                                   const DefinitionSet& live);

// Whether the broker has an exchange's bindings, or a vhost's queues, exchanges and bindings.
// `backup` has only their vhost.
bool has_topology_of(const DefinitionKey& subject, const DefinitionSet& backup,
                     const DefinitionSet& live);

}  // namespace hot_backup
