// Queue replay: the messages that entered the queues of one name in a period, consumed or not.
//
// Restored messages are logged again, and are left out if the period has their originals. To find
// those, a period with restores needs 8 bytes of memory for each message.
#pragma once

#include "sidecar/contents/replay/classic_replay.hpp"
#include "sidecar/contents/replay/distinct_messages.hpp"
#include "sidecar/contents/replay/quorum_replay.hpp"

namespace hot_backup {

class QueueReplay {
public:
    // The references outlive it. `tracks`: last_seen() will be used, which costs memory
    // for each message.
    QueueReplay(const ReplayContext& context, const MessageFilter& filter, ReplayGaps& gaps,
                bool tracks)
        : context_(context), filter_(filter), gaps_(gaps), tracks_(tracks) {}

    // Whether the next backup matters even if it has no such queue.
    bool is_following() const noexcept { return quorum_.is_following() || classic_.is_following(); }

    // Starts reading the context's backup, numbered `backup`. Throws like BackupQueues::open().
    void begin(std::size_t backup);
    // As in DistinctMessages.
    std::optional<Message> next();
    // The last backup in which the `number`th message was read.
    Sighting last_seen(std::size_t number) const { return {last_backups_.at(number), 0}; }
    // Call after the last backup: reports anything still unaccounted for.
    void finish();

private:
    void report_rollback();
    bool skips_retry(const Message& message);
    bool is_repeat(const ReplayedMessage& replayed);

    const ReplayContext& context_;
    const Period& period_ = context_.period();
    const MessageFilter& filter_;
    ReplayGaps& gaps_;
    const QueueName& queue_ = gaps_.queue();
    bool tracks_;
    bool is_logged_ = period_.logs(queue_);
    QuorumReplay quorum_{context_, gaps_};
    ClassicReplay classic_{context_, gaps_, filter_};
    std::deque<std::size_t> last_backups_;

    std::deque<std::uint64_t> identities_;
    std::ptrdiff_t sorted_ = 0;  // sorted prefix of identities_: seen before the latest restore
    std::set<fifo::Pid> restorers_;
    std::uint64_t repeats_ = 0;
    std::uint64_t retries_ = 0;
    // To skip retries: how often an identity was given, and how often it entered at each attempt.
    std::unordered_map<std::uint64_t, std::uint64_t> given_;
    std::unordered_map<std::uint64_t, std::uint64_t> attempts_;

    // State for the current backup.
    std::size_t backup_ = 0;
    bool reads_quorum_ = false;
    int types_left_ = 0;
};

}  // namespace hot_backup
