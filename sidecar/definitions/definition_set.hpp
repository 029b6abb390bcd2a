// The definitions of some vhosts, to compare those of a backup with those of a live broker.
#pragma once

#include "sidecar/base/pattern.hpp"
#include "sidecar/definitions/definition.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct PolicyDefinition : Definition {
    explicit PolicyDefinition(Definition definition);

    // By RabbitMQ's rules (rabbit_policy:match/2).
    bool applies_to_queue(const std::string& name, const std::string& type) const;
    // Whether it says something that an exchange looks at, too: one for everything rarely does.
    bool applies_to_exchange(const std::string& name) const;

    std::int64_t priority = 0;

private:
    bool matches(const std::string& name) const;

    std::string apply_to_;
    Pattern pattern_;
    bool concerns_exchanges_ = false;
};

struct QueueDefinition : Definition {
    explicit QueueDefinition(Definition definition);

    // What the policies say: of those that apply, the strongest alone counts.
    Json policy() const;
    // Whether other nodes have copies of a classic queue, as up to RabbitMQ 3.13.
    bool is_mirrored() const;

    std::string type;
    std::vector<const PolicyDefinition*> policies;  // that apply, the strongest first
};

struct DefinitionSet {
    // By vhost and name; an exchange is named like a queue.
    std::map<std::string, Definition> vhosts;
    std::map<QueueName, QueueDefinition> queues;
    std::map<QueueName, Definition> exchanges;
    std::map<QueueName, PolicyDefinition> policies;
    std::vector<Definition> bindings;
    // Of a vhost, the parameter that has them.
    std::map<std::string, Definition> limits;
    // Everything else by its kind ("user", "permission", "topic permission", "parameter", "global
    // parameter"), and by vhost and title. Users and global parameters are of no vhost: it is
    // empty.
    std::map<std::string, std::map<QueueName, Definition>> others;
};

struct DefinitionScope {
    std::set<std::string> vhosts;
    bool others = false;
    // Where definitions of the one vhost are to go: they are read as if they were that one's.
    std::optional<std::string> to_vhost = {};
};

// Memory: what the vhosts have. Throws Error as write_definitions() does.
DefinitionSet read_definitions(Snapshot& snapshot, const std::string& rabbitmq_version,
                               const DefinitionScope& scope);

// Finds out which policies apply to which queues of the set. It does not change afterwards.
void match_policies(DefinitionSet& set);

}  // namespace hot_backup
