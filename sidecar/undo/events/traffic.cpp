#include "sidecar/undo/events/traffic.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

std::uint64_t distance_between(std::uint64_t one, std::uint64_t other) {
    return std::max(one, other) - std::min(one, other);
}

// The rate of outgoing messages halves every five seconds. A message raises it by at least 2^-30,
// even if it is averaged over years of hibernation. So it keeps the rate above zero for more than
// 70 minutes, and moves Outflow::time to no earlier than 30 half-lives before it left.
bool had_no_outflow(const Outflow& outflow, Timestamp from, Timestamp to) {
    constexpr std::chrono::minutes memory_of_rate{70};
    constexpr std::chrono::seconds weakest_trace{150};
    if (outflow.time == 0) {
        return to - from < memory_of_rate;
    }
    const auto earliest = std::chrono::floor<std::chrono::milliseconds>(from - weakest_trace);
    return std::cmp_less(outflow.time, earliest.time_since_epoch().count());
}

const OwnFlow* find_own_flow(const BackupFlow& flow, const QueueName& queue) {
    for (const auto& [name, node] : flow) {
        if (const auto found = node.own.find(queue); found != node.own.end()) {
            return &found->second;
        }
    }
    return nullptr;
}

std::optional<QueueTraffic::Own> own_traffic(const FlowReading& earlier, const FlowReading& later,
                                             const QueueName& queue) {
    const auto* before = find_own_flow(earlier.flow, queue);
    const auto* after = find_own_flow(later.flow, queue);
    const bool is_same_process =
        before != nullptr && after != nullptr && before->process == after->process;
    if (!is_same_process || after->arrivals < before->arrivals) {
        return std::nullopt;
    }
    const auto arrived = after->arrivals - before->arrivals;
    QueueTraffic::Own own{arrived, excess_over(before->messages + arrived, after->messages)};
    if (const auto& outflow = after->outflow) {
        own.unacknowledged = outflow->unacknowledged;
        own.had_no_outflow = had_no_outflow(*outflow, earlier.time, later.time);
    }
    return own;
}

ChannelFlow channel_flow_of(const NodeFlow& node, const QueueName& queue) {
    const auto found = node.channels.find(queue);
    return found != node.channels.end() ? found->second : ChannelFlow();
}

// Each node counts for its own clients.
std::optional<ChannelFlow> channel_traffic(const BackupFlow& earlier, const BackupFlow& later,
                                           const QueueName& queue) {
    if (earlier.size() != later.size()) {
        return std::nullopt;
    }
    ChannelFlow total;
    for (const auto& [name, node] : later) {
        const bool is_same_run =
            node.run && earlier.contains(name) && earlier.at(name).run == node.run;
        if (!is_same_run) {
            return std::nullopt;
        }
        const auto before = channel_flow_of(earlier.at(name), queue);
        const auto after = channel_flow_of(node, queue);
        const bool was_reset =
            after.published < before.published || after.consumed < before.consumed;
        if (was_reset) {
            return std::nullopt;
        }
        total.published += after.published - before.published;
        total.consumed += after.consumed - before.consumed;
    }
    return total;
}

// A classic queue does not count a message that it hands straight to a consumer without
// acknowledgements. The channels count it as published and as consumed.
std::uint64_t all_departures(const QueueTraffic::Own& own, const ChannelFlow& channels) {
    return own.departed + excess_over(channels.published, own.arrived);
}

}  // namespace

QueueTraffic traffic_between(const FlowReading& earlier, const FlowReading& later,
                             const QueueName& queue) {
    return {own_traffic(earlier, later, queue), channel_traffic(earlier.flow, later.flow, queue)};
}

bool has_restarted(const BackupFlow& earlier, const BackupFlow& later, const QueueName& queue,
                   const std::string& node) {
    const auto* before = find_own_flow(earlier, queue);
    const auto* after = find_own_flow(later, queue);
    if (before != nullptr && after != nullptr) {
        return before->process != after->process;
    }
    const auto run_in = [&](const BackupFlow& flow) {
        return flow.contains(node) ? flow.at(node).run : std::nullopt;
    };
    return run_in(earlier) && run_in(later) && run_in(earlier) != run_in(later);
}

std::optional<std::uint64_t> unexplained_departures(const QueueTraffic& traffic) {
    const auto& [own, channels] = traffic;
    if (!own) {
        return std::nullopt;
    }
    if (own->departed == 0 || own->had_no_outflow) {
        return own->departed;
    }
    if (!channels || channels->consumed > all_departures(*own, *channels)) {
        return std::nullopt;
    }
    return std::min(own->departed, all_departures(*own, *channels) - channels->consumed);
}

bool proves_purge(const QueueTraffic& traffic, const VanishedBacklog& backlog) {
    const auto& own = traffic.own;
    if (!own || !own->had_no_outflow) {
        return false;
    }
    // The counters are a moment older than the later image. Nothing must have vanished since.
    const bool kept_unacknowledged = backlog.before - backlog.vanished >= own->unacknowledged;
    return kept_unacknowledged && own->departed >= backlog.vanished;
}

bool shows_consumption(const QueueTraffic& traffic, const VanishedBacklog& backlog) {
    const auto& [own, channels] = traffic;
    if (!channels || !(own || backlog.is_quorum)) {
        return false;
    }
    const auto departed = own ? all_departures(*own, *channels)
                              : excess_over(backlog.before + channels->published, backlog.after);
    const auto tolerance = backlog.vanished / 10;
    const bool covers_backlog = channels->consumed + tolerance >= backlog.vanished;
    return covers_backlog && distance_between(departed, channels->consumed) <= tolerance;
}

}  // namespace hot_backup
