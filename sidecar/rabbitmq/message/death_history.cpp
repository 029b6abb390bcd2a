#include "sidecar/rabbitmq/message/death_history.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

struct DeathEntry {
    std::string_view queue;
    std::string_view reason;
    std::string_view exchange;
    std::string_view routing_key;
    std::string_view expiration;
    std::uint64_t count = 1;
};

// The content of a string, array or table; empty if the field is absent or has another type.
std::string_view content_if_type(char code, std::string_view field) {
    return field.starts_with(code) ? FieldReader(field.substr(1)).long_string() : "";
}

std::string_view death_header(const MessageHeaders& headers, std::string_view name, char code) {
    const auto found = std::ranges::find(headers, name, &MessageHeader::name);
    return found == headers.end() ? "" : content_if_type(code, found->value);
}

DeathEntry read_death_entry(std::string_view table) {
    DeathEntry death;
    for (FieldReader rows(table); !rows.at_end();) {
        const auto name = rows.short_string();
        const auto value = rows.field_value();
        if (name == "queue") {
            death.queue = content_if_type('S', value);
        } else if (name == "count" && value.size() <= 9) {
            death.count = from_big_endian(value.substr(1));
        } else if (name == "reason") {
            death.reason = content_if_type('S', value);
        } else if (name == "exchange") {
            death.exchange = content_if_type('S', value);
        } else if (name == "routing-keys") {
            death.routing_key = content_if_type('S', content_if_type('A', value));
        } else if (name == "original-expiration") {
            death.expiration = content_if_type('S', value);
        }
    }
    return death;
}

// The most recent comes first. An entry keeps the route of the first death that it counts.
std::vector<DeathEntry> read_death_entries(const MessageHeaders& headers) {
    std::vector<DeathEntry> deaths;
    for (FieldReader tables(death_header(headers, "x-death", 'A')); !tables.at_end();) {
        deaths.push_back(read_death_entry(content_if_type('F', tables.field_value())));
        if (deaths.back().queue.empty()) {
            return {};
        }
    }
    return deaths;
}

DeathEntry first_death_entry(const std::vector<DeathEntry>& deaths, const MessageHeaders& headers) {
    const auto found = std::ranges::find_if(deaths, [&](const DeathEntry& death) {
        return death.queue == death_header(headers, "x-first-death-queue", 'S') &&
               death.reason == death_header(headers, "x-first-death-reason", 'S');
    });
    return found == deaths.end() ? deaths.back() : *found;
}

}  // namespace

std::optional<DeadLetterOrigin> find_dead_letter_origin(std::string_view properties) {
    const auto headers = BasicProperties::decode(properties).headers.value_or(MessageHeaders());
    const auto deaths = read_death_entries(headers);
    if (deaths.empty()) {
        return std::nullopt;
    }
    // A publisher can write this header, and the broker cannot deliver a longer name.
    const auto& last = deaths.front();
    if (std::max({last.queue.size(), last.exchange.size(), last.routing_key.size()}) >
        longest_short_string) {
        return std::nullopt;
    }
    return DeadLetterOrigin{std::string(last.queue), std::string(last.exchange),
                            std::string(last.routing_key), last.reason == "expired"};
}

std::uint64_t count_deaths_in(std::string_view queue, std::string_view properties) try {
    std::uint64_t count = 0;
    if (properties.contains("x-death")) {
        const auto headers = BasicProperties::decode(properties).headers.value_or(MessageHeaders());
        for (const auto& death : read_death_entries(headers)) {
            count += death.queue == queue ? death.count : 0;
        }
    }
    return count;
} catch (const Error&) {
    return 0;
}

bool is_death_header(std::string_view name) {
    return name == "x-death" || name.starts_with("x-first-death-") ||
           name.starts_with("x-last-death-");
}

void undo_deaths(const std::vector<std::string>& queues, BasicProperties& basic,
                 FirstArrival& arrival) {
    auto deaths = basic.headers ? read_death_entries(*basic.headers) : std::vector<DeathEntry>();
    if (deaths.empty()) {
        return;
    }
    const auto first = first_death_entry(deaths, *basic.headers);
    deaths.push_back(first);
    std::set<std::string_view> earlier_queues;
    for (auto death = deaths.rbegin(); death != deaths.rend(); ++death) {
        if (std::ranges::contains(queues, death->queue)) {
            arrival = {std::string(death->exchange), std::string(death->routing_key)};
            if (!death->expiration.empty()) {
                basic.expiration = death->expiration;
            }
            break;
        }
        earlier_queues.insert(death->queue);
    }
    if (!earlier_queues.empty()) {
        for (const auto part : {first.exchange, first.routing_key, first.expiration}) {
            append_long_string(arrival.path, part);
        }
        for (const auto queue : earlier_queues) {
            append_long_string(arrival.path, queue);
        }
    }
    std::erase_if(*basic.headers, [](const auto& header) { return is_death_header(header.name); });
}

}  // namespace hot_backup
