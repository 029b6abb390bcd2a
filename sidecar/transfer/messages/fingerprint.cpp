#include "sidecar/transfer/messages/fingerprint.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/amqp10_message.hpp"
#include "sidecar/rabbitmq/message/message_identity.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

std::string comparable_properties(std::string_view properties) {
    auto basic = BasicProperties::decode(properties);
    basic.delivery_mode.reset();
    if (basic.headers) {
        // Queues add these for their consumers.
        std::erase_if(*basic.headers, [](const MessageHeader& header) {
            return header.name == "x-delivery-count" || header.name == "x-acquired-count" ||
                   header.name == "x-stream-offset";
        });
        basic.deduplicate_headers();
        if (basic.headers->empty()) {
            basic.headers.reset();
        }
    }
    return basic.encode();
}

// A stream may add a header and annotations to a record, but leaves the bare message alone.
std::uint32_t sender_digest(std::optional<StoredForm>& stored) {
    const auto form = stored ? form_name(*stored) : "";
    decltype(Digest::bytes) digest{};
    if (form == "record") {
        digest = checksum(Amqp10Message::read(stored->bytes).bare).bytes;
    } else if (form == "mc_amqp") {
        Message only_stored;
        only_stored.stored.swap(stored);
        digest = identity_of(only_stored).content;
        only_stored.stored.swap(stored);
    } else {
        return 0;
    }
    return std::max(1U, static_cast<std::uint32_t>(load_big_endian<4>(digest.data())));
}

}  // namespace

void Fingerprint::append_to(std::string& bytes) const {
    append_big_endian(bytes, content_high, 8);
    append_big_endian(bytes, content_low, 4);
    append_big_endian(bytes, sender, 4);
    append_big_endian(bytes, received, 8);
}

Fingerprint Fingerprint::decode(std::string_view bytes) {
    return {
        load_big_endian<8>(bytes.data()), static_cast<std::uint32_t>(load_big_endian<4>(&bytes[8])),
        static_cast<std::uint32_t>(load_big_endian<4>(&bytes[12])), load_big_endian<8>(&bytes[16])};
}

Fingerprint fingerprint_of(Message& message) {
    Message view{message.exchange, message.routing_key, comparable_properties(message.properties),
                 std::move(message.body)};
    const auto content = identity_of(view).content;
    message.body = std::move(view.body);
    return {load_big_endian<8>(content.data()),
            static_cast<std::uint32_t>(load_big_endian<4>(&content[8])),
            sender_digest(message.stored), message.received.value_or(0)};
}

}  // namespace hot_backup
