#include "sidecar/transfer/messages/message_route.hpp"

#include "erlang_port/external_term.hpp"

namespace hot_backup {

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
