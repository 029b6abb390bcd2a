// Known messages: decides what a target queue already has, so that a restore adds nothing twice.
// docs/reference/restore-queue-rules.md, "No duplicates".
//
// A message is known if the live queue has it, or if a receipt or the journal shows that a restore
// has delivered it. Where the evidence is not conclusive, the queue gets nothing.
#pragma once

#include "sidecar/transfer/restore/earlier_restores.hpp"
#include "sidecar/transfer/restore/restore_source.hpp"
#include "sidecar/transfer/restore/wanted_messages.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// The messages that a restore has chosen for one queue.
struct QueueSelection {
    const PlannedQueue& queue;
    QueueSource* source;    // null: only a sandbox can read them, and only once
    std::string selection;  // as in DeliveryRecord
    Timestamp since;        // as in NewRestore
};

class KnownMessages {
public:
    // The references, and those of `job` and `rules`, outlive it.
    KnownMessages(SourceContext job, const ReadingRules& rules, const Receipts& receipts,
                  NewRestore restore)
        : job_(std::move(job)), rules_(rules), receipts_(receipts), restore_(std::move(restore)) {}

    // What an earlier attempt decided, if it has begun the queue and can resume: exactly, or with
    // messages that may be duplicated if the caller accepts that.
    std::optional<SkippedMessages> resume(const QueueSelection& chosen, bool accepts_doubt) const;
    // Error failed: it cannot tell. Errors of the source are passed on.
    SkippedMessages decide(const QueueSelection& chosen) const;
    // Whether clients have written to the stream, so that its history cannot have its offsets.
    bool is_stream_in_use(const QueueSelection& chosen) const;
    // Clears `wanted` if they were restored, or sets an obstacle. Delayed messages cannot be
    // compared with the live ones.
    void decide(DelayedMessages& delayed, const std::string& selection) const;
    // How many messages consumers have taken from the queue since a restore first delivered to it.
    std::uint64_t consumed_since_restore(const QueueName& queue) const;
    bool were_consumed(std::uint64_t messages, const Receipt& restore,
                       const QueueName& queue) const;

private:
    struct Interruption {
        SkippedMessages skipped;
        std::uint64_t confirmed = 0;  // positions, as in QueueJournal
        std::uint64_t sent = 0;
    };
    class Comparison;

    std::vector<Receipt> earlier_restores(const QueueSelection& chosen) const;
    std::optional<Interruption> find_interruption(const QueueSelection& chosen) const;
    std::string live_identity(const PlannedQueue& queue) const;
    bool is_same_stream(const QueueSelection& chosen) const;
    SkippedMessages decide_without_reading(const QueueSelection& chosen,
                                           const std::vector<Receipt>& earlier) const;

    SourceContext job_;
    const ReadingRules& rules_;
    const Receipts& receipts_;
    NewRestore restore_;
};

}  // namespace hot_backup
