// libFuzzer: any bytes are a stream record, and as a term they are converted or refused with an
// Error. The properties of a converted message can be decoded.
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <cstdint>

using namespace hot_backup;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    // NOLINTNEXTLINE: the interface gives bytes, messages are read from characters.
    const std::string_view bytes(reinterpret_cast<const char*>(data), size);
    for (const auto version : {RabbitmqVersion{3, 10, 8}, RabbitmqVersion{4, 2, 5}}) {
        BasicProperties::decode(message_of_record(bytes, "queue", version).properties);
        Message message;
        try {
            message = message_of_term(bytes, version);
        } catch (const Error&) {
            continue;
        }
        BasicProperties::decode(message.properties);
    }
    return 0;
}
