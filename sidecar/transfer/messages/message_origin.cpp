#include "sidecar/transfer/messages/message_origin.hpp"

#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/storage/http/http_url.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// .NET clients may send text as a byte array.
std::optional<std::string> origin_header(const MessageHeaders& headers, std::string_view name) {
    const auto found = std::ranges::find(headers, name, &MessageHeader::name);
    if (found == headers.end() ||
        !(found->value.starts_with('S') || found->value.starts_with('x'))) {
        return std::nullopt;
    }
    return std::string(FieldReader(std::string_view(found->value).substr(1)).long_string());
}

// rabbitmq://HOST[/VHOST]/QUEUE[?OPTIONS]
std::string queue_of_input_address(std::string_view address) {
    const auto path = address.substr(0, address.find('?'));
    return percent_decode(path.substr(path.rfind('/') + 1));
}

std::optional<DeadLetterOrigin> framework_origin(const MessageHeaders& headers) {
    if (const auto queue = origin_header(headers, "NServiceBus.FailedQ")) {
        return DeadLetterOrigin{*queue, "", *queue};
    }
    if (const auto address = origin_header(headers, "MT-Fault-InputAddress")) {
        const auto queue = queue_of_input_address(*address);
        return DeadLetterOrigin{queue, "", queue};
    }
    if (const auto key = origin_header(headers, "x-original-routingKey")) {
        const auto exchange = origin_header(headers, "x-original-exchange").value_or("");
        return DeadLetterOrigin{exchange.empty() ? *key : "", exchange, *key};
    }
    return std::nullopt;
}

}  // namespace

// A framework's delayed retries leave an expiry in x-death, which names the delay queue.
std::optional<DeadLetterOrigin> find_message_origin(std::string_view properties) {
    auto death = find_dead_letter_origin(properties);
    if (death && !death->has_expired) {
        return death;
    }
    const auto failure =
        framework_origin(BasicProperties::decode(properties).headers.value_or(MessageHeaders()));
    return failure && std::max(failure->exchange.size(), failure->routing_key.size()) <=
                          longest_short_string
               ? failure
               : death;
}

}  // namespace hot_backup
