#include "sidecar/transfer/messages/fingerprint.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/amqp10_message.hpp"
#include "sidecar/rabbitmq/message/message_identity.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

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

Fingerprint Fingerprint::of(const StableIdentity& identity) {
    return {identity.high ^ identity.route, static_cast<std::uint32_t>(identity.low),
            static_cast<std::uint32_t>(identity.sender),
            identity.body ? *identity.body : identity.received};
}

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
    Message view{message.exchange, message.routing_key,
                 comparable_properties(BasicProperties::decode(message.properties)),
                 std::move(message.body)};
    const auto content = identity_of(view).content;
    message.body = std::move(view.body);
    return {load_big_endian<8>(content.data()),
            static_cast<std::uint32_t>(load_big_endian<4>(&content[8])),
            sender_digest(message.stored), message.received.value_or(0)};
}

std::string encode_identity_rules(const IdentityRules& rules) {
    auto bytes = to_big_endian(rules.keeps_annotations ? 1U : 0U, 1);
    append_big_endian(bytes, rules.ignores_expiration ? 1U : 0U, 1);
    append_long_string(bytes, rules.key ? rules.key->text() : "");
    for (const auto& queue : rules.queues) {
        append_long_string(bytes, queue);
    }
    return to_base64(bytes);
}

IdentityRules decode_identity_rules(std::string_view text) {
    const auto bytes = from_base64(text).value();
    FieldReader reader(bytes);
    IdentityRules rules{.keeps_annotations = reader.number(1) != 0};
    rules.ignores_expiration = reader.number(1) != 0;
    if (const auto key = reader.long_string(); !key.empty()) {
        rules.key = MessageKey::parse(key);
    }
    while (!reader.at_end()) {
        rules.queues.emplace_back(reader.long_string());
    }
    return rules;
}

}  // namespace hot_backup
