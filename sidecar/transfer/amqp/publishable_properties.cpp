#include "sidecar/transfer/amqp/publishable_properties.hpp"

#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/transfer/amqp/rabbitmq_c.hpp"

namespace hot_backup {

bool make_publishable(std::string& properties,
                      const std::function<bool(const std::string& user_id)>& is_accepted) {
    // Saves decoding nearly all messages.
    if ((FieldReader(properties).number(2) & AMQP_BASIC_USER_ID_FLAG) == 0 &&
        !properties.contains("CC")) {
        return false;
    }
    auto decoded = BasicProperties::decode(properties);
    bool changed = decoded.rename_routing_headers();
    if (decoded.user_id && !is_accepted(*decoded.user_id)) {
        decoded.move_user_id_to_header();
        changed = true;
    }
    if (changed) {
        properties = decoded.encode();
    }
    return changed;
}

}  // namespace hot_backup
