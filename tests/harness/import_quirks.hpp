// Changes that RabbitMQ makes to definitions when it imports them, its own export included.
#pragma once

#include "tests/harness/rabbitmq.hpp"

#include <nlohmann/json.hpp>

namespace harness {

inline void drop_if_undefined(nlohmann::json& object, const char* key) {
    if (object.contains(key) && object.at(key) == "undefined") {
        object.erase(key);
    }
}

// RabbitMQ 3.12 and 3.13 give a virtual host the default queue type "undefined" when they import or
// update it without one. They export that, and our export does not.
inline void drop_undefined_default_type(nlohmann::json& vhost) {
    if (const auto version = tested_version(); version.major == 3 && version.minor >= 12) {
        drop_if_undefined(vhost.at("metadata"), "default_queue_type");
    }
}

inline void drop_undefined_default_types(nlohmann::json& definitions) {
    for (auto& vhost : definitions.at("vhosts")) {
        drop_undefined_default_type(vhost);
    }
}

// RabbitMQ 3.13 also copies that type into the arguments of imported queues.
inline void drop_undefined_queue_types(nlohmann::json& definitions) {
    drop_undefined_default_types(definitions);
    if (const auto version = tested_version(); version.major != 3 || version.minor != 13) {
        return;
    }
    for (auto& queue : definitions.at("queues")) {
        drop_if_undefined(queue.at("arguments"), "x-queue-type");
    }
}

}  // namespace harness
