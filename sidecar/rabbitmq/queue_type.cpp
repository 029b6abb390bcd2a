#include "sidecar/rabbitmq/queue_type.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

struct QueueTypeNames {
    QueueType type;
    std::string_view name;
    std::string_view module;
};

// In the order of QueueType. See rabbit_definitions:queue_definition/1.
constexpr std::array<QueueTypeNames, 3> queue_type_names{{
    {QueueType::classic, "classic", "rabbit_classic_queue"},
    {QueueType::quorum, "quorum", "rabbit_quorum_queue"},
    {QueueType::stream, "stream", "rabbit_stream_queue"},
}};

}  // namespace

std::string queue_type_name(QueueType type) {
    return std::string(queue_type_names.at(static_cast<std::size_t>(type)).name);
}

std::string queue_type_module(QueueType type) {
    return std::string(queue_type_names.at(static_cast<std::size_t>(type)).module);
}

AnyQueueType AnyQueueType::from_name(std::string_view name) {
    AnyQueueType type;
    type.name_ = name;
    return type;
}

AnyQueueType AnyQueueType::from_module(std::string_view module) {
    const auto* found = std::ranges::find(queue_type_names, module, &QueueTypeNames::module);
    return from_name(found == queue_type_names.end() ? module : found->name);
}

std::optional<QueueType> AnyQueueType::supported() const {
    const auto* found = std::ranges::find(queue_type_names, name_, &QueueTypeNames::name);
    return found == queue_type_names.end() ? std::nullopt : std::optional(found->type);
}

bool AnyQueueType::is_replicated() const {
    return *this == QueueType::quorum || *this == QueueType::stream;
}

}  // namespace hot_backup
