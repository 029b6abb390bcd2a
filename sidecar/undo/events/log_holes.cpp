#include "sidecar/undo/events/log_holes.hpp"

#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/undo/events/backlog_estimate.hpp"
#include "sidecar/undo/events/traffic.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Of `{settle | discard, Consumer, Ids}`.
std::uint64_t deliveries_named_by(erlang::TermView command) {
    std::uint64_t count = 0;
    command[2].for_each([&](erlang::TermView) { ++count; });
    return count;
}

// An acknowledgement, or a basic.get that needs none.
std::uint64_t consumed_by(erlang::TermView command) {
    if (command.is_record("settle")) {
        return deliveries_named_by(command);
    }
    const bool is_get = command.is_record("checkout") && command[2].is_record("dequeue");
    return is_get && command[2][1].is_atom("settled") ? 1 : 0;
}

// The first index of the unbroken run of entries that ends at `index`.
std::uint64_t end_of_last_hole(const MergedLog& log, std::uint64_t index) {
    while (index > 0 && log.has(index - 1)) {
        --index;
    }
    return index;
}

class HoleCrossing {
public:
    HoleCrossing(fifo::State state, const std::optional<ChannelFlow>& in_hole)
        : state_(std::move(state)), unassigned_(in_hole) {
        for (const auto index : fifo::backlog_of(state_).indexes) {
            estimate_.add(index);
        }
        if (state_.ready.size() > 1) {
            estimate_.note_priorities();
        } else if (!state_.ready.empty() && !state_.ready.contains(fifo::normal_priority)) {
            // From RabbitMQ 4.3, a client's default priority, such as 0, has a lane of its own.
            lane_ = state_.ready.begin()->first;
            priorities_.insert(lane_);
        }
    }

    // Without counters, each missing entry may have been a publication. Within a hole, publications
    // count as early and consumption as late as possible, which keeps the most messages.
    void cross(std::uint64_t entries, bool ends_hole) {
        if (!unassigned_) {
            estimate_.add_unknown(entries);
            return;
        }
        const auto published = std::min(entries, unassigned_->published);
        unassigned_->published -= published;
        estimate_.add_unknown(published);
        if (ends_hole) {
            estimate_.consume(unassigned_->consumed);
        }
    }

    void apply(std::uint64_t index, erlang::TermView entry) {
        if (!entry.is_record("$usr")) {
            return;
        }
        const auto command = entry[2];
        if (const auto publication = fifo::publication_in(command, entry.after(command))) {
            if (is_first_attempt(*publication)) {
                add(index, entry);
            }
        } else if (command.is_record("requeue")) {
            requeued_.insert(static_cast<std::uint64_t>(command[3].integer()));
            estimate_.consume(1);
            add(index, entry);
        } else if (command.is_record("purge")) {
            estimate_.purge();
        } else if (command.is_record("discard")) {
            estimate_.consume(deliveries_named_by(command));
        } else {
            estimate_.consume(consumed_by(command));
        }
    }

    fifo::State finish() {
        auto remaining = estimate_.remaining();
        std::ranges::sort(remaining);
        const auto is_gone = [&](const fifo::Entry& entry) {
            return requeued_.contains(entry.index) ||
                   !std::ranges::binary_search(remaining, entry.index);
        };
        return_deliveries();
        std::erase_if(state_.returned, is_gone);
        for (auto& [priority, lane] : state_.ready) {
            std::erase_if(lane, is_gone);
        }
        std::erase_if(state_.ready, [](const auto& lane) { return lane.second.empty(); });
        return std::move(state_);
    }

private:
    // Consumers may have returned their messages since the hole began, so a purge can take them.
    void return_deliveries() {
        std::vector<fifo::Entry> held;
        for (auto& [key, consumer] : state_.consumers) {
            for (const auto& [id, delivery] : consumer.deliveries) {
                held.push_back(delivery.entry);
            }
            consumer.deliveries.clear();
        }
        std::ranges::sort(held, {}, &fifo::Entry::index);
        state_.returned.insert(state_.returned.begin(), held.begin(), held.end());
    }

    // After a leader change, a publisher sends its unconfirmed messages again.
    bool is_first_attempt(const fifo::Publication& publication) {
        return !publication.publisher ||
               sequences_[*publication.publisher].insert(publication.sequence).second;
    }

    void add(std::uint64_t index, erlang::TermView entry) {
        // Some clients give every message the same priority.
        priorities_.insert(fifo::facts_of(fifo::message_in(entry)).priority);
        if (priorities_.size() > 1) {
            estimate_.note_priorities();
        }
        estimate_.add(index);
        state_.ready[lane_].push_back({index});
    }

    fifo::State state_;
    std::optional<ChannelFlow> unassigned_;  // of the traffic in the hole
    BacklogEstimate estimate_;
    int lane_ = fifo::normal_priority;  // of the surviving publications
    std::map<fifo::Pid, std::set<std::int64_t>> sequences_;
    std::set<std::optional<std::int64_t>> priorities_;
    std::set<std::uint64_t> requeued_;  // a later entry has the same message
};

}  // namespace

void SurvivingTraffic::add(const MergedLog& log, std::uint64_t after_index) {
    auto visited = after_index;
    bool is_in_hole = false;
    while (const auto index = log.index_after(visited)) {
        if (*index > visited + 1 && !is_in_hole) {
            ++holes;
            is_in_hole = true;
        }
        visited = *index;
        const auto entry = erlang::TermView::of_message(log.read(visited));
        const bool is_command = entry.is_record("$usr");
        if (is_command && fifo::is_publication(entry[2])) {
            ++flow.published;
        } else {
            is_in_hole = false;
            flow.consumed += is_command ? consumed_by(entry[2]) : 0;
        }
    }
    holes += log.last_index() > visited && !is_in_hole ? 1U : 0U;
}

std::optional<ChannelFlow> traffic_in_hole(const ChannelFlow& counted,
                                           const SurvivingTraffic& surviving) {
    if (surviving.holes != 1 || counted.published < surviving.flow.published) {
        return std::nullopt;
    }
    return ChannelFlow{counted.published - surviving.flow.published,
                       excess_over(counted.consumed, surviving.flow.consumed)};
}

fifo::State estimate_across_holes(fifo::State state, const MergedLog& log, std::uint64_t index,
                                  const std::optional<ChannelFlow>& in_hole) {
    auto visited = state.index;
    const auto hole_end = end_of_last_hole(log, index);
    HoleCrossing crossing(std::move(state), in_hole);
    while (visited < index) {
        const auto next = log.index_after(visited).value_or(index);
        if (next > visited + 1) {
            crossing.cross(next - visited - 1, next == hole_end);
        }
        if (next < index) {
            crossing.apply(next, erlang::TermView::of_message(log.read(next)));
        }
        visited = next;
    }
    return crossing.finish();
}

}  // namespace hot_backup
