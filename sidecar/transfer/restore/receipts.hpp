// Receipts: what restores have delivered to a broker's queues. Its nodes keep them, so that an undo
// delivers nothing twice, whoever runs it. docs/internals/protocol.md, "Receipts".
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <map>

namespace hot_backup {

struct UndoneEvent {
    std::string id;  // these are as in RemovalEvent
    Timestamp from;
    Timestamp to;
    bool is_discard = false;

    bool operator==(const UndoneEvent&) const = default;
};

// One attempt at one queue.
struct Receipt {
    Timestamp time = {};
    std::optional<UndoneEvent> event = {};
    std::optional<std::uint64_t> messages = {};  // none: it has not finished
    bool is_proven = false;                      // its result had no gap

    bool operator==(const Receipt&) const = default;
};

class Receipts {
public:
    // Reads those of all running nodes. Error failed: the plugin cannot read them.
    explicit Receipts(Broker& broker);
    // Lines that are not receipts are skipped: a crash may have cut one off.
    explicit Receipts(const std::vector<std::string>& files);

    // Oldest first.
    std::vector<Receipt> of(const QueueName& queue) const;

private:
    std::map<std::string, std::vector<Receipt>> by_queue_;  // by the digest of its name
};

// A job writes before it delivers, and again at its end. The second line replaces the first.
std::string receipt_line(const std::string& job, bool is_final,
                         const std::map<QueueName, Receipt>& receipts);
// Throws like Receipts().
void add_receipt_line(Broker& broker, const std::string& line);

}  // namespace hot_backup
