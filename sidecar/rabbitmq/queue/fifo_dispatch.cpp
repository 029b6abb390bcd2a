#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"

#include "sidecar/rabbitmq/queue/fifo_terms.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <algorithm>
#include <tuple>

namespace hot_backup::fifo {
namespace {

// Where the next message is; null if there is none. In versions 4 to 7, every third turn goes to
// the older of the two priorities' first messages.
Entries* next_lane(State& state) {
    if (!state.returned.empty() || state.ready.empty()) {
        return state.returned.empty() ? nullptr : &state.returned;
    }
    auto& high = state.ready.begin()->second;
    auto& low = state.ready.rbegin()->second;
    const bool by_age = state.version < 8 && state.turn == 2;
    return by_age && low.front().index < high.front().index ? &low : &high;
}

Entry take_from(State& state, Entries& lane) {
    const auto entry = lane.front();
    lane.pop_front();
    state.ready_bytes -= entry.size;
    if (&lane != &state.returned) {
        state.turn = (state.turn + 1) % 3;
    }
    return entry;
}

void drop_empty_lanes(State& state) {
    std::erase_if(state.ready, [](const auto& lane) { return lane.second.empty(); });
}

bool has_expired_front(const State& state, const Entries* lane) {
    return lane != nullptr && !lane->empty() && lane->front().expiry <= state.now;
}

void discard_by(Limit limit, State& state, const Entry& entry) {
    dead_letter(state, entry);
    if (!state.settings.at_least_once) {
        state.discarded[limit].push_back(entry.index);
    }
}

void expire(State& state) {
    while (has_expired_front(state, next_lane(state))) {
        if (state.version >= 8) {
            expire_all_fronts(state);
            return;
        }
        discard_by(Limit::ttl, state, take_ready(state));
    }
}

bool is_over_limit(const State& state) {
    const auto& settings = state.settings;
    if (settings.max_bytes && !state.exact_sizes) {
        throw UnsupportedQueue("the size of a message, which counts against its limit, is unknown");
    }
    return (settings.max_length &&
            ready_count(state) + std::ssize(state.delayed) > *settings.max_length) ||
           (settings.max_bytes && state.ready_bytes > *settings.max_bytes);
}

std::optional<std::int64_t> retry_time(const State& state, const Entry& entry,
                                       const ReturnTerms& terms) {
    const auto& policy = state.settings.retry;
    if (state.version >= 8 && terms.delivery_time > state.now) {
        return terms.delivery_time;
    }
    if (!(terms.failed ? policy.of_failed : policy.of_returned)) {
        return std::nullopt;
    }
    const auto step = std::clamp<std::int64_t>(policy.shortest, 0, never / highest_count);
    return state.now + std::min(step * std::max<std::int64_t>(entry.failures, 1), policy.longest);
}

// A token names only its latest message.
void defer(State& state, const std::string& token, RetryKey key) {
    state.deferred[token] = {key};
    state.deferral_tokens[key] = token;
}

void make_ready_again(State& state, const Entry& entry, const ReturnTerms& terms) {
    const auto time = retry_time(state, entry, terms);
    if (!time) {
        state.ready_bytes += entry.size;
        state.returned.push_back(entry);
        return;
    }
    append_delayed(state, entry, *time);
    if (terms.deferral_token) {
        defer(state, *terms.deferral_token, {*time, entry.index});
    }
}

// The message still counts in `ready_bytes`.
Entry take_delayed(State& state, RetryKey key) {
    const auto taken = state.delayed.extract(key);
    if (!taken) {
        throw UnsupportedQueue("a message to retry is not among its delayed messages");
    }
    state.next_retry =
        state.delayed.empty() ? std::nullopt : std::optional(state.delayed.begin()->first);
    if (const auto token = state.deferral_tokens.extract(key)) {
        auto& keys = state.deferred[token.mapped()];
        std::erase(keys, key);
        if (keys.empty()) {
            state.deferred.erase(token.mapped());
        }
    }
    return taken.mapped();
}

// Returns the delivery's ID.
std::int64_t assign(const State& state, Consumer& consumer, const Entry& entry) {
    consumer.deliveries[consumer.next_id] = {entry, state.now + consumer.subscription.timeout};
    --consumer.credit;
    ++consumer.delivery_count;
    return consumer.next_id++;
}

// Up to version 3 by arrival; then by priority, credit and key.
auto next_waiting(State& state) {
    auto best = state.waiting.end();
    for (auto one = state.waiting.begin(); one != state.waiting.end(); ++one) {
        const auto is_better = [&] {
            return std::tie(one->second.subscription.priority, one->second.credit, best->first) >
                   std::tie(best->second.subscription.priority, best->second.credit, one->first);
        };
        if (one->second.is_up() &&
            (best == state.waiting.end() || (state.version >= 4 && is_better()))) {
            best = one;
        }
    }
    return best;
}

// Version 8 counts only failed deliveries.
std::uint16_t counted_returns(const State& state, const Entry& entry) {
    return state.version >= 8 ? entry.failures : entry.returns;
}

bool exceeds_delivery_limit(const State& state, const Entry& entry) {
    const auto& limit = state.settings.delivery_limit;
    const auto count = counted_returns(state, entry);
    if (count == highest_count && limit >= highest_count) {
        throw UnsupportedQueue("a message was returned at least " + std::to_string(highest_count) +
                               " times, and may have reached the delivery limit");
    }
    return limit && count > *limit;
}

bool is_ordered_map(const State& state, std::size_t keys) {
    return state.version >= 6 || keys <= 32;
}

// A returned message is never among the others that are ready.
bool has_shuffled_message(const State& state) {
    const auto is_shuffled = [&](const Entry& entry) {
        return state.shuffled.contains(entry.index);
    };
    for (const auto& [key, consumer] : state.consumers) {
        for (const auto& [id, delivery] : consumer.deliveries) {
            if (is_shuffled(delivery.entry)) {
                return true;
            }
        }
    }
    return std::ranges::any_of(state.returned, is_shuffled);
}

}  // namespace

std::int64_t ready_count(const State& state) {
    auto count = std::ssize(state.returned);
    for (const auto& [priority, lane] : state.ready) {
        count += std::ssize(lane);
    }
    return count;
}

void append_ready(State& state, const Entry& entry, int priority) {
    state.ready[priority].push_back(entry);
    state.ready_bytes += entry.size;
}

Entry take_ready(State& state) {
    const auto entry = take_from(state, *next_lane(state));
    drop_empty_lanes(state);
    return entry;
}

void dead_letter(State& state, const Entry& entry) {
    if (state.settings.at_least_once) {
        state.dead_letters.waiting.push_back(entry);
    }
}

void expire_all_fronts(State& state) {
    const auto clear_front = [&](Entries& lane) {
        while (has_expired_front(state, &lane)) {
            discard_by(Limit::ttl, state, take_from(state, lane));
        }
    };
    clear_front(state.returned);
    for (auto& [priority, lane] : state.ready) {
        clear_front(lane);
    }
    drop_empty_lanes(state);
}

void enforce_limits(State& state) {
    while (state.settings.drop_head && ready_count(state) > 0 && is_over_limit(state)) {
        if (state.settings.at_least_once) {
            throw UnsupportedQueue("it combines drop-head with at-least-once dead lettering");
        }
        discard_by(Limit::length, state, take_ready(state));
    }
}

void append_delayed(State& state, const Entry& entry, std::int64_t time) {
    state.ready_bytes += entry.size;
    state.delayed[{time, entry.index}] = entry;
    if (!state.next_retry || time < state.next_retry->first) {
        state.next_retry = {time, entry.index};
    }
}

void retry(State& state, RetryKey key) {
    state.returned.push_back(take_delayed(state, key));
}

// A consumer that cannot take a message keeps its place until there is one for it.
std::optional<std::int64_t> deliver_one(State& state) {
    for (expire(state); !state.service_queue.empty(); expire(state)) {
        const auto found = state.consumers.find(state.service_queue.front().second);
        if (found != state.consumers.end() && next_lane(state) == nullptr) {
            break;
        }
        const auto key = std::move(state.service_queue.front().second);
        state.service_queue.pop_front();
        if (found == state.consumers.end() || found->second.credit == 0 || !found->second.is_up()) {
            continue;
        }
        const auto id = assign(state, found->second, take_ready(state));
        update_consumer(state, key);
        return id;
    }
    return std::nullopt;
}

void deliver_deferred(State& state, const ConsumerKey& key,
                      const std::vector<std::string>& tokens) {
    std::vector<RetryKey> claimed;
    std::set<std::string_view> seen;
    for (const auto& token : tokens) {
        if (const auto keys = state.deferred.find(token);
            keys != state.deferred.end() && seen.insert(token).second) {
            claimed.append_range(keys->second);
        }
    }
    const auto found = state.consumers.find(key);
    if (claimed.empty() || found == state.consumers.end() || !found->second.is_up() ||
        found->second.credit < std::ssize(claimed)) {
        return;
    }
    for (const auto& message : claimed) {
        const auto entry = take_delayed(state, message);
        state.ready_bytes -= entry.size;
        assign(state, found->second, entry);
    }
    update_consumer(state, key);
}

void deliver_all(State& state) {
    while (deliver_one(state)) {
    }
    auto& letters = state.dead_letters;
    while (!letters.waiting.empty() && std::ssize(letters.forwarded) < letters.prefetch) {
        letters.forwarded[letters.next_id++] = letters.waiting.front();
        letters.waiting.pop_front();
    }
    enforce_limits(state);
}

void add_credit(const State& state, Consumer& consumer, std::int64_t amount) {
    const auto& prefetch = consumer.subscription.prefetch;
    if (consumer.subscription.lasting && prefetch) {
        consumer.credit += amount;
        if (state.version >= 3 && *prefetch > 0) {
            consumer.credit = std::min(consumer.credit, *prefetch);
        }
    }
}

void enter_service_queue(State& state, const ConsumerKey& key) {
    const auto& consumer = state.consumers.at(key);
    auto& line = state.service_queue;
    if (consumer.credit > 0 && consumer.is_up() &&
        std::ranges::none_of(line, [&](const auto& place) { return place.second == key; })) {
        const auto priority = consumer.subscription.priority;
        line.emplace(
            std::ranges::find_if(line, [&](const auto& place) { return place.first < priority; }),
            priority, key);
    }
}

void update_consumer(State& state, const ConsumerKey& key) {
    const auto found = state.consumers.find(key);
    if (found == state.consumers.end()) {
        return;
    }
    auto& consumer = found->second;
    if (consumer.deliveries.empty() && !consumer.subscription.lasting && consumer.credit == 0) {
        state.consumers.erase(found);
    } else if (consumer.deliveries.empty() && consumer.status == Consumer::Status::quiescing &&
               consumer.hold == Consumer::Hold::none) {
        consumer.status = Consumer::Status::up;
        add_waiting(state, key, std::move(consumer));
        state.consumers.erase(found);
    } else {
        enter_service_queue(state, key);
    }
}

// In version 8 a disconnected consumer stays active until its grace period is over.
std::optional<ConsumerKey> active_consumer(const State& state) {
    for (const auto& [key, consumer] : state.consumers) {
        if (consumer.status != Consumer::Status::cancelled &&
            consumer.status != Consumer::Status::suspected &&
            (consumer.hold == Consumer::Hold::none ||
             (consumer.hold == Consumer::Hold::disconnected && state.version >= 8))) {
            return key;
        }
    }
    return std::nullopt;
}

void activate_next_consumer(State& state) {
    const auto best = next_waiting(state);
    if (!state.settings.single_active || best == state.waiting.end()) {
        return;
    }
    const auto active = active_consumer(state);
    if (active) {
        auto& current = state.consumers.at(*active);
        if (state.version < 4 ||
            best->second.subscription.priority <= current.subscription.priority) {
            return;
        }
        if (!current.deliveries.empty()) {
            current.status = Consumer::Status::quiescing;
            current.hold = Consumer::Hold::none;
            return;
        }
    }
    auto [key, consumer] = std::move(*best);
    state.waiting.erase(best);
    if (state.consumers.contains(key)) {
        throw UnsupportedQueue("a consumer is both waiting and cancelled");
    }
    if (active) {
        add_waiting(state, *active, std::move(state.consumers.extract(*active).mapped()));
    }
    state.consumers.emplace(key, std::move(consumer));
    enter_service_queue(state, key);
}

void add_waiting(State& state, const ConsumerKey& key, Consumer consumer) {
    if (std::erase_if(state.waiting, [&](const auto& one) { return one.first == key; }) > 0 &&
        state.version < 4) {
        throw UnsupportedQueue("a consumer waits twice");
    }
    state.waiting.emplace_back(key, std::move(consumer));
}

void return_messages(State& state, const ConsumerKey& key, const std::vector<std::int64_t>& ids,
                     const ReturnTerms& terms) {
    for (const auto id : ids) {
        const auto found = state.consumers.find(key);
        if (found == state.consumers.end() || !found->second.deliveries.contains(id)) {
            continue;
        }
        auto entry = found->second.deliveries.extract(id).mapped().entry;
        entry.returns = capped_count(entry.returns + 1);
        entry.failures = capped_count(entry.failures + (terms.failed || state.version < 4 ? 1 : 0));
        for (const auto& [name, value] : terms.annotations) {
            state.annotations[entry.index][name] = value;
        }
        const bool spent = exceeds_delivery_limit(state, entry);
        if (spent || state.version >= 3) {
            add_credit(state, found->second, 1);
        }
        if (spent) {
            discard_by(Limit::deliveries, state, entry);
        } else {
            make_ready_again(state, entry, terms);
        }
        if (spent || state.version >= 8) {
            update_consumer(state, key);
        }
    }
}

void return_all(State& state, const ConsumerKey& key, bool failed) {
    std::vector<std::int64_t> ids;
    for (const auto& [id, delivery] : state.consumers.at(key).deliveries) {
        ids.push_back(id);
    }
    return_messages(state, key, ids, {.failed = failed});
}

std::int64_t spare_returns(const State& state) {
    if (!state.settings.delivery_limit || state.settings.at_least_once) {
        return never;
    }
    std::uint16_t most = 0;
    const auto count = [&](const Entry& entry) {
        most = std::max({most, counted_returns(state, entry), entry.failures});
    };
    std::ranges::for_each(state.returned, count);
    for (const auto& [priority, lane] : state.ready) {
        std::ranges::for_each(lane, count);
    }
    for (const auto& [key, entry] : state.delayed) {
        count(entry);
    }
    for (const auto& [key, consumer] : state.consumers) {
        for (const auto& [id, delivery] : consumer.deliveries) {
            count(delivery.entry);
        }
    }
    return std::max<std::int64_t>(0, *state.settings.delivery_limit - most);
}

void require_ordered_map(const State& state, std::size_t keys) {
    if (!is_ordered_map(state, keys)) {
        throw UnsupportedQueue(unknown_order);
    }
}

void note_return_by_map(State& state, std::size_t keys, const std::vector<std::uint64_t>& indexes) {
    if (!state.allows_shuffle || is_ordered_map(state, keys)) {
        require_ordered_map(state, keys);
        return;
    }
    if (!has_shuffled_message(state)) {
        state.shuffled.clear();
    }
    state.shuffled.insert(indexes.begin(), indexes.end());
}

}  // namespace hot_backup::fifo
