#include "sidecar/standby/queue_sync.hpp"

#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/transfer/messages/message_route.hpp"
#include "sidecar/transfer/target/delivery.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// The queue reads all messages of a batch into memory at once.
constexpr std::uint64_t most_taken_at_once = 2000;
constexpr std::uint64_t most_taken_bytes = std::uint64_t{16} << 20U;
constexpr std::uint64_t batch_of_unknown_sizes = 100;
// Beyond this, a rebuild is cheaper for the standby than holding the messages.
constexpr std::size_t most_held_messages = 20'000;
constexpr std::uint64_t messages_between_polls = 4096;

Fingerprint fingerprint_at(BackupQueue& queue, std::uint64_t position) {
    auto message = queue.read(position).value();
    return fingerprint_of(message);
}

// How many messages there are up to the last one that is removed.
std::size_t head_length(const std::vector<bool>& removed) {
    return static_cast<std::size_t>(removed.rend() -
                                    std::find(removed.rbegin(), removed.rend(), true));
}

std::size_t count_removed(const std::vector<bool>& removed) {
    return static_cast<std::size_t>(std::count(removed.begin(), removed.end(), true));
}

bool is_near_head(const std::vector<bool>& removed) {
    return head_length(removed) - count_removed(removed) <= most_held_messages;
}

}  // namespace

QueueSync::QueueSync(Broker& standby, const Subject& subject, std::vector<TakenMessage>& held,
                     BackupQueue& wanted)
    : standby_(standby),
      subject_(subject),
      held_(held),
      wanted_(wanted),
      order_(key_order_of(wanted)),
      change_{.messages = order_.size()} {}

QueueChange QueueSync::apply_difference(BackupQueue& previous) {
    if (subject_.queue.can_drop_messages() && subject_.count < previous.counts().messages &&
        !order_.empty()) {
        throw MustBeDeferred();
    }
    return try_difference(previous) && count() == order_.size() ? change_ : apply_by_content();
}

bool QueueSync::try_difference(BackupQueue& previous) {
    const auto before = key_order_of(previous);
    const auto difference = compare_keys(before, order_);
    if (difference.has_insertion || subject_.count != before.size() ||
        std::ranges::any_of(difference.samples, [&](const auto& sample) {
            return fingerprint_at(previous, sample.first) != fingerprint_at(wanted_, sample.second);
        })) {
        return false;
    }
    const auto& removed = difference.removed;
    if (count_removed(removed) == before.size()) {
        if (subject_.count > 0) {
            purge();
            change_.removed += subject_.count;
        }
    } else if (!is_near_head(removed) ||
               (subject_.may_be_reordered && count_removed(removed) > 0)) {
        return false;
    } else {
        HeadRemoval removal(subject_.queue.prioritized);
        std::uint64_t largest = 1;
        for (std::size_t n = 0, end = head_length(removed); n < end; ++n) {
            const auto message = previous.read(before[n].position).value();
            removal.expect(priority_of(message), message.received.value_or(0), removed[n]);
            largest = std::max<std::uint64_t>(largest, message.size());
        }
        if (!remove_from_head(std::move(removal), most_taken_bytes / largest)) {
            return false;
        }
    }
    append(difference.appended);
    return true;
}

QueueChange QueueSync::apply_by_content() {
    change_.rebuilt = try_by_content();
    if (!change_.rebuilt.empty()) {
        change_.removed += count().value_or(0);
        purge();
        append(all_positions());
    }
    if (const auto found = count(); found != order_.size()) {
        if (found && subject_.queue.can_drop_messages()) {
            throw MustBeDeferred();
        }
        throw Error(ErrorCode::failed, found ? "the standby has " + std::to_string(*found) +
                                                   " of its " + std::to_string(order_.size()) +
                                                   " messages"
                                             : "it does not answer on the standby");
    }
    return change_;
}

QueueChange QueueSync::defer() {
    if (count() != 0U) {
        purge();
    }
    return {.messages = order_.size()};
}

void QueueSync::fill(Deadlines& deadlines) {
    deliver_once(standby_, subject_.name, subject_.blocked, [&](Delivery& delivery) {
        for (const auto& entry : order_) {
            auto message = wanted_.read(entry.position).value();
            const auto fate = deadlines.apply(message, delivery);
            deliver_by_fate(fate, std::move(message), delivery);
        }
    });
}

std::vector<std::uint64_t> QueueSync::all_positions() const {
    return order_ | std::views::transform(&KeyedPosition::position) |
           std::ranges::to<std::vector>();
}

// Returns why the queue has to be rebuilt, or nothing.
std::string QueueSync::try_by_content() {
    lock_live_queue(standby_, subject_.name);
    // Delayed retries are listed last, which would look like a wrong order.
    if (subject_.queue.can_delay_retries && subject_.count > 0 && held_.empty()) {
        requeue_held_messages(standby_, subject_.name);
    }
    ContentMatcher matcher(count() == 0U
                               ? std::deque<Fingerprint>()
                               : read_fingerprints(standby_, {subject_.name, subject_.name},
                                                   subject_.queue.type, subject_.backup_version));
    std::vector<std::uint64_t> missing;
    for (const auto& [key, position] : order_) {
        auto match = ContentMatcher::Match::to_append;
        if (!matcher.live().empty()) {
            auto message = wanted_.read(position).value();
            match = matcher.find(fingerprint_of(message), priority_of(message));
        }
        if (match == ContentMatcher::Match::out_of_order) {
            return "a message was missing before others";
        }
        if (match == ContentMatcher::Match::to_append) {
            missing.push_back(position);
        }
        if (position % messages_between_polls == 0) {
            standby_.poll();
        }
    }
    const auto& surplus = matcher.surplus();
    if (const auto removed = count_removed(surplus); removed > 0 && removed == surplus.size()) {
        purge();
        change_.removed += removed;
    } else if (removed > 0) {
        HeadRemoval removal(false);
        for (std::size_t n = 0, end = head_length(surplus); n < end; ++n) {
            removal.expect(no_priority, matcher.live()[n].received, surplus[n]);
        }
        // The files do not show in which order messages of several priorities were taken.
        if (!is_near_head(surplus) || (subject_.queue.prioritized && !held_.empty()) ||
            !remove_from_head(std::move(removal), batch_of_unknown_sizes)) {
            return "messages could not be removed from its head";
        }
    }
    append(missing);
    return {};
}

bool QueueSync::remove_from_head(HeadRemoval removal, std::uint64_t batch) {
    if (removal.left_to_remove() == 0) {
        return true;
    }
    subject_.before_change();
    try {
        return take_and_acknowledge(removal, batch);
    } catch (const Error& error) {
        // A queue that has restarted has taken back what was held. A purge always works.
        if (error.code() != ErrorCode::failed) {
            throw;
        }
        // A classic queue has requeued them in order, also after a consumer timeout, so a
        // comparison by content can take them again.
        if (subject_.queue.type == QueueType::classic) {
            held_.clear();
        }
        return false;
    }
}

bool QueueSync::take_and_acknowledge(HeadRemoval& removal, std::uint64_t batch) {
    for (std::size_t judged = 0;;) {
        std::vector<std::uint64_t> ids;
        std::vector<TakenMessage> kept(held_.begin(),
                                       held_.begin() + static_cast<std::ptrdiff_t>(judged));
        for (; judged < held_.size(); ++judged) {
            const auto verdict = removal.judge(held_[judged]);
            if (verdict == HeadRemoval::Verdict::unexpected) {
                return false;
            }
            if (verdict == HeadRemoval::Verdict::remove) {
                ids.push_back(held_[judged].id);
            } else {
                kept.push_back(held_[judged]);
            }
        }
        if (!ids.empty()) {
            acknowledge_messages(standby_, MessageHolder::follower, subject_.name, ids);
        }
        change_.removed += ids.size();
        held_ = std::move(kept);
        judged = held_.size();
        if (removal.left_to_remove() == 0 || held_.size() > most_held_messages) {
            return removal.left_to_remove() == 0;
        }
        const auto taken =
            take_messages(standby_, MessageHolder::follower, subject_.name,
                          std::clamp<std::uint64_t>(std::min(batch, removal.left_to_take()), 1,
                                                    most_taken_at_once),
                          held_.size());
        if (taken.empty()) {
            return false;
        }
        held_.append_range(taken);
    }
}

void QueueSync::purge() {
    subject_.before_change();
    purge_standby_queue(standby_, subject_.name);
    held_.clear();
}

void QueueSync::append(const std::vector<std::uint64_t>& positions) {
    if (positions.empty()) {
        return;
    }
    subject_.before_change();
    bool has_expiring = false;
    deliver_once(standby_, subject_.name, subject_.blocked, [&](Delivery& delivery) {
        for (const auto position : positions) {
            auto message = wanted_.read(position).value();
            has_expiring = ttl_of_message(message).has_value();
            if (has_expiring) {
                return;
            }
            delivery.add(std::move(message));
        }
    });
    if (has_expiring) {
        throw MustBeDeferred();
    }
    change_.appended += positions.size();
}

std::optional<std::uint64_t> QueueSync::count() {
    return count_standby_queues(standby_, {subject_.name}).at(0);
}

unsigned QueueSync::priority_of(const Message& message) const {
    if (!subject_.queue.prioritized) {
        return no_priority;
    }
    const auto priority = BasicProperties::decode(message.properties).priority;
    return priority ? *priority : no_priority;
}

}  // namespace hot_backup
