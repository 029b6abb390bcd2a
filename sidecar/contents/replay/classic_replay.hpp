// Classic replay: follows the classic queues of one name through the slices of successive backups.
//
// The tap records no acknowledgements. So the replay starts with the backlog of the backup before
// the period, or at the last moment before the period at which the queue was empty. Where a slice
// has a gap, the backup's image supplies the messages that were still waiting.
#pragma once

#include "sidecar/contents/replay/distinct_messages.hpp"
#include "sidecar/contents/replay/inventory_search.hpp"
#include "sidecar/contents/replay/replay_context.hpp"

#include <unordered_map>

namespace hot_backup {

// A message's identity, which is the same in a slice, in an image, and after a restore.
std::uint64_t replay_identity(const Message& message);

class ClassicReplay {
public:
    // The arguments must outlive it. The filter is a hint: rejected messages may still be returned.
    ClassicReplay(const ReplayContext& context, ReplayGaps& gaps, const MessageFilter& filter)
        : context_(context), gaps_(gaps), filter_(filter) {}

    // Whether the next backup matters even if it has no such queue.
    bool is_following() const noexcept { return exists_; }

    // Starts reading the context's current backup.
    void begin();
    // After an Error, the next call continues after the message that caused it.
    std::optional<ReplayedMessage> next();
    // Adds the gaps of the queue's nodes up to the context's backup. Needed after the last one.
    void check_nodes();

private:
    // A period in which the queue was on one node. It lasts until the next one begins.
    struct Residence {
        std::string node;
        Timestamp first_seen;
        Timestamp last_seen;
    };
    // Messages of the image that no slice has.
    struct Supplement {
        std::unique_ptr<BackupQueue> image;
        std::vector<bool> is_missing;                                // by position
        std::unordered_map<std::uint64_t, std::uint64_t> positions;  // the first, by identity
        std::uint64_t next = 0;
        std::uint64_t due = 0;  // messages before this position precede held_
    };

    void note_residence(const std::string& node, Timestamp from, Timestamp to);
    bool check_slices();
    Timestamp last_empty(const std::vector<LoggedBackup::Log>& runs) const;
    std::unique_ptr<BackupQueue> open_image(LoggedBackup* backup) const;
    void begin_at_start();
    bool find_backlog(const LoggedBackup::Log& run, bool is_flushed);
    bool lacks_last_message(const SliceReader& run) const;
    void begin_unlogged();
    void find_supplement();
    std::optional<ReplayedMessage> next_tapped();
    std::optional<ReplayedMessage> next_missing();
    void warn_of_early_start();

    const ReplayContext& context_;
    const Period& period_ = context_.period();
    ReplayGaps& gaps_;
    const MessageFilter& filter_;
    const QueueName& queue_ = gaps_.queue();
    std::vector<Residence> residences_;
    std::map<std::string, std::uint64_t> read_counts_;  // by run
    std::unordered_map<std::uint64_t, std::uint64_t>
        supplied_;     // counts by identity; a late slice may repeat them
    Timestamp start_;  // earlier messages had left the queue, or are in `before_`
    Timestamp last_gap_end_;
    Timestamp checked_until_ = period_.gaps_since(queue_);
    std::optional<DistinctMessages> unlogged_;  // while the backups have no run of the queue
    bool exists_ = false;
    bool has_warned_ = false;

    // State for the current backup.
    RabbitmqVersion version_;
    std::unique_ptr<BackupQueue> before_;    // in the previous backup, at the start of the period
    std::optional<PlacedMessages> backlog_;  // replaces `before_` if there is an inventory
    std::unique_ptr<BackupQueue> image_;     // read by `unlogged_`
    std::vector<LoggedBackup::Log> runs_;
    std::size_t next_run_ = 0;
    Supplement supplement_;
    std::optional<ReplayedMessage> held_;
};

}  // namespace hot_backup
