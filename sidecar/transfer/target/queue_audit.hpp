// Queue audit: counts a target queue before and after a delivery. A queue confirms a message and
// may drop it at once, for its maximum length, a TTL or its retention.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/transfer/target/destination.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace hot_backup {

// What was delivered between the two counts.
struct DeliveredTotals {
    std::uint64_t messages = 0;
    // Upper bounds of what counts against max-length-bytes: of all, and of one message.
    std::uint64_t bytes = 0;
    std::uint64_t largest = 0;
    std::optional<std::uint64_t> shortest_ttl = {};  // of a single message, in milliseconds
    std::chrono::milliseconds elapsed = {};
};

struct AuditResult {
    std::optional<std::uint64_t> counted = {};  // afterwards; none: the queue was not counted
    std::uint64_t shortfall = 0;                // against what it had plus what was delivered
    std::uint64_t lost = 0;  // of the shortfall, what nothing but the queue's limits explains
    // What to say after the queue's name: an error if any are lost, otherwise a warning or empty.
    std::string finding = {};
};

// Consumers, basic.get and a purge shorten a queue too. So messages count as lost only if the queue
// had no consumers and one of its limits was reached.
AuditResult compare_counts(const Occupancy& before, const DeliveredTotals& delivered,
                           const Occupancy& after);

// Error failed: messages were lost.
void throw_if_lost(const QueueName& queue, const AuditResult& result, const std::string& next_step);

class QueueAudit {
public:
    // Does nothing for what cannot be counted: an exchange, and a stream without the plugin.
    QueueAudit(TransferTarget& target, QueueName queue, const AnyQueueType& type,
               Destination destination = Destination::queue);

    // Call it before the message is delivered: the first call counts the queue.
    void add(const Message& message);
    // Call it when the queue has confirmed everything.
    AuditResult finish();

private:
    TransferTarget& target_;
    QueueName queue_;
    bool is_stream_;
    bool countable_;
    std::optional<Occupancy> before_;
    std::chrono::steady_clock::time_point began_;
    DeliveredTotals delivered_;
};

}  // namespace hot_backup
