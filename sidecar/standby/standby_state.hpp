// Standby state: all that a follower must remember. It is kept in the standby's own metadata, as
// the JSON value of the global parameter `hot_backup_standby`, and so also marks the broker as a
// standby.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/source/exclusion.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// The broker's definitions when it became a standby. Following never changes or removes them.
struct OwnDefinitions {
    std::set<std::string> users;
    std::set<std::string> global_parameters;
    std::set<std::string> vhosts = {};  // kept, but their contents follow the backup
};

struct FollowedTimeline {
    std::string name;
    std::uint64_t since = 0;  // the sequence numbers of its first and its last known backup
    std::uint64_t last = 0;
};

// A promotion from the local copy, which a repeated `promote` may bring up to date.
struct ProvisionalPromotion {
    std::string problem;         // the problem text that reports it
    std::uint64_t contents = 0;  // queues plus messages afterwards
};

struct StandbyState {
    enum class Phase { following, stopped, promoted };

    Phase phase = Phase::following;
    std::string reason = {};       // why it stopped
    bool used_by_clients = false;  // it has changes that following would discard
    std::string source = {};       // the identity of the data that it follows
    std::string source_name = {};
    std::string repository = {};
    bool quorum = false;  // classic queues become quorum queues
    std::uint64_t delay_ms = 0;
    OwnDefinitions own = {};

    std::string backup = {};  // the last one that was applied; empty: none yet
    std::optional<Timestamp> instant = {};
    std::optional<Timestamp> applied = {};  // when that was finished
    std::optional<Timestamp> checked = {};  // when all messages were last compared
    // Set before the first change of a round, and cleared after the last: until then no queue is
    // known to be equal to any backup.
    std::string applying = {};
    std::string boots = {};  // StandbyActivity::boots when `backup` was applied
    std::uint64_t queues = 0;
    std::uint64_t messages = 0;
    std::uint64_t held_back = 0;  // shovels and the like, which a promotion turns on
    // The queues that differ from `backup`, and the reasons for any differences.
    std::set<QueueName> behind = {};
    std::vector<std::string> problems = {};
    std::vector<std::string> omissions = {};  // warnings about what `backup` itself lacks
    Exclusion exclusion = {};  // following neither creates, changes nor removes these

    // The last confirmed timeline, then its unconfirmed successors up to that of `backup`.
    std::vector<FollowedTimeline> timelines = {};
    std::string local_copy = {};            // its directory on the follower's machine
    std::string failure = {};               // the follower's current error
    std::vector<std::string> notices = {};  // nothing is lost, but the operator must know
    std::string counts = {};                // a digest of each queue's length on the standby
    // The next three fields are keyed by queue_token().
    std::set<std::string> deferred = {};           // they stay empty until the promotion
    std::map<std::string, unsigned> returns = {};  // sessions that have held the same messages
    // For each deferred queue that is behind, as on a lost node: the last backup with its messages.
    std::map<std::string, std::string> last_readable = {};
    std::uint64_t deferred_messages = 0;  // included in `messages`
    std::uint64_t delivery_rate = 0;      // messages per second; 0: not measured
    std::optional<ProvisionalPromotion> provisional = {};
    std::string recovery_file = {};  // that names `repository`, on the follower's machine

    bool is_deferred(const QueueName& queue) const;
    void add_problem(std::string problem);
};

// A short digest of the name, because the state has to fit into one request.
std::string queue_token(const QueueName& queue);

std::string_view name_of(StandbyState::Phase phase);

// Encodes the state. The plugin reads some of its keys: docs/internals/protocol.md, "Standby".
std::string to_text(const StandbyState& state);
// Error failed: somebody has changed the parameter, or a later version has written it.
StandbyState standby_state_of(std::string_view text);

}  // namespace hot_backup
