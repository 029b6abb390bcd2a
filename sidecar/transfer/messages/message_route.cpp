#include "sidecar/transfer/messages/message_route.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The content of a string, array or table. Empty if the value has another type.
std::string_view sized_field_content(std::string_view value, char code) {
    return value.starts_with(code) ? FieldReader(value.substr(1)).long_string()
                                   : std::string_view();
}

std::string_view first_array_element(std::string_view value) {
    FieldReader array(sized_field_content(value, 'A'));
    return array.at_end() ? std::string_view() : array.field_value();
}

}  // namespace

std::optional<DeadLetterOrigin> find_dead_letter_origin(const Message& message) {
    DeadLetterOrigin origin;
    const auto headers =
        BasicProperties::decode(message.properties).headers.value_or(MessageHeaders());
    const auto deaths = std::ranges::find(headers, "x-death", &MessageHeader::name);
    if (deaths == headers.end()) {
        return std::nullopt;
    }
    for (FieldReader death(sized_field_content(first_array_element(deaths->value), 'F'));
         !death.at_end();) {
        const auto name = death.short_string();
        const auto value = death.field_value();
        if (name == "queue") {
            origin.queue = sized_field_content(value, 'S');
        } else if (name == "exchange") {
            origin.exchange = sized_field_content(value, 'S');
        } else if (name == "routing-keys") {
            origin.routing_key = sized_field_content(first_array_element(value), 'S');
        }
    }
    // A publisher can write this header, and the broker cannot deliver a longer name.
    const auto longest =
        std::max({origin.queue.size(), origin.exchange.size(), origin.routing_key.size()});
    return origin.queue.empty() || longest > longest_short_string ? std::nullopt
                                                                  : std::optional(origin);
}

void set_message_route(Message& message, std::string exchange, std::string routing_key) {
    message.exchange = std::move(exchange);
    message.routing_key = std::move(routing_key);
    if (!message.stored || message.stored->encoding != StoredForm::Encoding::term) {
        return;
    }
    // The queue readers have checked its shape: {mc, Module, Data, Annotations}.
    auto container = erlang::decode_message(message.stored->bytes);
    auto& annotations = std::get<erlang::Tuple>(container.value()).elements.at(3);
    for (auto& [name, value] : std::get<erlang::Map>(annotations.value()).pairs) {
        if (name.is_atom("x")) {
            value = erlang::binary(message.exchange);
        } else if (name.is_atom("rk")) {
            value = erlang::list({erlang::binary(message.routing_key)});
        }
    }
    message.stored->bytes.clear();
    erlang::encode_message(container, message.stored->bytes);
}

}  // namespace hot_backup
