// Wanted messages: those of a source queue that a restore delivers, in the order of delivery.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

// What the reading of all queues of a restore depends on. The references outlive its users.
struct ReadingRules {
    TransferTarget& target;
    const MessageChoice& choice;
    std::string rabbitmq_version;  // of the backup
    bool keep_deadlines = false;
    bool only_missing = false;  // as PlannedQueue::only_missing, for all queues
};

class WantedMessages final : public MessageSource {
public:
    // The chosen messages without the queue's `skipped` ones. For --missing, it reads the live
    // queue, and leaves out those that are there.
    WantedMessages(QueueSource& source, const PlannedQueue& queue, const ReadingRules& rules,
                   const Poll& poll);

    std::optional<Message> next() override;
    WorkDone work_done() const override { return chosen_.work_done(); }

    const ChosenMessages& chosen() const noexcept { return chosen_; }
    // Whether the source omits or reorders messages of the queue.
    bool is_renumbered() const { return reader_->number_in_queue().has_value(); }
    // The messages left out so far because the queue has them. None: it leaves none out.
    std::optional<PresentCounts> present() const;

private:
    bool is_skipped(std::uint64_t number);

    std::unique_ptr<MessageSource> reader_;
    ChosenMessages chosen_;
    std::optional<MissingMessages> missing_;
    std::shared_ptr<const SkippedMessages> skipped_;
    Poll poll_;
    std::uint64_t number_ = 0;
    std::uint64_t left_out_ = 0;
    std::size_t range_ = 0;  // the first one that does not end before the message
};

// The fingerprints of what the target's queue holds now, comparable with the source's messages.
LiveMessages read_live_messages(const PlannedQueue& queue, const QueueSource& source,
                                const ReadingRules& rules);

}  // namespace hot_backup
