#include "sidecar/rabbitmq/message/stable_identity.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/rabbitmq/message/amqp10_message.hpp"
#include "sidecar/rabbitmq/message/death_history.hpp"
#include "sidecar/rabbitmq/message/message_identity.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <utility>

namespace hot_backup {
namespace {

StableIdentity identity_of_parts(std::initializer_list<std::string_view> parts) {
    const auto digest = digest_of_parts(parts).bytes;
    return {load_big_endian<8>(digest.data()), load_big_endian<8>(&digest[8])};
}

// A stream may add a header and annotations to a record, but leaves the bare message alone.
std::uint64_t bare_message_digest(const StoredForm& stored) {
    const auto bare = stored.encoding == StoredForm::Encoding::record
                          ? Amqp10Message::read(stored.bytes).bare
                          : bytes_of_sender(stored);
    return bare.empty() ? 0 : identity_of_parts({bare}).high | 1U;
}

}  // namespace

StableIdentity stable_identity_of(const Message& message, const IdentityRules& rules) {
    if (const auto id = rules.key ? rules.key->of(message) : std::nullopt) {
        auto identity = identity_of_parts({*id});
        identity.body = static_cast<std::uint32_t>(identity_of_parts({message.body}).high);
        return identity;
    }
    auto basic = BasicProperties::decode(message.properties);
    if (message.stored && basic.headers && !rules.keeps_annotations) {
        undo_annotations(*message.stored, *basic.headers);
    }
    FirstArrival arrival{message.exchange, message.routing_key};
    if (!rules.queues.empty()) {
        undo_deaths(rules.queues, basic, arrival);
    }
    if (rules.ignores_expiration) {
        basic.expiration.reset();
    }
    // As a restore over AMQP may have done.
    basic.rename_routing_headers();
    basic.move_user_id_to_header();
    auto identity =
        identity_of_parts({comparable_properties(std::move(basic)), arrival.path, message.body});
    identity.route = route_digest(arrival.exchange, arrival.routing_key);
    identity.sender = message.stored ? bare_message_digest(*message.stored) : 0;
    identity.received = message.received.value_or(0);
    return identity;
}

std::uint64_t route_digest(std::string_view exchange, std::string_view routing_key) {
    return identity_of_parts({exchange, routing_key}).high;
}

std::string comparable_properties(BasicProperties basic) {
    basic.delivery_mode.reset();
    if (basic.headers) {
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

std::vector<std::string> KeyDoubts::warnings(const std::string& subject) const {
    std::vector<std::string> texts;
    if (without_id > 0) {
        texts.push_back(subject + ": " + plural(without_id, "message has", "messages have") +
                        " no ID for --match-by; the default comparison was used instead");
    }
    if (other_body > 0) {
        texts.push_back(subject + ": " + plural(other_body, "message was", "messages were") +
                        " skipped because a message with a different body has the same ID. If the "
                        "IDs are not unique, use --missing without --match-by");
    }
    return texts;
}

}  // namespace hot_backup
