#include "sidecar/transfer/amqp/amqp_declaration.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/message/term_fields.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

const std::string& binary_at(const erlang::Term& declaration, std::size_t place) {
    return declaration.element(place)->as<erlang::Binary>()->bytes;
}

amqp_bytes_t name_at(const erlang::Term& declaration, std::size_t place) {
    const auto& name = binary_at(declaration, place);
    if (name.size() > longest_short_string) {
        throw Error(ErrorCode::failed, "AMQP 0-9-1 does not allow names longer than 255 bytes");
    }
    return amqp_bytes_of(name);
}

amqp_boolean_t flag_at(const erlang::Term& declaration, std::size_t place) {
    return declaration.element(place)->is_atom("true") ? 1 : 0;
}

// The last element of a declaration, as the library takes it.
class ArgumentTable {
public:
    ArgumentTable(const erlang::Term& declaration, const std::string& queue_type) {
        std::string term;
        erlang::encode_message(declaration.as<erlang::Tuple>()->elements.back(), term);
        const auto rows = table_of_term(erlang::TermView::of_message(term));
        std::string encoded;
        for (const auto& [name, value] : rows) {
            append_table_row(encoded, name, value);
        }
        if (!queue_type.empty() &&
            !std::ranges::contains(rows, "x-queue-type", &MessageHeader::name)) {
            append_table_row(encoded, "x-queue-type", sized_field('S', queue_type));
        }
        append_long_string(bytes_, encoded);
        std::size_t offset = 0;
        if (amqp_decode_table(amqp_bytes_of(bytes_), pool_.get(), &table_, &offset) < 0) {
            throw Error(ErrorCode::failed, "its arguments cannot be encoded for AMQP 0-9-1");
        }
    }

    const amqp_table_t& get() const noexcept { return table_; }

private:
    std::string bytes_;
    AmqpPool pool_;
    amqp_table_t table_{};
};

// `{queue, VHost, Name, Type, AutoDelete, Arguments}`
void declare_queue(AmqpConnection& connection, const erlang::Term& queue) {
    const ArgumentTable arguments(queue, binary_at(queue, 3));
    amqp_queue_declare_t request{};
    request.queue = name_at(queue, 2);
    request.durable = 1;
    request.auto_delete = flag_at(queue, 4);
    request.arguments = arguments.get();
    connection.call(AMQP_QUEUE_DECLARE_METHOD, &request);
}

// `{exchange | non_durable_exchange, VHost, Name, Type, AutoDelete, Internal, Arguments}`
void declare_exchange(AmqpConnection& connection, const erlang::Term& exchange) {
    const ArgumentTable arguments(exchange, {});
    amqp_exchange_declare_t request{};
    request.exchange = name_at(exchange, 2);
    request.type = name_at(exchange, 3);
    request.durable = exchange.element(0)->is_atom("exchange") ? 1 : 0;
    request.auto_delete = flag_at(exchange, 4);
    request.internal = flag_at(exchange, 5);
    request.arguments = arguments.get();
    connection.call(AMQP_EXCHANGE_DECLARE_METHOD, &request);
}

// `{binding, VHost, Source, queue | exchange, Destination, Key, Arguments}`
void declare_binding(AmqpConnection& connection, const erlang::Term& binding) {
    const ArgumentTable arguments(binding, {});
    const auto source = name_at(binding, 2);
    const auto destination = name_at(binding, 4);
    const auto key = name_at(binding, 5);
    if (binding.element(3)->is_atom("queue")) {
        amqp_queue_bind_t request{0, destination, source, key, 0, arguments.get()};
        connection.call(AMQP_QUEUE_BIND_METHOD, &request);
    } else {
        amqp_exchange_bind_t request{0, destination, source, key, 0, arguments.get()};
        connection.call(AMQP_EXCHANGE_BIND_METHOD, &request);
    }
}

}  // namespace

std::string vhost_of_declaration(const erlang::Term& declaration) {
    return binary_at(declaration, 1);
}

std::optional<AmqpRefusal> send_declaration(AmqpConnection& connection,
                                            const erlang::Term& declaration) {
    const auto& kind = *declaration.element(0);
    try {
        if (kind.is_atom("queue")) {
            declare_queue(connection, declaration);
        } else if (kind.is_atom("exchange") || kind.is_atom("non_durable_exchange")) {
            declare_exchange(connection, declaration);
        } else if (kind.is_atom("binding")) {
            declare_binding(connection, declaration);
        } else {
            return AmqpRefusal{AMQP_NOT_IMPLEMENTED, "AMQP cannot declare it"};
        }
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed) {
            throw;
        }
        return AmqpRefusal{AMQP_NOT_IMPLEMENTED, error.what()};
    }
    return connection.refusal();
}

}  // namespace hot_backup
