// Standby operations: typed wrappers for the operations in docs/internals/protocol.md, "Standby".
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/standby/queue_difference.hpp"
#include "sidecar/standby/standby_state.hpp"

namespace hot_backup {

struct StandbyView {
    std::optional<StandbyState> state;  // none: the broker is not a standby
    std::string identity;               // of its own data
    bool locked = false;                // a follower is attached
    bool is_active = false;             // it is a standby now, or is configured to become one
    std::optional<Error> error = {};    // of the follower
    std::vector<std::string> alarms = {};
};
StandbyView look_at_standby(Broker& standby);
// Accepts any broker. Returns nothing unless it is an active standby.
std::optional<StandbyView> find_active_standby(Broker& broker);

struct StandbyActivity {
    std::string clients;                 // describes client activity; empty: none
    std::string boots;                   // changes when one of its nodes restarts
    std::vector<QueueName> queues = {};  // that the clients have used; empty: unknown
};
// Error failed: one of the standby's nodes is down.
StandbyActivity activity_on_standby(Broker& standby);

// Locks until the session ends. Error locked: another session has the lock and `preempt` is false.
void lock_standby(Broker& standby, bool preempt);

// The functions below require the lock.

// `reset_activity` clears the client activity recorded so far.
void write_standby_state(Broker& standby, const StandbyState& state, bool reset_activity = false);
// Ready and unacknowledged messages, in the order of the queues; none where a queue does not
// answer.
std::vector<std::optional<std::uint64_t>> count_standby_queues(
    Broker& standby, const std::vector<QueueName>& queues);
void purge_standby_queue(Broker& standby, const QueueName& queue);
// Makes the messages that this session holds, or an earlier one held, ready for consumers at once.
void requeue_held_messages(Broker& standby, const QueueName& queue);

}  // namespace hot_backup
