#include "sidecar/transfer/messages/message_route.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/death_history.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>
#include <charconv>
#include <functional>

namespace hot_backup {
namespace {

// An absent annotation is added as an empty list.
erlang::Term& annotation_in(erlang::Map& annotations, const erlang::Term& key) {
    auto& pairs = annotations.pairs;
    const auto found = std::ranges::find(pairs, key, &std::pair<erlang::Term, erlang::Term>::first);
    return found != pairs.end() ? found->second : pairs.emplace_back(key, erlang::list({})).second;
}

void edit_annotations(Message& message, const std::function<void(erlang::Map&)>& edit) {
    if (!message.stored || message.stored->encoding != StoredForm::Encoding::term) {
        return;
    }
    // The queue readers have checked its shape: {mc, Module, Data, Annotations}.
    auto container = erlang::decode_message(message.stored->bytes);
    edit(std::get<erlang::Map>(std::get<erlang::Tuple>(container.value()).elements.at(3).value()));
    message.stored->bytes.clear();
    erlang::encode_message(container, message.stored->bytes);
}

void add_death_header(Message& message, const MessageDeath& death) {
    constexpr std::size_t array_prefix = 5;
    auto basic = BasicProperties::decode(message.properties);
    auto entries = deaths_field({death}).substr(array_prefix);
    for (const auto& [name, value] : basic.headers.value_or(MessageHeaders())) {
        entries += name == "x-death" && value.starts_with('A') ? value.substr(array_prefix) : "";
    }
    basic.prepend_header("x-death", sized_field('A', entries));
    basic.deduplicate_headers();
    message.properties = basic.encode();
}

// Early releases of 3.13 have a record in place of the list, which is left as it is.
void add_death_annotation(erlang::Map& annotations, const MessageDeath& death) {
    using namespace erlang;
    auto times =
        map({{"first_time", integer(death.first_time)}, {"last_time", integer(death.first_time)}});
    if (death.ttl) {
        std::get<Map>(times.value()).pairs.emplace_back(atom("ttl"), integer(*death.ttl));
    }
    if (auto* deaths = std::get_if<List>(&annotation_in(annotations, atom("deaths")).value())) {
        deaths->elements.insert(deaths->elements.begin(),
                                tuple({tuple({binary(death.queue), atom(death.reason)}),
                                       tuple({atom("death"), binary(death.exchange),
                                              list({binary(death.routing_keys.front())}),
                                              integer(death.count), times})}));
    }
}

}  // namespace

void set_message_route(Message& message, std::string exchange, std::string routing_key) {
    message.exchange = std::move(exchange);
    message.routing_key = std::move(routing_key);
    edit_annotations(message, [&](erlang::Map& annotations) {
        annotation_in(annotations, erlang::atom("x")) = erlang::binary(message.exchange);
        annotation_in(annotations, erlang::atom("rk")) =
            erlang::list({erlang::binary(message.routing_key)});
    });
}

void set_message_ttl(Message& message, std::optional<std::uint64_t> ttl) {
    auto basic = BasicProperties::decode(message.properties);
    basic.expiration = ttl ? std::optional(std::to_string(*ttl)) : std::nullopt;
    message.properties = basic.encode();
    edit_annotations(message, [&](erlang::Map& annotations) {
        annotation_in(annotations, erlang::atom("ttl")) =
            ttl ? erlang::integer(*ttl) : erlang::atom("undefined");
    });
}

void record_expiry(Message& message, const std::string& queue) {
    if (count_deaths_in(queue, message.properties) == 0) {
        const MessageDeath death{queue,
                                 "expired",
                                 message.exchange,
                                 {message.routing_key},
                                 1,
                                 message.expires.value_or(0),
                                 ttl_of_message(message)};
        add_death_header(message, death);
        edit_annotations(
            message, [&](erlang::Map& annotations) { add_death_annotation(annotations, death); });
    }
    set_message_ttl(message, std::nullopt);
}

std::optional<std::uint64_t> ttl_of_message(const Message& message) {
    // The lowest bit of the first flag byte spares most messages the decoding.
    if (message.properties.empty() || (message.properties.front() & 1) == 0) {
        return {};
    }
    const auto text = BasicProperties::decode(message.properties).expiration.value_or("");
    std::uint64_t ttl = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), ttl);
    return parsed.ec == std::errc() ? std::optional(ttl) : std::nullopt;
}

std::string restore_exchange_of(const std::string& queue) {
    return "hot-backup-restore-" + checksum(queue).hex();
}

}  // namespace hot_backup
