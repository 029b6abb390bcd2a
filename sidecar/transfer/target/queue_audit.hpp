// Queue audit: counts a target queue before and after a delivery. A queue confirms a message and
// may drop it at once, for its maximum length, a TTL or its retention.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/transfer/target/destination.hpp"
#include "sidecar/transfer/target/queue_capacity.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace hot_backup {

// Totals of the messages delivered between the two counts.
struct DeliveredTotals {
    std::uint64_t messages = 0;
    // Upper bounds of the size counted against max-length-bytes: in total, and for one message.
    std::uint64_t bytes = 0;
    std::uint64_t largest = 0;
    std::optional<std::uint64_t> shortest_ttl = {};  // of a single message, in milliseconds
    std::chrono::milliseconds elapsed = {};
};

struct AuditResult {
    std::optional<std::uint64_t> counted = {};  // afterwards; none: the queue was not counted
    std::uint64_t shortfall = 0;                // relative to the initial count plus the deliveries
    std::uint64_t lost = 0;  // the part of `shortfall` that only queue limits explain
    // Text to follow the queue's name: an error if messages were lost, else a warning or empty.
    std::string finding = {};
    std::uint64_t evicted = 0;  // of the shortfall, older messages that a length limit pushed out
    std::string advice = {};  // why delivering the lost messages again would not help; may be empty
    // It has ended at a length limit, with another count than the delivery explains.
    bool may_have_evicted = false;
};

// Consumers, basic.get and a purge shorten a queue too. So messages count as lost only if the queue
// had no consumers and one of its limits was reached. Expiry into a dead letter exchange is
// intended, and no loss.
AuditResult compare_counts(const Occupancy& before, const DeliveredTotals& delivered,
                           const Occupancy& after);

// Error failed: messages were lost.
void throw_if_lost(const QueueName& queue, const AuditResult& result, const std::string& next_step);

class QueueAudit {
public:
    // The audit does nothing for an exchange, or a stream without the plugin: neither has a count.
    QueueAudit(TransferTarget& target, QueueName queue, const AnyQueueType& type,
               Destination destination = Destination::queue);

    // For a restore. `planned` supplies the limits that the target does not report. With
    // `allow_eviction`, evicted messages do not count as lost. Without it, add() throws Error
    // failed for a message that would evict one: the queue may have grown since the plan.
    void guard(const DropLimits& planned, bool allow_eviction);

    // Call it before the message is delivered: the first call counts the queue.
    void add(const Message& message);
    // Call it when the queue has confirmed everything.
    AuditResult finish();

private:
    enum class OnEviction { report, prevent, accept };

    std::optional<Occupancy> with_planned_limits(std::optional<Occupancy> queue) const;
    void prevent_eviction(const Message& message);

    TransferTarget& target_;
    QueueName queue_;
    bool is_stream_;
    SizeRule size_rule_;
    bool countable_;
    std::optional<Occupancy> before_;
    std::chrono::steady_clock::time_point began_;
    DeliveredTotals delivered_;
    DropLimits planned_;
    OnEviction on_eviction_ = OnEviction::report;
    QueueLoad load_;
};

}  // namespace hot_backup
