#include "sidecar/rabbitmq/queue/fifo_commands.hpp"

#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"
#include "sidecar/rabbitmq/queue/fifo_failures.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <algorithm>
#include <cstring>

namespace hot_backup::fifo {
namespace {

using Ids = std::vector<std::int64_t>;

std::int64_t integer_of(TermView term) {
    return optional_integer(term).value_or(0);
}

Ids decode_ids(TermView list) {
    Ids ids;
    list.for_each([&](TermView id) { ids.push_back(id.integer()); });
    return ids;
}

// A client may name a consumer by its ID although the key is an index.
bool is_named(const ConsumerKey& name, const ConsumerKey& key, const Consumer& consumer) {
    const auto* id = std::get_if<ConsumerId>(&name);
    return name == key || (id != nullptr && *id == consumer.subscription.id);
}

std::optional<ConsumerKey> find_consumer(const State& state, const ConsumerKey& name) {
    if (state.consumers.contains(name)) {
        return name;
    }
    const auto found = std::ranges::find_if(
        state.consumers, [&](const auto& one) { return is_named(name, one.first, one.second); });
    return found == state.consumers.end() ? std::nullopt : std::optional(found->first);
}

auto find_waiting(State& state, const ConsumerKey& name) {
    return std::ranges::find_if(
        state.waiting, [&](const auto& one) { return is_named(name, one.first, one.second); });
}

std::optional<ConsumerKey> find_any_consumer(State& state, const ConsumerId& id) {
    if (auto key = find_consumer(state, id)) {
        return key;
    }
    const auto waiting = find_waiting(state, id);
    return waiting == state.waiting.end() ? std::nullopt : std::optional(waiting->first);
}

// ---- Publishing

int priority_of(const State& state, std::optional<std::int64_t> priority) {
    if (!priority || state.version < 4) {
        return normal_priority;
    }
    if (state.version >= 8) {
        return static_cast<int>(std::clamp<std::int64_t>(*priority, 0, highest_priority));
    }
    return *priority > normal_priority ? high_priority : normal_priority;
}

// A message out of its publisher's sequence is a duplicate, or will be sent again.
void enqueue(State& state, const Publication& publication, TermView message,
             std::optional<std::int64_t> size) {
    const bool tracked = publication.publisher.has_value();
    if (tracked) {
        auto& next = state.publishers.try_emplace(*publication.publisher, 1).first->second;
        if (publication.sequence != next) {
            return;
        }
        ++next;
    }
    const auto facts = facts_of(message);
    const auto ttl =
        std::min(facts.ttl.value_or(never), state.settings.message_ttl.value_or(never));
    state.exact_sizes = state.exact_sizes && size.has_value();
    const Entry entry{state.index,
                      ttl == never ? never : state.now + std::max<std::int64_t>(ttl, 1),
                      static_cast<std::uint32_t>(size.value_or(0)), 0,
                      capped_count(state.version >= 4 ? facts.delivery_count : 0)};
    if (state.version >= 9 && tracked && facts.delivery_time > state.now) {
        append_delayed(state, entry, *facts.delivery_time);
    } else {
        append_ready(state, entry, priority_of(state, facts.priority));
    }
    deliver_all(state);
}

// `{e, Sequence, Message, {PropertiesSize, BodySize}}`.
void enqueue_sized(State& state, const Publication& publication, TermView command) {
    if (!publication.publisher && state.version < 8) {
        throw UnsupportedQueue("its log has a message without a publisher");
    }
    const auto message = command[2];
    const auto size = command.after(message);
    enqueue(state, publication, message,
            integer_of(size[1]) + (state.version >= 8 ? integer_of(size[0]) : 0));
}

// ---- Acknowledging

void forgive_timeouts(Consumer& consumer, const Ids& ids) {
    if (consumer.hold == Consumer::Hold::timed_out) {
        for (const auto id : ids) {
            consumer.timed_out.erase(id);
        }
        consumer.hold = consumer.timed_out.empty() ? Consumer::Hold::none : consumer.hold;
    }
}

// Returns the key of the consumer that answers these deliveries, unless it is gone or waiting.
std::optional<ConsumerKey> answering_consumer(State& state, const ConsumerKey& name,
                                              const Ids& ids) {
    auto key = find_consumer(state, name);
    if (key) {
        auto& consumer = state.consumers.at(*key);
        if (state.version >= 4 && consumer.subscription.lasting &&
            std::ranges::any_of(ids, [&](auto id) { return id >= consumer.next_id; })) {
            throw UnsupportedQueue("its log acknowledges a delivery that the replay did not make");
        }
        forgive_timeouts(consumer, ids);
    } else if (const auto waiting = find_waiting(state, name);
               waiting != state.waiting.end() &&
               waiting->second.hold == Consumer::Hold::timed_out) {
        forgive_timeouts(waiting->second, ids);
        if (waiting->second.hold == Consumer::Hold::none) {
            activate_next_consumer(state);
            deliver_all(state);
        }
    }
    return key;
}

// `rejection`: none for an acknowledgement.
void settle(State& state, const ConsumerKey& name, const Ids& ids,
            const std::optional<Annotations>& rejection) {
    const auto key = answering_consumer(state, name, ids);
    if (!key) {
        return;
    }
    auto& consumer = state.consumers.at(*key);
    std::int64_t settled = 0;
    for (const auto id : ids) {
        if (const auto delivery = consumer.deliveries.extract(id)) {
            ++settled;
            if (rejection) {
                const auto& entry = delivery.mapped().entry;
                for (const auto& [annotation, value] : *rejection) {
                    state.annotations[entry.index][annotation] = value;
                }
                dead_letter(state, entry);
            }
        }
    }
    if (settled > 0 || ids.size() != 1 || state.version >= 8) {
        add_credit(state, consumer, settled);
        update_consumer(state, *key);
    }
    if (state.version >= 4) {
        activate_next_consumer(state);
    }
    deliver_all(state);
}

void discard(State& state, const ConsumerKey& name, const Ids& ids) {
    // Version 4 finds a consumer by its key only.
    if (state.version != 4 || state.consumers.contains(name)) {
        settle(state, name, ids, Annotations{});
    }
}

void give_back(State& state, const ConsumerKey& name, Ids ids, const ReturnTerms& terms) {
    const auto key = answering_consumer(state, name, ids);
    if (!key) {
        return;
    }
    if (state.version < 4) {
        std::set<std::int64_t> held(ids.begin(), ids.end());
        std::erase_if(held,
                      [&](auto id) { return !state.consumers.at(*key).deliveries.contains(id); });
        std::vector<std::uint64_t> returned;
        for (const auto id : held) {
            returned.push_back(state.consumers.at(*key).deliveries.at(id).entry.index);
        }
        note_return_by_map(state, held.size(), returned);
        ids.assign(held.begin(), held.end());
    }
    return_messages(state, *key, ids, terms);
    if (const auto left = state.consumers.find(*key);
        left != state.consumers.end() && state.version < 8) {
        if (state.version == 2) {
            add_credit(state, left->second, std::ssize(ids));
        }
        update_consumer(state, *key);
    }
    if (state.version >= 7) {
        activate_next_consumer(state);
    }
    deliver_all(state);
}

// `{modify, Key, Ids, DeliveryFailed, UndeliverableHere, Annotations}`.
void modify(State& state, TermView command) {
    ReturnTerms terms{command[3].is_atom("true"), decode_annotations(command[5])};
    command[5].for_each_pair([&](TermView key, TermView value) {
        const auto name = key.type() == TermView::Type::binary ? key.binary() : "";
        if (name == "x-opt-delivery-time" && value.type() == TermView::Type::integer) {
            terms.delivery_time = value.integer();
        } else if (name == "x-opt-deferral-token" && value.type() == TermView::Type::binary) {
            terms.deferral_token = value.bytes();
        }
    });
    if (command[4].is_atom("true")) {
        settle(state, decode_consumer_key(command[1]), decode_ids(command[2]), terms.annotations);
    } else {
        give_back(state, decode_consumer_key(command[1]), decode_ids(command[2]), terms);
    }
}

// `{requeue, Key, Id, OldIndex, Header, Message}`: without a delivery limit, a returned message is
// logged again and goes to the back.
void requeue(State& state, TermView command) {
    const auto key = decode_consumer_key(command[1]);
    const auto found = state.consumers.find(key);
    if (found == state.consumers.end()) {
        return;
    }
    const auto delivery = found->second.deliveries.extract(command[2].integer());
    if (!delivery) {
        return;
    }
    if (delivery.mapped().entry.index != static_cast<std::uint64_t>(command[3].integer())) {
        throw UnsupportedQueue("the replay delivered a different message than the broker did");
    }
    auto entry = decode_entry(state.index, command[4], state);
    entry.returns = capped_count(entry.returns + 1);
    entry.failures = state.version < 4 ? entry.returns : entry.failures;
    append_ready(state, entry, normal_priority);
    add_credit(state, found->second, 1);
    update_consumer(state, key);
    if (state.version >= 7) {
        activate_next_consumer(state);
    }
    deliver_all(state);
}

// ---- Subscribing

// `{credit, Key, Credit, DeliveryCount, Drain}`.
void grant_credit(State& state, TermView command) {
    const auto key = decode_consumer_key(command[1]);
    const auto active = state.consumers.find(key);
    const auto waiting =
        std::ranges::find_if(state.waiting, [&](const auto& one) { return one.first == key; });
    const bool is_active = active != state.consumers.end();
    if (!is_active && waiting == state.waiting.end()) {
        return;
    }
    auto& consumer = is_active ? active->second : waiting->second;
    const bool wraps = consumer.subscription.serial_numbers;
    const auto room = integer_of(command[3]) + integer_of(command[2]) - consumer.delivery_count;
    consumer.credit = std::max<std::int64_t>(0, wraps ? static_cast<std::int32_t>(room) : room);
    const auto drain = [&](Consumer& drained) {
        if (command[4].is_atom("true")) {
            drained.delivery_count += std::exchange(drained.credit, 0);
        }
    };
    if (is_active) {
        enter_service_queue(state, key);
        deliver_all(state);
        if (const auto served = state.consumers.find(key); served != state.consumers.end()) {
            drain(served->second);
        }
    } else if (wraps) {
        drain(consumer);
    } else if (state.version < 4) {
        std::rotate(state.waiting.begin(), waiting, waiting + 1);
    }
}

// basic.get is a consumer for one message.
void dequeue(State& state, const ConsumerId& id, bool settled, TermView meta) {
    if (state.settings.single_active || ready_count(state) == 0 || find_consumer(state, id)) {
        return;
    }
    const auto timeout = optional_integer(meta.find("timeout")).value_or(default_consumer_timeout);
    state.consumers[id] = {.subscription = {.id = id, .prefetch = 1, .timeout = timeout},
                           .credit = 1};
    update_consumer(state, id);
    if (const auto delivered = deliver_one(state); !delivered) {
        state.consumers.erase(id);
    } else if (settled) {
        const auto& held = state.consumers.at(id).deliveries;
        if (held.contains(*delivered)) {
            state.fetched = held.at(*delivered).entry;
        }
        settle(state, id, {*delivered}, std::nullopt);
    }
    enforce_limits(state);
}

std::int64_t consumer_priority(const State& state, TermView meta) {
    auto priority = state.version >= 4 ? optional_integer(meta.find("priority")) : std::nullopt;
    if (const auto arguments = meta.find("args")) {
        arguments->for_each([&](TermView row) {
            if (!priority && row[0].binary() == "x-priority") {
                priority = integer_of(row[2]);
            }
        });
    }
    return priority.value_or(0);
}

// `spec` is `{Lifetime, {Mode, Number}}`, or before version 4 `{Lifetime, Number, Mode}`.
Consumer new_consumer(const State& state, const ConsumerId& id, TermView spec, TermView meta) {
    const bool is_new_form = spec.arity() == 2;
    const bool prefetches = (is_new_form ? spec[1][0] : spec[2]).is_atom("simple_prefetch");
    const auto number = integer_of(is_new_form ? spec[1][1] : spec[1]);
    Consumer consumer{{id, consumer_priority(state, meta), spec[0].is_atom("auto")}};
    auto& subscription = consumer.subscription;
    subscription.serial_numbers = is_new_form && !prefetches;
    subscription.timeout =
        optional_integer(meta.find("timeout")).value_or(default_consumer_timeout);
    if (prefetches) {
        subscription.prefetch =
            state.version == 2 ? optional_integer(meta.find("prefetch")).value_or(0) : number;
    }
    consumer.credit = prefetches || state.version < 4 ? number : 0;
    consumer.delivery_count = subscription.serial_numbers ? number : 0;
    return consumer;
}

void subscribe(State& state, const ConsumerId& id, TermView spec, TermView meta) {
    auto consumer = new_consumer(state, id, spec, meta);
    const auto key = find_any_consumer(state, id).value_or(
        spec.arity() == 2 ? ConsumerKey(state.index) : ConsumerKey(id));
    const auto known = state.consumers.find(key);
    const auto active = active_consumer(state);
    if (known != state.consumers.end() &&
        (!state.settings.single_active || !active || (active == key && known->second.is_up()))) {
        auto& old = known->second;
        consumer.subscription.timeout = old.subscription.timeout;
        old.subscription = consumer.subscription;
        old.status = Consumer::Status::up;
        old.hold = Consumer::Hold::none;
        old.credit = std::max<std::int64_t>(0, consumer.credit - std::ssize(old.deliveries));
        update_consumer(state, key);
    } else if (state.settings.single_active) {
        add_waiting(state, key, std::move(consumer));
    } else {
        state.consumers[key] = std::move(consumer);
        update_consumer(state, key);
    }
    activate_next_consumer(state);
    deliver_all(state);
}

// `{checkout, Id, Spec, Meta}`.
void checkout(State& state, TermView command) {
    const auto id = decode_consumer_id(command[1]);
    const auto spec = command[2];
    if (spec.is_record("dequeue")) {
        dequeue(state, id, spec[1].is_atom("settled"), command[3]);
        return;
    }
    if (!spec.is_atom("cancel") && !spec.is_atom("remove")) {
        subscribe(state, id, spec, command[3]);
        return;
    }
    const auto key = find_any_consumer(state, id);
    if (key) {
        remove_consumer(state, *key, spec.is_atom("cancel") ? Removal::cancel : Removal::remove);
    }
    if (key && state.version >= 4) {
        activate_next_consumer(state);
    }
    if (key || state.version < 4) {
        deliver_all(state);
    }
}

// ---- The queue as a whole

void purge(State& state) {
    state.ready.clear();
    state.returned.clear();
    state.delayed.clear();
    state.deferred.clear();
    state.deferral_tokens.clear();
    state.next_retry.reset();
    state.turn = state.ready_bytes = 0;
    if (state.version >= 8) {
        state.dead_letters.waiting.clear();
        state.dead_letters.forwarded.clear();
    }
}

void configure(State& state, TermView config) {
    const auto settings = decode_settings(config, state.version);
    if (!config.find("dead_letter_handler") &&
        (state.settings.at_least_once || state.version < 4)) {
        throw UnsupportedQueue("its log has a configuration without a dead letter handler");
    }
    if (settings.at_least_once != state.settings.at_least_once) {
        state.dead_letters = {};
    }
    state.settings = settings;
}

// `{settle, Ids}`, or `{checkout, Pid, Prefetch}` of a new worker.
void forward_dead_letters(State& state, TermView command) {
    auto& letters = state.dead_letters;
    if (!state.settings.at_least_once) {
        return;
    }
    if (command.is_record("settle")) {
        command[1].for_each([&](TermView id) { letters.forwarded.erase(id.integer()); });
        return;
    }
    for (auto letter = letters.forwarded.rbegin(); letter != letters.forwarded.rend(); ++letter) {
        letters.waiting.push_front(letter->second);
    }
    letters.forwarded.clear();
    letters.prefetch = integer_of(command[2]);
    letters.next_id = 0;
}

void retry_early(State& state, TermView operation) {
    if (!operation.is_record("retry")) {
        throw UnsupportedQueue("its log has an unknown command for delayed messages");
    }
    for (auto left = operation[1].is_atom("all") ? never : operation[1].integer();
         left > 0 && !state.delayed.empty(); --left) {
        retry(state, state.delayed.begin()->first);
    }
}

// `{assign_deferred, Key, Tokens}`. RabbitMQ's development branches have two rules for it under
// version 9: an immediate delivery, and a claim that later credit fulfils.
void claim_deferred(State& state, TermView operation) {
    if (state.version >= 9) {
        throw UnsupportedQueue("a consumer has claimed messages with a deferral token");
    }
    std::vector<std::string> tokens;
    operation[2].for_each([&](TermView token) { tokens.emplace_back(token.bytes()); });
    deliver_deferred(state, decode_consumer_key(operation[1]), tokens);
}

void fire_timer(State& state, TermView timer) {
    if (state.version >= 8 && timer.is_record("consumer_disconnected_timeout")) {
        grace_period_over(state, decode_consumer_key(timer[1]));
        return;
    }
    if (state.version >= 8 && timer.is_atom("evaluate_consumer_timeout")) {
        time_out_deliveries(state);
    } else if (!timer.is_atom("expire_msgs") &&
               !(timer.is_record("expire_msgs") && timer[1].is_atom("shallow"))) {
        throw UnsupportedQueue("its log has an unknown timer");
    } else if (state.version >= 8) {
        while (state.next_retry && state.next_retry->first <= state.now) {
            retry(state, *state.next_retry);
        }
        expire_all_fronts(state);
    }
    deliver_all(state);
}

void client_down(State& state, const Pid& pid, TermView reason) {
    if (reason.is_atom("noconnection")) {
        connection_lost(state, pid);
        return;
    }
    process_down(state, pid);
    if (state.version >= 4) {
        activate_next_consumer(state);
    }
}

// The commands that always end in deliver_all().
void apply_change(State& state, std::string_view name, TermView command) {
    if (name == "down") {
        client_down(state, decode_pid(command[1]), command[2]);
    } else if (name == "nodeup") {
        node_up(state, std::string(command[1].atom()));
    } else if (name == "update_config") {
        configure(state, command[1]);
    } else if (name == "dlx") {
        forward_dead_letters(state, command[1]);
    } else if (name == "delayed_cmd" && state.version >= 8) {
        retry_early(state, command[1]);
    } else {
        throw UnsupportedQueue("its log has the unknown command " + std::string(name));
    }
    deliver_all(state);
}

void apply_command(State& state, TermView command, TermView reply) {
    const auto name = command[0].atom();
    if (const auto publication = publication_in(command, reply); publication && name == "e") {
        enqueue_sized(state, *publication, command);
    } else if (publication) {
        enqueue(state, *publication, command[3], counted_size(command[3], state.version));
    } else if (name == "settle") {
        settle(state, decode_consumer_key(command[1]), decode_ids(command[2]), std::nullopt);
    } else if (name == "discard") {
        discard(state, decode_consumer_key(command[1]), decode_ids(command[2]));
    } else if (name == "return") {
        give_back(state, decode_consumer_key(command[1]), decode_ids(command[2]), {});
    } else if (name == "modify") {
        modify(state, command);
    } else if (name == "requeue") {
        requeue(state, command);
    } else if (name == "credit") {
        grant_credit(state, command);
    } else if (name == "checkout") {
        checkout(state, command);
    } else if (name == "register_enqueuer") {
        state.publishers.try_emplace(decode_pid(command[1]), 1);
    } else if (name == "purge") {
        purge(state);
    } else if (name == "purge_nodes") {
        command[1].for_each([&](TermView node) { node_purged(state, std::string(node.atom())); });
    } else if (name == "delayed_cmd" && command[1].is_record("assign_deferred")) {
        claim_deferred(state, command[1]);
    } else if (name == "timeout") {
        fire_timer(state, command[1]);
    } else if (name != "nodedown" && name != "garbage_collection") {
        apply_change(state, name, command);
    }
}

bool has_connected_consumer(const State& state) {
    return std::ranges::any_of(state.consumers, [](const auto& one) {
        return one.second.hold != Consumer::Hold::disconnected;
    });
}

void require_version(std::int64_t version) {
    if (version > newest_version) {
        throw UnsupportedQueue("it has machine version " + std::to_string(version));
    }
}

// A new queue passes versions 0 and 1, empty, in its first entry.
void upgrade(State& state, std::int64_t version) {
    require_version(version);
    if (state.version < 4 && version >= 4) {
        for (auto& [priority, lane] : state.ready) {
            for (auto& entry : lane) {
                entry.returns = 0;
            }
        }
        state.turn = 0;
    }
    if (state.version < 8 && version >= 8) {
        const auto reset_timeouts = [&](Consumer& consumer) {
            consumer.subscription.timeout = default_consumer_timeout;
            for (auto& [id, delivery] : consumer.deliveries) {
                delivery.deadline = state.now + default_consumer_timeout;
            }
        };
        for (auto& [key, consumer] : state.consumers) {
            reset_timeouts(consumer);
        }
        for (auto& [key, consumer] : state.waiting) {
            reset_timeouts(consumer);
        }
    }
    state.version = version;
}

}  // namespace

State initial_state(TermView config) {
    State state;
    state.version = optional_integer(config.find("initial_machine_version")).value_or(0);
    // Whichever version made the queue wrote only settings that it knew.
    const auto machine = (*config.find("machine"))[2];
    state.settings = decode_settings(machine, newest_version);
    state.last_used = optional_integer(machine.find("created")).value_or(0);
    require_version(state.version);
    return state;
}

// An entry is `{'$usr', #{ts := Time}, Command, ReplyMode}`, `{noop, #{ts := Time}, Version}`, a
// change of the members, or a request to delete the queue, whose messages stay readable.
void apply_entry(State& state, std::uint64_t index, TermView entry) {
    const auto kind = entry[0].atom();
    state.index = index;
    state.discarded.clear();
    if (kind == "$ra_cluster_change" || kind == "$ra_cluster") {
        return;
    }
    state.now = time_of_command(entry);
    if (kind == "noop") {
        upgrade(state, std::max(state.version, entry[2].integer()));
    } else if (kind != "$usr") {
        throw UnsupportedQueue("its log has the unknown entry " + std::string(kind));
    } else if (state.version < oldest_version) {
        throw UnsupportedQueue("it has machine version " + std::to_string(state.version));
    } else {
        const auto command = entry[2];
        if (has_connected_consumer(state) || command.is_record("checkout")) {
            state.last_used = state.now;
        }
        apply_command(state, command, entry.after(command));
    }
}

std::optional<std::int64_t> time_of(TermView entry) {
    if (!entry.is_record("$ra_cluster_change")) {
        return time_of_command(entry);
    }
    return entry[1].is_atom("undefined") ? std::nullopt : optional_integer(entry[1].find("ts"));
}

std::int64_t time_of_command(TermView entry) {
    return optional_integer(entry[1].find("ts")).value_or(0);
}

bool is_deletion(TermView entry) {
    return entry.is_record("$ra_cluster") && entry[2].is_atom("delete");
}

bool is_expiry(const State& state, TermView entry) {
    const auto& expires = state.settings.expires;
    return is_deletion(entry) && expires && !has_connected_consumer(state) &&
           time_of_command(entry) > state.last_used + *expires;
}

bool is_purge(TermView entry) {
    return entry.is_record("$usr") && entry[2].is_record("purge");
}

Effect effect_of(TermView entry) {
    if (!entry.is_record("$usr")) {
        return Effect::other;
    }
    const auto command = entry[2];
    if (is_publication(command)) {
        // The search spares most messages the decoding.
        constexpr std::string_view name = "delivery_count";
        const auto bytes = command.bytes();
        const bool has_failed =
            ::memmem(bytes.data(), bytes.size(), name.data(), name.size()) != nullptr &&
            facts_of(message_in(entry)).delivery_count > 0;
        return has_failed ? Effect::adds_failed_message : Effect::other;
    }
    if (command.is_record("update_config")) {
        return Effect::configures;
    }
    if (command.is_record("timeout")) {
        const auto timer = command[1];
        const bool expires = timer.is_atom("expire_msgs") || timer.is_record("expire_msgs");
        return expires ? Effect::expires : Effect::may_return;
    }
    const bool ends_consumer = command.is_record("down") || command.is_record("purge_nodes") ||
                               (command.is_record("checkout") && command[2].is_atom("remove"));
    const bool returns =
        command.is_record("return") || command.is_record("modify") || command.is_record("requeue");
    return ends_consumer || returns ? Effect::may_return : Effect::other;
}

void require_known_version(TermView entry) {
    if (entry.is_record("noop")) {
        require_version(entry[2].integer());
    }
}

bool is_publication(TermView command) {
    return command.is_record("e") || command.is_record("enqueue");
}

// `{enqueue, Publisher, Sequence, Message}`, or `{e, Sequence, ...}` from whoever gets the reply.
std::optional<Publication> publication_in(TermView command, TermView reply) {
    if (command.is_record("e")) {
        return reply.is_record("notify") ? Publication{decode_pid(reply[2]), command[1].integer()}
                                         : Publication();
    }
    if (command.is_record("enqueue")) {
        return command[1].is_atom("undefined")
                   ? Publication()
                   : Publication{decode_pid(command[1]), command[2].integer()};
    }
    return std::nullopt;
}

TermView message_in(TermView entry) {
    const auto command = entry[2];
    return command[command.is_record("e") ? 2 : command.is_record("enqueue") ? 3 : 5];
}

Shuffle shuffle_among(const State& state, const std::vector<std::uint64_t>& indexes) {
    const auto selected = std::ranges::count_if(
        indexes, [&](std::uint64_t index) { return state.shuffled.contains(index); });
    if (selected == 0) {
        return Shuffle::none;
    }
    return selected == std::ssize(state.shuffled) ? Shuffle::order : Shuffle::members;
}

Backlog backlog_of(const State& state) {
    Backlog backlog;
    auto& indexes = backlog.indexes;
    const auto add = [&](const Entry& entry) {
        if (entry.expiry != never) {
            backlog.expiries.add(indexes.size(), static_cast<std::uint64_t>(entry.expiry));
        }
        indexes.push_back(entry.index);
    };
    std::vector<Entry> delivered;
    for (const auto& [key, consumer] : state.consumers) {
        for (const auto& [id, delivery] : consumer.deliveries) {
            delivered.push_back(delivery.entry);
        }
    }
    std::ranges::sort(delivered, {}, &Entry::index);
    std::ranges::for_each(delivered, add);
    backlog.ready_begin = indexes.size();
    indexes.reserve(indexes.size() + static_cast<std::size_t>(ready_count(state)));
    if (state.ready.size() > 1) {
        // Priorities may take turns.
        for (auto rest = state; ready_count(rest) > 0;) {
            add(take_ready(rest));
        }
    } else {
        std::ranges::for_each(state.returned, add);
        for (const auto& [priority, lane] : state.ready) {
            std::ranges::for_each(lane, add);
        }
    }
    backlog.delayed_begin = indexes.size();
    for (const auto& [key, entry] : state.delayed) {
        add(entry);
    }
    backlog.dead_letters_begin = indexes.size();
    for (const auto& [id, entry] : state.dead_letters.forwarded) {
        add(entry);
    }
    std::ranges::for_each(state.dead_letters.waiting, add);
    return backlog;
}

}  // namespace hot_backup::fifo
