#include "sidecar/rabbitmq/message/message_identity.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

namespace hot_backup {

// The sender's bytes hold data that AMQP 0-9-1 has no field for. The rest of a term is omitted: the
// order of a map's keys may change when the node restarts, and queues add their own annotations.
std::string_view bytes_of_sender(const StoredForm& stored) {
    if (stored.encoding == StoredForm::Encoding::record) {
        return stored.bytes;
    }
    return form_name(stored) == "mc_amqp" ? erlang::TermView::of_message(stored.bytes)[2][2].bytes()
                                          : std::string_view();
}

Digest digest_of_parts(std::initializer_list<std::string_view> parts) {
    thread_local Checksum sum;
    std::string sizes;
    sum.reset();
    for (const auto part : parts) {
        sum.update(part);
        append_big_endian(sizes, part.size(), 4);
    }
    sum.update(sizes);
    return sum.digest();
}

MessageIdentity identity_of(const Message& message) {
    const auto content =
        digest_of_parts({message.exchange, message.routing_key, message.properties, message.body,
                         message.stored ? bytes_of_sender(*message.stored) : std::string_view()});
    return {content.bytes, message.received.value_or(0)};
}

}  // namespace hot_backup
