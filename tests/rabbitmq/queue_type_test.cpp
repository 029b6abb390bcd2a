#include "sidecar/rabbitmq/queue_type.hpp"

#include <catch2/catch.hpp>

namespace queue_type_cases {

using hot_backup::AnyQueueType;
using hot_backup::QueueType;

TEST_CASE("queue types convert from and to names and modules") {
    const auto [type, name] =
        GENERATE(table<QueueType, std::string>({{QueueType::classic, "classic"},
                                                {QueueType::quorum, "quorum"},
                                                {QueueType::stream, "stream"}}));
    CHECK(queue_type_name(type) == name);
    CHECK(queue_type_module(type) == "rabbit_" + name + "_queue");
    CHECK(AnyQueueType::from_name(name).supported() == type);
    CHECK(AnyQueueType::from_module(queue_type_module(type)) == type);
    CHECK(AnyQueueType(type).is_replicated() == (name != "classic"));
}

TEST_CASE("a plugin's queue type keeps its name and is not supported") {
    const auto mqtt = AnyQueueType::from_module("rabbit_mqtt_qos0_queue");
    CHECK(mqtt.name() == "rabbit_mqtt_qos0_queue");
    CHECK_FALSE(mqtt.supported());
    CHECK_FALSE(mqtt.is_replicated());
    CHECK(mqtt == AnyQueueType::from_name(mqtt.name()));
    CHECK(mqtt != AnyQueueType::from_module("rabbit_future_queue"));
    CHECK(AnyQueueType() != QueueType::classic);
}

}  // namespace queue_type_cases
