// Changes that RabbitMQ makes to definitions when it imports them, its own export included.
#pragma once

#include "tests/harness/rabbitmq.hpp"

#include <nlohmann/json.hpp>

namespace harness {

// RabbitMQ 3.13 gives an imported virtual host without a default queue type the type "undefined",
// and copies that into the arguments of its queues.
inline void drop_undefined_queue_types(nlohmann::json& definitions) {
    if (const auto version = tested_version(); version.major != 3 || version.minor != 13) {
        return;
    }
    const auto drop = [](nlohmann::json& object, const char* key) {
        if (object.contains(key) && object.at(key) == "undefined") {
            object.erase(key);
        }
    };
    for (auto& vhost : definitions.at("vhosts")) {
        drop(vhost.at("metadata"), "default_queue_type");
    }
    for (auto& queue : definitions.at("queues")) {
        drop(queue.at("arguments"), "x-queue-type");
    }
}

}  // namespace harness
