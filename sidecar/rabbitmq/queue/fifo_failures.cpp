#include "sidecar/rabbitmq/queue/fifo_failures.hpp"

#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"

#include <algorithm>

namespace hot_backup::fifo {
namespace {

using Hold = Consumer::Hold;
using Status = Consumer::Status;

template <class Matches>
std::vector<ConsumerKey> keys_where(const State& state, const Matches& matches) {
    std::vector<ConsumerKey> keys;
    for (const auto& [key, consumer] : state.consumers) {
        if (matches(consumer)) {
            keys.push_back(key);
        }
    }
    return keys;
}

// In the order of a walk over all consumers.
std::vector<ConsumerKey> keys_on(const State& state, const std::string& node) {
    require_ordered_map(state, state.consumers.size());
    return keys_where(state,
                      [&](const Consumer& one) { return one.subscription.id.pid.node == node; });
}

void forget_cancelled_waiting(State& state) {
    std::erase_if(state.waiting, [](const auto& one) {
        return one.second.status == Status::cancelled && one.second.hold == Hold::none;
    });
}

void reconnect(const State& state, Consumer& consumer) {
    consumer.hold = consumer.timed_out.empty() ? Hold::none : Hold::timed_out;
    if (state.version < 8) {
        consumer.status = Status::up;
    }
}

// Before version 8, all consumers of the node lose their messages at once.
void disconnect_node(State& state, const std::string& node) {
    const auto waiting = state.waiting;
    for (const auto& key : keys_on(state, node)) {
        auto& consumer = state.consumers.at(key);
        if (!state.settings.single_active && !consumer.is_up()) {
            continue;
        }
        if (state.version == 2) {
            add_credit(state, consumer, std::ssize(consumer.deliveries));
        }
        if (!state.settings.single_active) {
            consumer.hold = Hold::disconnected;
        }
        return_all(state, key, true);
        if (state.settings.single_active) {
            // As in RabbitMQ, only the last of several is kept.
            state.waiting = waiting;
            if (auto moved = state.consumers.extract(key)) {
                add_waiting(state, key, std::move(moved.mapped()));
            }
        }
    }
    forget_cancelled_waiting(state);
    for (auto& [key, consumer] : state.waiting) {
        if (consumer.subscription.id.pid.node == node) {
            consumer.hold = Hold::disconnected;
        }
    }
    activate_next_consumer(state);
}

}  // namespace

void remove_consumer(State& state, const ConsumerKey& key, Removal how) {
    const auto found = state.consumers.find(key);
    if (found == state.consumers.end()) {
        std::erase_if(state.waiting, [&](const auto& one) { return one.first == key; });
        return;
    }
    if (how == Removal::cancel) {
        auto& consumer = found->second;
        consumer.subscription.lasting = false;
        consumer.credit = 0;
        consumer.status = Status::cancelled;
        consumer.hold = Hold::none;
        update_consumer(state, key);
    } else {
        return_all(state, key, how == Removal::down);
        state.consumers.erase(key);
    }
    if (state.version < 4) {
        activate_next_consumer(state);
    }
}

void process_down(State& state, const Pid& pid) {
    const auto is_its = [&](const Consumer& one) { return one.subscription.id.pid == pid; };
    state.publishers.erase(pid);
    std::erase_if(state.waiting, [&](const auto& one) { return is_its(one.second); });
    const auto keys = keys_where(state, is_its);
    std::vector<std::uint64_t> returned;
    for (const auto& key : keys) {
        for (const auto& [id, delivery] : state.consumers.at(key).deliveries) {
            returned.push_back(delivery.entry.index);
        }
    }
    note_return_by_map(state, keys.size(), returned);
    for (const auto& key : keys) {
        remove_consumer(state, key, Removal::down);
    }
}

void connection_lost(State& state, const Pid& pid) {
    if (state.version < 8) {
        disconnect_node(state, pid.node);
        return;
    }
    const auto disconnect = [&](Consumer& consumer) {
        if (consumer.subscription.id.pid != pid) {
            return;
        }
        if (consumer.hold == Hold::disconnected) {
            consumer.status = Status::suspected;
            consumer.hold = Hold::none;
        } else {
            consumer.hold = Hold::disconnected;
        }
    };
    forget_cancelled_waiting(state);
    for (auto& [key, consumer] : state.consumers) {
        disconnect(consumer);
    }
    for (auto& [key, consumer] : state.waiting) {
        disconnect(consumer);
    }
}

void node_up(State& state, const std::string& node) {
    for (const auto& key : keys_on(state, node)) {
        auto& consumer = state.consumers.at(key);
        if (state.version >= 8 ? consumer.hold == Hold::disconnected
                               : consumer.status != Status::cancelled) {
            reconnect(state, consumer);
            update_consumer(state, key);
        }
    }
    forget_cancelled_waiting(state);
    for (auto& [key, consumer] : state.waiting) {
        if (consumer.subscription.id.pid.node == node) {
            consumer.status = consumer.hold == Hold::none ? Status::up : consumer.status;
            reconnect(state, consumer);
        }
    }
    activate_next_consumer(state);
}

// RabbitMQ takes the processes of waiting consumers first, then publishers, then consumers, each in
// reverse order.
void node_purged(State& state, const std::string& node) {
    require_ordered_map(state, std::max(state.consumers.size(), state.publishers.size()));
    std::vector<Pid> pids;
    for (const auto& [key, consumer] : state.consumers) {
        pids.push_back(consumer.subscription.id.pid);
    }
    for (const auto& [pid, sequence] : state.publishers) {
        pids.push_back(pid);
    }
    for (const auto& [key, consumer] : state.waiting) {
        pids.push_back(consumer.subscription.id.pid);
    }
    for (auto pid = pids.rbegin(); pid != pids.rend(); ++pid) {
        if (pid->node == node) {
            process_down(state, *pid);
        }
    }
}

void grace_period_over(State& state, const ConsumerKey& key) {
    const auto found = state.consumers.find(key);
    if (found == state.consumers.end() || found->second.hold != Hold::disconnected) {
        return;
    }
    return_all(state, key, false);
    if (state.settings.single_active) {
        if (auto moved = state.consumers.extract(key);
            moved && moved.mapped().status != Status::cancelled) {
            moved.mapped().status = Status::up;
            add_waiting(state, key, std::move(moved.mapped()));
        }
        activate_next_consumer(state);
    }
    deliver_all(state);
}

void time_out_deliveries(State& state) {
    for (const auto& key : keys_where(state, [](const Consumer&) { return true; })) {
        auto& consumer = state.consumers.at(key);
        std::vector<std::int64_t> ids;
        for (const auto& [id, delivery] : consumer.deliveries) {
            if (delivery.deadline <= state.now) {
                ids.push_back(id);
            }
        }
        if (!ids.empty() && consumer.hold == Hold::none) {
            consumer.hold = Hold::timed_out;
        }
        consumer.timed_out.insert(ids.begin(), ids.end());
        return_messages(state, key, ids, {});
    }
    for (const auto& key : keys_where(state, [&](const Consumer& one) {
             return state.settings.single_active && one.hold != Hold::none &&
                    one.deliveries.empty();
         })) {
        add_waiting(state, key, std::move(state.consumers.extract(key).mapped()));
    }
    activate_next_consumer(state);
}

}  // namespace hot_backup::fifo
