#include "sidecar/rabbitmq/queue/fifo_terms.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/counted_size.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup::fifo {
namespace {

using Type = TermView::Type;

// Keeps sums of two values from overflowing.
std::int64_t bounded(TermView term) {
    constexpr std::int64_t bound = std::int64_t{1} << 60;
    return std::clamp(term.integer(), -bound, bound);
}

bool is_set_to(std::optional<TermView> term, std::string_view atom) {
    return term && term->is_atom(atom);
}

DelayedRetry decode_retry(std::optional<TermView> retry) {
    if (!retry || retry->type() != Type::tuple) {
        return {};
    }
    const auto kind = (*retry)[0].atom();
    if (kind != "all" && kind != "failed" && kind != "returned") {
        throw UnsupportedQueue("it has an unknown kind of delayed retry");
    }
    return {kind != "returned", kind != "failed", bounded((*retry)[1]), bounded((*retry)[2])};
}

// `[Head | Tail]`.
std::pair<TermView, TermView> split_pair(TermView pair) {
    std::vector<TermView> heads;
    const auto tail = pair.for_each([&](TermView head) { heads.push_back(head); });
    if (heads.size() != 1 || !tail) {
        throw UnsupportedQueue("its state has a pair in an unknown format");
    }
    return {heads.front(), *tail};
}

// Lists nest to the right, so `[Reason | [Index | [Size | Expiry]]]` is one flat list. `skipped`
// elements come before the message.
Entry decode_message(TermView message, std::size_t skipped, State& state) {
    std::vector<TermView> parts;
    const auto last = message.type() != Type::list
                          ? std::optional(message)
                          : message.for_each([&](TermView part) { parts.push_back(part); });
    if (!last || parts.size() < skipped || parts.size() > skipped + 2) {
        throw UnsupportedQueue("its state has a message in an unknown format");
    }
    if (parts.size() == skipped) {
        constexpr unsigned index_bits = 44;
        const auto packed = static_cast<std::uint64_t>(last->integer());
        return {packed & ((std::uint64_t{1} << index_bits) - 1), never,
                static_cast<std::uint32_t>(packed >> index_bits)};
    }
    const auto index = static_cast<std::uint64_t>(parts[skipped].integer());
    if (parts.size() == skipped + 1) {
        return decode_entry(index, *last, state);
    }
    return {index, last->integer(), static_cast<std::uint32_t>(parts.back().integer())};
}

Entry decode_dead_letter(TermView letter, State& state) {
    return decode_message(letter, 1, state);
}

// Erlang's queues are two lists, the back one reversed. Some have their length in front.
template <class Decode>
Entries decode_queue(TermView queue, const Decode& decode) {
    if (const auto inner = queue[queue.arity() - 1]; inner.type() == Type::tuple) {
        queue = inner;
    }
    Entries entries;
    const auto add = [&](TermView element) { entries.push_back(decode(element)); };
    queue[queue.arity() - 1].for_each(add);
    const auto front = static_cast<std::ptrdiff_t>(entries.size());
    queue[queue.arity() - 2].for_each(add);
    std::reverse(entries.begin() + front, entries.end());
    return entries;
}

// `{at_most_once, {Module, Function, [Exchange, Key, Queue]}}`. The queue's contents do not depend
// on it, so another shape only leaves the exchange unknown.
void decode_dead_letter_route(std::optional<TermView> handler, Settings& settings) try {
    if (!handler || !handler->is_record("at_most_once")) {
        return;
    }
    (*handler)[1][2].for_each([&](TermView argument) {
        if (argument.is_record("resource") && argument[2].is_atom("exchange")) {
            settings.dead_letter_exchange = argument[3].binary();
        } else if (argument.type() == Type::binary) {
            settings.dead_letter_key = argument.binary();
        }
    });
} catch (const Error&) {
    settings.dead_letter_exchange.reset();
}

Settings decode_saved_settings(TermView saved, std::int64_t version) {
    Settings settings{optional_integer(saved[7]),
                      optional_integer(saved[8]),
                      optional_integer(saved[10]),
                      optional_integer(saved[12]),
                      !saved[6].is_atom("reject_publish"),
                      saved[9].is_atom("single_active"),
                      saved[4].is_atom("at_least_once"),
                      version >= 8 ? decode_retry(saved[14]) : DelayedRetry{}};
    settings.expires = optional_integer(saved[11]);
    decode_dead_letter_route(saved[4], settings);
    return settings;
}

void decode_ready(TermView ready, TermView returned, State& state) {
    const auto decode = [&](TermView queue) {
        auto entries = decode_queue(
            queue, [&](TermView message) { return decode_message(message, 0, state); });
        for (const auto& entry : entries) {
            state.ready_bytes += entry.size;
        }
        return entries;
    };
    if (state.version < 4) {
        state.ready[normal_priority] = decode(ready);
    } else if (state.version < 8) {
        state.ready[high_priority] = decode(ready[1]);
        state.ready[normal_priority] = decode(ready[2]);
        state.turn = bounded(ready[4]);
    } else {
        ready[1].for_each_pair([&](TermView rank, TermView queue) {
            state.ready[static_cast<int>(highest_priority - bounded(rank))] = decode(queue);
        });
    }
    std::erase_if(state.ready, [](const auto& lane) { return lane.second.empty(); });
    state.returned = decode(returned);
}

// A node of gb_trees is `{Key, Value, Smaller, Larger}`.
void decode_delayed(TermView delayed, State& state) {
    for (std::vector<TermView> nodes{delayed[1][1]}; !nodes.empty();) {
        const auto node = nodes.back();
        nodes.pop_back();
        if (!node.is_atom("nil")) {
            const auto entry = decode_message(node[1], 0, state);
            state.delayed[{split_pair(node[0]).first.integer(), entry.index}] = entry;
            state.ready_bytes += entry.size;
            nodes.insert(nodes.end(), {node[2], node[3]});
        }
    }
    if (const auto next = delayed[2]; next.type() == Type::tuple) {
        state.next_retry = {next[0].integer(), static_cast<std::uint64_t>(next[1].integer())};
    }
    // A claim of a token is declined in later versions.
    if (state.version == 8) {
        delayed[3].for_each_pair([&](TermView token, TermView saved) {
            const auto [time, index] = split_pair(saved);
            const RetryKey key{time.integer(), static_cast<std::uint64_t>(index.integer())};
            state.deferred[std::string(token.bytes())] = {key};
            state.deferral_tokens[key] = token.bytes();
        });
    }
}

void decode_status(TermView status, std::int64_t version, Consumer& consumer) {
    if (status.type() == Type::tuple) {
        consumer.hold =
            status[0].is_atom("timeout") ? Consumer::Hold::timed_out : Consumer::Hold::disconnected;
        status = status[1];
    }
    if (status.is_atom("suspected_down") && version >= 8) {
        consumer.status = Consumer::Status::suspected;
    } else if (status.is_atom("suspected_down")) {
        consumer.hold = Consumer::Hold::disconnected;
    } else if (status.is_atom("cancelled")) {
        consumer.status = Consumer::Status::cancelled;
    } else if (status.is_atom("quiescing")) {
        consumer.status = Consumer::Status::quiescing;
    } else if (!status.is_atom("up")) {
        throw UnsupportedQueue("a consumer has an unknown status");
    }
}

Consumer decode_consumer(TermView saved, State& state) {
    const auto config = saved[1];
    const auto mode = config[4];
    Consumer consumer;
    auto& subscription = consumer.subscription;
    subscription.id = {std::string(config[3].binary()), decode_pid(config[2])};
    subscription.priority = bounded(config[6]);
    subscription.lasting = config[5].is_atom("auto");
    subscription.serial_numbers = mode.is_record("credited");
    if (mode.is_atom("simple_prefetch")) {
        subscription.prefetch = optional_integer(config[1].find("prefetch")).value_or(0);
    } else if (mode.is_record("simple_prefetch")) {
        subscription.prefetch = bounded(mode[1]);
    }
    decode_status(saved[2], state.version, consumer);
    consumer.next_id = bounded(saved[3]);
    consumer.credit = bounded(saved[5]);
    consumer.delivery_count = bounded(saved[6]);
    const bool has_deadlines = state.version >= 8;
    saved[4].for_each_pair([&](TermView id, TermView held) {
        consumer.deliveries[id.integer()] = {
            decode_message(has_deadlines ? held[1] : held, 0, state),
            has_deadlines ? held[0].integer() : never};
    });
    if (has_deadlines) {
        subscription.timeout = bounded(config[7]);
        saved[8].for_each([&](TermView id) { consumer.timed_out.insert(id.integer()); });
    }
    // One form of version 9 appends the tokens that the consumer has claimed.
    if (state.version >= 9 && saved.arity() > 9) {
        saved[9].for_each_pair([](TermView, TermView) {
            throw UnsupportedQueue("a consumer has claimed messages with a deferral token");
        });
    }
    return consumer;
}

// `{queue, Back, Front, Length}`, or `{pqueue, [{-Priority, Queue}]}`.
void decode_service_queue(TermView saved, State& state) {
    auto& line = state.service_queue;
    const auto add = [&](std::int64_t priority, TermView queue) {
        const auto append = [&](TermView key) {
            line.emplace_back(priority, decode_consumer_key(key));
        };
        queue[2].for_each(append);
        const auto front = static_cast<std::ptrdiff_t>(line.size());
        queue[1].for_each(append);
        std::reverse(line.begin() + front, line.end());
    };
    if (saved.is_record("pqueue")) {
        saved[1].for_each([&](TermView part) { add(-bounded(part[0]), part[1]); });
    } else {
        add(0, saved);
    }
}

void decode_dead_letters(TermView saved, State& state) {
    auto& letters = state.dead_letters;
    letters.waiting =
        decode_queue(saved[2], [&](TermView letter) { return decode_dead_letter(letter, state); });
    if (const auto worker = saved[1]; worker.type() == Type::tuple) {
        letters.prefetch = bounded(worker[2]);
        letters.next_id = bounded(worker[4]);
        worker[3].for_each_pair([&](TermView id, TermView letter) {
            letters.forwarded[id.integer()] = decode_dead_letter(letter, state);
        });
    }
}

}  // namespace

// The encodings of a node's name differ between Erlang releases, so bytes cannot be compared.
Pid decode_pid(TermView pid) {
    if (pid.type() != Type::pid) {
        throw UnsupportedQueue("a client is not identified by a process");
    }
    const auto bytes = pid.bytes();
    const auto node = bytes.substr(1, erlang::check_term(bytes, 1).length);
    const auto numbers = bytes.substr(1 + node.size());
    return {from_big_endian(numbers.substr(4, 4)), from_big_endian(numbers.substr(0, 4)),
            erlang::decode_item(node).as<erlang::Atom>()->name, from_big_endian(numbers.substr(8))};
}

ConsumerId decode_consumer_id(TermView id) {
    return {std::string(id[0].binary()), decode_pid(id[1])};
}

ConsumerKey decode_consumer_key(TermView key) {
    if (key.type() == Type::integer) {
        return static_cast<std::uint64_t>(key.integer());
    }
    return decode_consumer_id(key);
}

Settings decode_settings(TermView config, std::int64_t version) {
    Settings settings{optional_integer(config.find("max_length")),
                      optional_integer(config.find("max_bytes")),
                      optional_integer(config.find("delivery_limit")),
                      optional_integer(config.find("msg_ttl")),
                      !is_set_to(config.find("overflow_strategy"), "reject_publish"),
                      is_set_to(config.find("single_active_consumer_on"), "true"),
                      is_set_to(config.find("dead_letter_handler"), "at_least_once"),
                      version >= 8 ? decode_retry(config.find("delayed_retry")) : DelayedRetry{}};
    settings.expires = optional_integer(config.find("expires"));
    decode_dead_letter_route(config.find("dead_letter_handler"), settings);
    if (version >= 4 && settings.delivery_limit < 0) {
        settings.delivery_limit.reset();
    }
    return settings;
}

Annotations decode_annotations(TermView map) {
    Annotations annotations;
    map.for_each_pair([&](TermView key, TermView value) {
        annotations[std::string(key.bytes())] = value.bytes();
    });
    return annotations;
}

std::optional<std::int64_t> optional_integer(std::optional<TermView> term) {
    return !term || term->is_atom("undefined") ? std::nullopt : std::optional(bounded(*term));
}

std::uint16_t capped_count(std::int64_t count) {
    return static_cast<std::uint16_t>(std::clamp<std::int64_t>(count, 0, highest_count));
}

// A header is `Size`, `[Size | Expiry]` or a map.
Entry decode_entry(std::uint64_t index, TermView header, State& state) {
    if (header.type() == Type::integer) {
        return {index, never, static_cast<std::uint32_t>(header.integer())};
    }
    if (header.type() == Type::list) {
        const auto [size, expiry] = split_pair(header);
        return {index, expiry.integer(), static_cast<std::uint32_t>(size.integer())};
    }
    if (const auto added = header.find("anns")) {
        state.annotations[index] = decode_annotations(*added);
    }
    const auto field = [&](const char* key) { return optional_integer(header.find(key)); };
    return {
        index, field("expiry").value_or(never),
        static_cast<std::uint32_t>(field("size").value_or(0)),
        capped_count(field(state.version < 4 ? "delivery_count" : "acquired_count").value_or(0)),
        capped_count(field("delivery_count").value_or(0))};
}

State decode_state(TermView saved, std::int64_t version, std::uint64_t index) {
    if (version < oldest_version || version > newest_version ||
        saved.arity() != (version >= 9 ? 19U : 18U)) {
        throw UnsupportedQueue("its snapshot is of machine version " + std::to_string(version));
    }
    State state;
    state.version = version;
    state.index = index;
    state.settings = decode_saved_settings(saved[1], version);
    decode_ready(saved[2], saved[4], state);
    if (version >= 8) {
        decode_delayed(saved[17], state);
    }
    if (state.ready_bytes != saved[12].integer()) {
        throw UnsupportedQueue("the sizes in its snapshot do not add up");
    }
    saved[6].for_each_pair([&](TermView pid, TermView publisher) {
        state.publishers[decode_pid(pid)] = bounded(publisher[1]);
    });
    saved[9].for_each_pair([&](TermView key, TermView consumer) {
        state.consumers[decode_consumer_key(key)] = decode_consumer(consumer, state);
    });
    saved[14].for_each([&](TermView pair) {
        state.waiting.emplace_back(decode_consumer_key(pair[0]), decode_consumer(pair[1], state));
    });
    state.last_used = optional_integer(saved[15]).value_or(0);
    decode_service_queue(saved[10], state);
    decode_dead_letters(saved[11], state);
    return state;
}

MessageFacts facts_of(TermView message) {
    MessageFacts facts;
    if (message.is_record("mc")) {
        message[3].for_each_pair([&](TermView key, TermView value) {
            const auto name = key.type() == Type::atom ? key.atom() : "";
            if (name == "p") {
                facts.priority = optional_integer(value);
            } else if (name == "ttl") {
                facts.ttl = optional_integer(value);
            } else if (name == "delivery_count") {
                facts.delivery_count = optional_integer(value).value_or(0);
            } else if (name == "dt") {
                facts.delivery_time = optional_integer(value);
            }
        });
        return facts;
    }
    // Up to RabbitMQ 3.12 the properties are kept decoded if they have an expiration.
    if (const auto properties = message[3][2];
        properties.type() == Type::tuple && properties[8].type() == Type::binary) {
        const auto text = properties[8].binary();
        std::int64_t ttl = 0;
        const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), ttl);
        if (error != std::errc() || ttl > never / 4) {
            throw UnsupportedQueue("a message has an expiration in an unknown format");
        }
        facts.ttl = ttl;
    }
    return facts;
}

// Version 8 counts the properties too.
std::optional<std::int64_t> counted_size(TermView message, std::int64_t version) {
    const auto size = counted_size_of_term(message);
    return size ? std::optional(static_cast<std::int64_t>(size->total(version >= 8)))
                : std::nullopt;
}

}  // namespace hot_backup::fifo
