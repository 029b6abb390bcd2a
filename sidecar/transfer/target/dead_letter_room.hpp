// Dead letter room: whether a message's dead letter targets would take it now. RabbitMQ silently
// drops a dead letter that has no route, or whose target is down or full.
#pragma once

#include "sidecar/transfer/definitions/queue_settings.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

namespace hot_backup {

class DeadLetterRoom {
public:
    // `target` has the plugin, and outlives it.
    explicit DeadLetterRoom(TransferTarget& target) : target_(target) {}

    // The current settings of a durable queue. A vhost's definitions are read only once.
    QueueSettings settings_of(const QueueName& queue);

    // Forgets the routes and lengths that it has seen.
    void begin(const QueueName& queue, const QueueSettings& settings);
    struct Verdict {
        bool has_route = true;
        std::string obstacle = {};  // why it may be dropped nevertheless
    };
    // Takes up room for the message, unless it would be dropped.
    Verdict reserve(const Message& message);

private:
    struct Vhost {
        DefinitionSet definitions;
        QueuePolicies policies;
    };
    struct Room {
        std::uint64_t messages = 0;
        std::uint64_t bytes = 0;
    };

    std::vector<std::string> targets_of(const Message& message);
    Room& room_in(const std::string& queue);

    TransferTarget& target_;
    std::map<std::string, Vhost> vhosts_;
    std::string vhost_;
    QueueSettings source_;
    std::map<std::string, std::vector<std::string>> routes_;  // by routing key, without headers
    std::map<std::string, Room> rooms_;
    std::string routing_error_;
};

}  // namespace hot_backup
