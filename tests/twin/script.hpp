// What clients and an administrator do to a broker, as data. player.hpp performs it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace twin {

// The second node has peer discovery, and lists the first. A broker starts without it.
enum class Node { first, second };

inline constexpr const char* vhost = "shop";

enum class QueueKind { classic, priorities, auto_delete, quorum };

struct Queue {
    QueueKind kind = QueueKind::classic;
    bool is_in_fanout = false;
};

// Steps name a queue by its position in Script::queues, and declare it if it does not exist.
struct Declare {
    std::size_t queue = 0;
};

inline constexpr std::size_t fanout = SIZE_MAX;

struct Publish {
    std::size_t queue = 0;  // or `fanout`
    std::size_t count = 1;
    std::size_t size = 100;
    bool is_persistent = true;
    std::uint8_t priority = 0;
};

// `holds_small` acknowledges only bodies above `largest_small_body` at once.
enum class Habit { needs_no_acknowledgement, acknowledges_at_once, holds_small, holds_all };

inline constexpr std::size_t largest_small_body = 5000;

// Replaces the queue's consumer.
struct Subscribe {
    std::size_t queue = 0;
    std::uint16_t prefetch = 0;  // 0: unlimited
    Habit habit = Habit::acknowledges_at_once;
};

// Settles a random part of the deliveries that the consumer holds, out of order.
struct Settle {
    std::size_t queue = 0;
    std::size_t percent = 100;
    std::uint32_t order = 0;
    bool rejects = false;
};

struct Disconnect {
    std::size_t queue = 0;
};

struct Get {
    std::size_t queue = 0;
    std::size_t count = 1;
};

// A policy limits the length of a classic queue, and is cleared again.
struct Limit {
    std::size_t queue = 0;
    std::size_t length = 0;
};

enum class Removal { purge, deletion, expiry };

struct Remove {
    std::size_t queue = 0;
    Removal how = Removal::deletion;
};

// The schedule's next round. The twin without the plugin has none.
struct BackUp {};

struct Command {
    Node node = Node::first;
    std::string line;
    // Some releases or metadata stores reject it. Any other command must succeed.
    bool may_fail = false;
};

// All clients disconnect for these commands. RabbitMQ must be running again after the last.
struct Administer {
    std::vector<Command> commands;
};

using Step = std::variant<Declare, Publish, Subscribe, Settle, Disconnect, Get, Limit, Remove,
                          BackUp, Administer>;

// The twins are compared after each act. Consumers keep what they hold from one act to the next.
using Act = std::vector<Step>;

struct Script {
    std::string name;
    Node node = Node::first;  // of the clients and their queues
    std::vector<Queue> queues = {};
    std::vector<Act> acts = {};
};

// A procedure from RabbitMQ's guides. It begins and ends with a cluster of both nodes.
struct Procedure {
    std::string name;
    Node node = Node::second;  // the one that it affects
    bool erases_node = false;
    bool allows_quorum_queues = true;
    std::vector<Administer> stages;
};

// A worker holds many small messages unacknowledged, and acknowledges large ones at once.
Script held_deliveries();
// 20 MB go to 60 idle queues.
Script wide_fanout();
Script random_traffic(std::uint32_t seed);
// Random traffic before and after the procedure.
Script random_traffic(std::uint32_t seed, const Procedure& procedure);

}  // namespace twin
