// Restore account: what a job has proven about each queue that it was asked for. A queue is
// complete only if its source has vouched for its messages, and its delivery has finished.
#pragma once

#include "sidecar/base/random_uuid.hpp"
#include "sidecar/contents/queue_result.hpp"
#include "sidecar/transfer/restore/restore_request.hpp"

namespace hot_backup {

class RestoreAccount {
public:
    // Both outlive it.
    RestoreAccount(const RestoreRequest& request, TransferTarget& target)
        : request_(request), target_(target) {}

    // Queues have their names in the backup. `asked` has the period of the request.
    void expect(const QueueResult& asked) { queues_.try_emplace(asked.queue, Entry{asked}); }
    void vouch(QueueResult result);
    bool is_vouched(const QueueName& queue) const { return queues_.at(queue).is_vouched; }
    void add_gap(const QueueName& queue, const std::string& cause);
    // `present`: the messages that the target already had.
    void finish(const QueueName& queue, std::uint64_t present = 0);
    bool is_finished(const QueueName& queue) const { return queues_.at(queue).is_finished; }
    std::vector<QueueResult> results() const;

    // `records` has what the job knows of each target queue and delaying exchange beforehand, by
    // the name of its receipts.
    void begin_deliveries(const TransferPlan& plan, const ReceiptJob& job,
                          const std::map<QueueName, DeliveryRecord>& records);
    void sending(const QueueName& to) { sent_.insert(to); }
    void delivered(const QueueOutcome& outcome);
    void end_deliveries();
    // After an interruption, so that the queues that it has not reached are not left in doubt.
    void abandon_deliveries(const Error& cause);

private:
    struct Entry {
        QueueResult result;
        std::vector<std::string> losses = {};
        bool is_vouched = false;
        bool is_finished = false;
    };

    static QueueResult result_of(const Entry& entry);
    void complete_undo_receipts(const QueueOutcome& outcome);
    std::vector<Receipt> final_receipts(const QueueName& queue) const;
    void write_receipts(bool is_final);

    const RestoreRequest& request_;
    TransferTarget& target_;
    std::map<QueueName, Entry> queues_;
    std::string job_ = random_uuid();
    // By target queue. An undo has one for each event.
    std::map<QueueName, std::vector<Receipt>> receipts_;
    std::set<QueueName> sent_;
};

// The error for a result with a gap.
Error incomplete_result(const QueueResult& result, const std::string& hint);

}  // namespace hot_backup
