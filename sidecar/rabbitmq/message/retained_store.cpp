#include "sidecar/rabbitmq/message/retained_store.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/crypto.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

namespace hot_backup {
namespace {

[[noreturn]] void refuse_retained(const std::string& why) {
    throw Error(ErrorCode::failed, why);
}

std::string_view store_bytes(std::string_view file, std::uint64_t offset, std::uint64_t size) {
    if (offset > file.size() || size > file.size() - offset) {
        refuse_retained("it is truncated, or a pointer is out of range");
    }
    return file.substr(offset, size);
}

std::uint64_t store_word(std::string_view file, std::uint64_t offset) {
    return from_big_endian(store_bytes(file, offset, 4));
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

// The header is followed by pointers to parts, each with 512 pointers to segments, each with 256
// slots of `Size:32 Pointer:32`. A slot leads to `Size:32 Status:32` and its objects, each after a
// size that includes itself.
std::vector<std::string_view> objects_of_dets_set(std::string_view file) {
    constexpr std::uint64_t header_size = 312;
    constexpr std::uint64_t segment_slots = 256;
    constexpr std::uint64_t part_segments = 512;
    std::vector<std::string_view> found;
    const auto slots = store_word(file, 24);
    if (store_word(file, 4) != 0x0abcdef || store_word(file, 16) != 9 || slots > file.size() / 8) {
        refuse_retained("it is not a version 9 Dets file");
    }
    std::uint64_t bytes_read = 0;
    for (std::uint64_t slot = 0; slot < slots; ++slot) {
        const auto segment = slot / segment_slots;
        const auto part = store_word(file, header_size + 4 * (segment / part_segments));
        const auto entry =
            store_word(file, part + 4 * (segment % part_segments)) + 8 * (slot % segment_slots);
        auto objects = store_bytes(file, store_word(file, entry + 4), store_word(file, entry));
        bytes_read += objects.size();
        if (bytes_read > file.size()) {
            refuse_retained("its slots overlap");
        }
        for (std::uint64_t at = 8; at < objects.size();) {
            const auto size = store_word(objects, at);
            // A size below 4 wraps around, and is refused.
            found.push_back(store_bytes(objects, at + 4, size - 4));
            at += size;
        }
    }
    return found;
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
    if (messages.size() != store_word(file, 32)) {
        refuse_retained("it has " + std::to_string(messages.size()) +
                        " messages, but its header declares " +
                        std::to_string(store_word(file, 32)));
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
        const auto size = store_word(file, at);
        if (store_bytes(file, at + 4, 4) != "bWLA") {
            refuse_retained("it is not an ETS table dump");
        }
        at += size < large ? 8U : 24U;
        const auto term = erlang::decode_message(store_bytes(file, at, size));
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
