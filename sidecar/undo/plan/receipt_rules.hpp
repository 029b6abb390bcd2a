// Receipt rules: what the earlier restores into a queue mean for the undo of one of its events.
// They read neither backups nor the broker. `receipts` are those of one queue, oldest first.
#pragma once

#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// A receipt is about the event that it names. It is also about an inferred event that overlaps
// that one, because deleting backups widens the time of such an event, and changes its ID.
bool is_about(const Receipt& receipt, const RemovalEvent& event);

// An event is undone if the last attempt at it has finished. Returns the receipt of that attempt.
std::optional<Receipt> find_undo(const std::vector<Receipt>& receipts, const RemovalEvent& event);

// The gaps of an event that is already undone: none if that undo was exact, else at least one.
// `result` is what the backups prove today.
std::vector<ResultGap> gaps_of_earlier_undo(const Receipt& undo, const RemovalEvent& event,
                                            const QueueResult& result);

enum class OwnAttempts {
    count,
    ignore,  // the user repeats the undo on purpose, or a journal resumes it exactly
};

// How many of the event's messages other restores may have delivered. None: an unknown number,
// because one of them has not finished.
std::optional<std::uint64_t> restored_since(const RemovalEvent& event,
                                            const std::vector<Receipt>& receipts,
                                            OwnAttempts own_attempts);

// The same for several events of the queue that are undone together.
std::optional<std::uint64_t> restored_since_any(const std::vector<RemovalEvent>& events,
                                                std::vector<Receipt> receipts,
                                                OwnAttempts own_attempts);

// Whether a later event may have removed messages of an earlier one again.
bool may_repeat_messages(const RemovalEvent& earlier, const RemovalEvent& later,
                         const std::vector<Receipt>& receipts);

// An undo skips the messages that the live queue has only if some of the event's may be there.
// Otherwise it must not compare: a message that the queue kept may equal a removed one.
bool may_be_in_queue(const RemovalEvent& event, std::optional<std::uint64_t> restored);

}  // namespace hot_backup
