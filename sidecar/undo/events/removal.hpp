// Removal: an event that took messages or a definition from a broker, as its backups show it.
#pragma once

#include "sidecar/contents/queue_result.hpp"
#include "sidecar/contents/replay/backup_chain.hpp"
#include "sidecar/message_log/inventory.hpp"
#include "sidecar/rabbitmq/queue/fifo_state.hpp"
#include "sidecar/undo/events/traffic.hpp"
#include "sidecar/undo/log/discard.hpp"

namespace hot_backup {

// It refers to the BackupChain in which its removal was found.
struct RemovedMessages {
    QueueResult result;
    std::uint64_t count = 0;
    std::size_t oldest_backup = 0;
    std::function<std::unique_ptr<MessageSource>()> open;
    HeldMessages held = {};  // by consumers, at a deletion
    bool has_unknown_order = false;

    // Adds a gap if not only the order is unknown.
    void note_shuffle(fifo::Shuffle shuffle);
};

struct RemovalEvent {
    enum class Object { queue, exchange, vhost };
    // A drop is a backlog that vanished between two backups, perhaps to consumers; or all bindings
    // of an exchange, or all queues of a vhost. A discard is always recorded, at the time of its
    // last message. A withdrawal is what a client fetched or moved.
    enum class Kind { purge, deletion, drop, discard, withdrawal };

    Object object = Object::queue;
    Kind kind = Kind::deletion;
    QueueName name;  // a vhost has no `name.name`
    AnyQueueType type = {};
    // Equal if a log has recorded the event. Otherwise the times of the backups around it.
    Timestamp from = {};
    Timestamp to = {};
    std::uint64_t position = 0;  // in that log
    std::size_t before = 0;      // those backups, in the chain; equal if it precedes the first
    std::size_t after = 0;
    std::optional<std::uint64_t> messages = {};
    bool may_be_transient = false;  // a drop that the later backup's omissions could explain
    bool is_consumed = false;       // a drop that the broker's counters attribute to consumers
    std::function<RemovedMessages()> locate = {};  // only of a queue
    // Only of that kind. After a search, `dead_letters` means that a queue may have the messages.
    std::optional<Discard> discard = {};
    bool is_expiry = false;                            // a deletion by the setting `expires`
    std::optional<DeadLetterRoute> failed_route = {};  // which a discard's messages took
    std::string declaration = {};                      // as in RemovalHead
    bool is_routine = false;                           // see routine.hpp
    bool is_by_restart = false;                        // a drop of transient messages

    bool is_at_delivery_limit() const noexcept {
        return discard && discard->cause == Discard::Cause::delivery_limit;
    }
    bool is_recorded() const noexcept { return from == to; }
    // Whether a log or the broker's counters show which messages it removed.
    bool is_proven() const noexcept { return is_recorded() || kind == Kind::purge; }
    // Eight hexadecimal digits, which are the same in every search.
    std::string id() const;
};

std::string name_of(RemovalEvent::Kind kind);
std::string name_of(RemovalEvent::Object object);
// Such as "the purge of queue q in vhost / at 2026-12-18 14:05:00 +01:00".
std::string describe(const RemovalEvent& removal);

struct LimitChanges;

// The time between two backups of a chain, for one queue. Both backups have its members.
struct BackupInterval {
    BackupChain& chain;
    QueueName queue;
    std::size_t before = 0;
    std::size_t after = 0;
    std::shared_ptr<LoggedBackup> earlier;  // null before the first backup
    std::shared_ptr<LoggedBackup> later;
    std::vector<std::shared_ptr<LoggedBackup>> between = {};  // with the log of a minority
    LimitChanges* limit_changes = nullptr;                    // a cache for the whole search

    Timestamp from() const { return earlier ? earlier->set().instant : Timestamp(); }
    Timestamp to() const { return later->set().instant; }
    bool had_type(QueueType type) const {
        return earlier && earlier->files().has_type(queue, type);
    }
    QueueTraffic traffic() const;
    RemovalEvent recorded(RemovalEvent::Kind kind, QueueType type, Timestamp time,
                          std::uint64_t position) const {
        return {
            RemovalEvent::Object::queue, kind, queue, type, time, time, position, before, after};
    }
};

// The interval that ends with this backup, which has the queue's members.
BackupInterval interval_before(BackupChain& chain, const QueueName& queue, std::size_t backup);

// The cause of an unobserved time that the operator has chosen.
inline constexpr const char* excluded_from_undo_log = "undo_log.exclude matched the queue";

struct FoundRemovals {
    std::vector<RemovalEvent> removals;
    std::vector<ResultGap> unobserved;  // times in which no log would show one
    // At most how many messages an event in those times removed, by the counters. None: unknown.
    std::optional<std::uint64_t> unexplained = {};
    bool shows_discards = true;  // a log that records them covers the whole time
    // A time in which the broker may have discarded messages that no event has.
    std::optional<ResultGap> unrecorded_discard = {};
};

// Null if it is unreadable. The logs of the next backup then show a gap.
std::shared_ptr<LoggedBackup> open_if_readable(BackupChain& chain, std::size_t index);

// What the undo log shows. Nothing if no backup of the interval has it.
std::optional<FoundRemovals> find_logged_removals(const BackupInterval& interval);
// The discards in the undo tables of one of the interval's backups, which has this index.
std::vector<RemovalEvent> find_logged_discards(const BackupInterval& interval, LoggedBackup& backup,
                                               std::size_t index);
// Removes what was dead-lettered into a queue, and adds each discard's doubts to its result.
void keep_lost_discards(BackupChain& chain, std::vector<RemovalEvent>& events);
// Each adds what one source shows.
void find_classic_removals(const BackupInterval& interval, FoundRemovals& found);
void find_quorum_removals(const BackupInterval& interval, FoundRemovals& found);
// Compares the two images, for what the logs have not explained. Call it last.
void infer_removal(const BackupInterval& interval, FoundRemovals& found);

// Since when a quorum queue's log in this backup proves that it was not purged, and discarded
// nothing. It looks no further back than `since`.
Timestamp unpurged_since(LoggedBackup& backup, const QueueName& queue, Timestamp since);

}  // namespace hot_backup
