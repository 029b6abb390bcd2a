// Queue transfer: reads one queue of a restore, delivers its messages, and checks the result.
#pragma once

#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/transfer/restore/dead_letter_paths.hpp"
#include "sidecar/transfer/restore/journaled_delivery.hpp"
#include "sidecar/transfer/restore/legacy_records.hpp"
#include "sidecar/transfer/restore/queue_keeper.hpp"
#include "sidecar/transfer/target/deadlines.hpp"

namespace hot_backup {

// The queues that have been sent, and whose confirms may be outstanding.
class EarlierQueues {
public:
    virtual ~EarlierQueues() = default;

    virtual void complete_all() = 0;
    // `bytes` is the total that the restore has sent.
    virtual void complete_overdue(std::uint64_t bytes) = 0;
};

// What the queues of one restore share. Only one of them sends at a time.
struct TransferContext {
    const TransferPlan& plan;
    const TransferSources& sources;
    TransferTarget& target;
    Journal& journal;
    const TransferOptions& options;
    TransferListener& listener;
    EarlierQueues& earlier;
    QueueKeeper keeper{target, plan};
    Deadlines deadlines{target, options.keep_deadlines};
    RateLimiter limiter{options.rate_limit};
    std::optional<DeadLetterPaths> paths = {};  // built when they are first needed
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
};

class QueueTransfer final : DeliveryListener {
public:
    // Both outlive it.
    QueueTransfer(TransferContext& shared, const PlannedQueue& queue);

    // Whether it may be sent before earlier queues are complete, and completed after later ones
    // are sent. send() may find that it may not.
    bool overlaps() const { return overlaps_; }

    void send();
    // After send(): waits until the queue has everything, and journals that without a sync.
    void await_confirms();
    // Does that too, then counts the queue and reports its outcome.
    void complete(const std::function<void(const QueueOutcome&)>& finished);
    // After an Error: withdraws a new queue that got nothing. Throws if the target is lost.
    void give_up();

private:
    bool only_missing() const { return shared_.options.missing || queue_.only_missing; }
    std::unique_ptr<StreamDelivery> begin_stream();
    QueueConsumers consumers() const;
    void move_messages();
    void keep_routing_key(const Message& message, QueueDelivery& delivery);
    bool has_same_path_without_key(const Message& message);
    void throw_if_refused(const QueueName& queue, const QueueJournal& entry) const;
    void throttle(std::size_t bytes);

    void poll() override;
    void adding(const Message& message) override;
    MessageFate adapt(Message& message, QueueDelivery& delivery) override;
    void added() override;
    void confirmed(std::uint64_t position) override;
    void blocked(const std::vector<std::string>& alarms) override;
    void refused(const std::string& reason) override;

    TransferContext& shared_;
    const PlannedQueue& queue_;
    QueueSource& source_;
    const MessageChoice& choice_;
    QueueAudit audit_;
    Journal unstored_;  // positions among the missing messages are valid for only one attempt
    std::optional<JournaledDelivery> delivery_;
    const ChosenMessages* chosen_ = nullptr;  // valid during send()
    QueueOutcome outcome_;
    LegacyRecords legacy_records_;
    std::uint64_t confirmed_ = 0;
    std::size_t refused_earlier_ = 0;
    bool overlaps_ = false;
    bool is_sending_ = false;
    bool has_deadlines_ = false;
    bool lacks_routing_keys_ = false;
    std::string key_refusal_;  // why the routing keys cannot be kept
    std::string refusal_;      // why the target last refused a message
};

}  // namespace hot_backup
