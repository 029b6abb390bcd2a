// Queue types, and their conversion from and to names and RabbitMQ's module names.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// The types whose messages this program can read and restore.
enum class QueueType : std::uint8_t { classic, quorum, stream };

// "quorum", as in definitions, x-queue-type and our output.
std::string queue_type_name(QueueType type);
// "rabbit_quorum_queue", as in RabbitMQ's queue records.
std::string queue_type_module(QueueType type);

// The type of a queue in a broker or its metadata: a QueueType, or a plugin's type, which is named
// after its module (rabbit_mqtt_qos0_queue).
class AnyQueueType {
public:
    // An undetermined type, whose name is empty.
    AnyQueueType() = default;
    // Implicit, so that it can be assigned from and compared with a QueueType.
    AnyQueueType(QueueType type) : name_(queue_type_name(type)) {}

    static AnyQueueType from_name(std::string_view name);
    static AnyQueueType from_module(std::string_view module);

    const std::string& name() const noexcept { return name_; }
    // Empty for a plugin's type and an undetermined one.
    std::optional<QueueType> supported() const;
    // True for quorum queues and streams. Classic queue mirroring is a policy, not a type.
    bool is_replicated() const;

    bool operator==(const AnyQueueType&) const = default;

private:
    std::string name_;
};

}  // namespace hot_backup
