// Missing definitions: computes what a live broker lacks to host selected queues of a backup.
//
// Missing definitions are to be declared; existing ones are left alone, even if they differ. A
// queue needs: its vhost, with its limits if it is new; the exchanges it is bound to, directly or
// indirectly, with those bindings; the dead-letter exchanges that its arguments or policies name,
// and the alternate exchanges of all these (their definitions only); the policies that apply to it.
// A whole vhost gets everything durable in it. More is declared on request (DefinitionWishes). A
// policy that would also change an existing queue or exchange is withheld.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/definitions/policy_matching.hpp"
#include "sidecar/transfer/definitions/definition_reversal.hpp"

#include <cstddef>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct DefinitionFinding {
    // `refused`: the broker did not take it. `extra`: only the broker has it.
    enum class State { missing, same, differs, withheld, refused, extra };
    State state = State::missing;
    std::string kind;  // singular_of() its category, or "limits"
    std::string vhost;
    std::string name;
    std::string detail;  // of what differs or is withheld, and of what is declared in part only

    bool operator==(const DefinitionFinding&) const = default;
};

DefinitionFinding finding_for(const DefinitionKey& key, DefinitionFinding::State state,
                              const std::string& detail);

// What is to be declared, and the finding that says so.
struct MissingDefinition {
    std::size_t finding = 0;
    erlang::Term declaration;
    DefinitionKey key = {};
    Json text = {};
    bool may_exist = false;  // AMQP cannot list bindings
    bool is_reversal = false;
    bool overwrites = false;  // only a reversal does
};

struct DefinitionDifference {
    std::vector<DefinitionFinding> findings;
    // In the order in which it can be declared.
    std::vector<MissingDefinition> missing;
    bool isolates_copy = false;             // a renamed queue gets other settings than its original
    std::vector<QueueName> converted = {};  // to quorum queues
    // The withheld findings of reversals: those that are impossible, and those of definitions that
    // were added before they were removed.
    std::vector<std::size_t> irreversible = {};
    std::vector<std::size_t> stays_removed = {};
    // The withheld findings of links that leave the restored vhosts, and of users and permissions.
    std::vector<std::size_t> held_links = {};
    std::vector<std::size_t> held_access = {};
};

// What the broker's RabbitMQ takes. It refuses a policy that says anything else, and a queue with
// such an argument: both are declared without that, a policy of which nothing is left is withheld.
// So are exchanges of other types, with what is bound to them.
struct DefinitionRules {
    std::string rabbitmq;  // its name, for messages
    std::set<std::string> policy_keys;
    std::set<std::string> refused_arguments;
    std::set<std::string> exchange_types;
    std::set<std::string> quorum_arguments;  // that a quorum queue may have
    bool only_amqp = false;                  // it can neither declare policies nor list bindings
    bool has_default_queue_type = true;      // for each vhost
    std::optional<RabbitmqVersion> version = {};

    bool refuses_argument(const std::string& name, bool is_quorum) const {
        const bool is_only_for_quorum =
            name == "x-consumer-timeout" && version >= RabbitmqVersion{4, 3, 2};
        return refused_arguments.contains(name) || (is_only_for_quorum && !is_quorum);
    }
};

// What is wanted besides what the queues need.
struct DefinitionWishes {
    bool quorum = false;  // a classic queue that is missing becomes a quorum queue
    bool users = false;
    bool permissions = false;
    bool parameters = false;
    bool everything = false;  // all vhosts are whole, and may get bindings to live exchanges
    bool keep_dead_lettering = false;  // a renamed queue is not isolated (isolated_copy.hpp)
    bool hold_links = false;           // shovels and federation upstreams are withheld
    bool messages_only = false;        // everything that is missing is withheld
    // These get all their policies, exchanges and bindings. If there are any, they limit
    // `everything`
    // to themselves and their users.
    std::set<std::string> whole_vhosts = {};
    std::set<QueueName> exchanges = {};  // with their bindings, where the other end exists
    // A classic queue may have been replaced by a quorum queue, or the reverse.
    bool accepts_live_type = false;
    // These take precedence over the backup's definitions, and may overwrite live ones.
    DefinitionReversals reversals = {};
    bool allow_eviction = false;       // a policy among them may drop live messages
    bool holds_outside_links = false;  // those that leave the restored vhosts are withheld
    // Missing ones were probably deleted on purpose if the broker has had the backup's users, and
    // are then withheld.
    bool guards_users = false;
    bool guards_permissions = false;
    bool is_same_broker = false;                 // as the one that was backed up
    std::set<QueueName> sharded_exchanges = {};  // with the policy that shards them
    // The broker takes the place of the backup's, so a policy may apply to what already exists.
    bool replaces_broker = false;
    std::string seeded_vhost = {};  // it gets its limits as a new vhost does
};

// Whether the broker has had the backup's users. A hash is salted, so only a copy has an equal one.
bool shares_password_hash(const DefinitionSet& backup, const DefinitionSet& target);

// Whether a queue of the backup may be a quorum queue in the broker although it was none: it was
// mirrored, or this is wanted.
bool may_be_quorum(const QueueDefinition& queue, const DefinitionWishes& wishes);

// A queue of the backup, and what it is called in the broker. One with another name is declared
// without bindings: a copy beside the original, which gets nothing but what is restored.
struct QueueMove {
    QueueName from;
    QueueName to;
};

// Error usage: a queue exists with another type than in the backup; it names all of these. One that
// was mirrored may have become a quorum queue. Also if a queue cannot be declared as `wishes`
// require.
DefinitionDifference compare_definitions(const DefinitionSet& backup, const DefinitionSet& target,
                                         const std::vector<QueueMove>& queues,
                                         const DefinitionRules& rules,
                                         const DefinitionWishes& wishes = {});

}  // namespace hot_backup
