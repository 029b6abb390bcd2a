#include "sidecar/rabbitmq/message/retained_store.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/crypto.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/dets.hpp"

namespace hot_backup {
namespace {

[[noreturn]] void refuse_retained(const std::string& why) {
    throw Error(ErrorCode::failed, why);
}

// A payload is iodata.
void flatten_retained(const erlang::Term& data, std::string& out) {
    if (const auto* binary = data.as<erlang::Binary>()) {
        out += binary->bytes;
    } else if (const auto* list = data.as<erlang::List>()) {
        for (const auto* parts : {&list->elements, &list->tail}) {
            for (const auto& part : *parts) {
                flatten_retained(part, out);
            }
        }
    } else if (const auto byte = data.as_unsigned(); byte && *byte < 256) {
        out += static_cast<char>(*byte);
    } else {
        refuse_retained("a topic or payload does not consist of bytes");
    }
}

bool is_retained_record(const erlang::Term& record) {
    return record.element(2) != nullptr && record.element(0)->is_atom("retained_message");
}

RetainedMessage retained_message_of(const erlang::Term& record) {
    const auto* stored = is_retained_record(record) ? record.element(2) : nullptr;
    if (stored == nullptr || stored->element(6) == nullptr ||
        !stored->element(0)->is_atom("mqtt_msg") || !stored->element(2)->as_unsigned()) {
        refuse_retained("it has a record that is not a retained message");
    }
    RetainedMessage message;
    message.qos = *stored->element(2)->as_unsigned();
    flatten_retained(*record.element(1), message.topic);
    flatten_retained(*stored->element(6), message.payload);
    const auto* properties =
        stored->element(8) == nullptr ? nullptr : stored->element(7)->as<erlang::Map>();
    if (properties == nullptr) {
        return message;
    }
    for (const auto& [key, value] : properties->pairs) {
        if (key.is_atom("Message-Expiry-Interval")) {
            message.expires =
                stored->element(8)->as_unsigned().value_or(0) + value.as_unsigned().value_or(0);
        } else if (const auto* name = key.as<erlang::Atom>()) {
            message.properties.push_back(erlang::tuple({erlang::binary(name->name), value}));
        }
    }
    return message;
}

}  // namespace

std::string retained_store_name(std::string_view vhost) {
    return "mqtt_retained_0000" + to_hex(md5(vhost));
}

std::vector<RetainedMessage> read_retained_dets(std::string_view file) {
    std::vector<RetainedMessage> messages;
    // A table in memory has not been written yet.
    if (file.empty()) {
        return messages;
    }
    for (const auto object : objects_of_dets_set(file)) {
        messages.push_back(retained_message_of(erlang::decode_message(object)));
    }
    if (messages.size() != dets_object_count(file)) {
        refuse_retained("it has " + std::to_string(messages.size()) +
                        " messages, but its header declares " +
                        std::to_string(dets_object_count(file)));
    }
    return messages;
}

// After an 8-byte header, each term follows `Size:32 Magic:32`, a large one also an MD5 digest.
// The first term describes the table, and the last is a list that marks the end.
std::vector<RetainedMessage> read_retained_ets(std::string_view file) {
    constexpr std::uint64_t large = 65528;
    std::vector<RetainedMessage> messages;
    for (std::uint64_t at = 8;;) {
        const bool first = at == 8;
        const auto size = table_word(file, at);
        if (table_bytes(file, at + 4, 4) != "bWLA") {
            refuse_retained("it is not an ETS table dump");
        }
        at += size < large ? 8U : 24U;
        const auto term = erlang::decode_message(table_bytes(file, at, size));
        at += size;
        if (term.as<erlang::List>() != nullptr) {
            return messages;
        }
        if (!first) {
            messages.push_back(retained_message_of(term));
        }
    }
}

}  // namespace hot_backup
