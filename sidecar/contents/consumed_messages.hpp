// Consumed messages: follows the quorum queues of one name through the Raft logs of successive
// backups.
//
// A queue that is deleted and declared again has a new log. The old one is known by its members'
// UIDs, and stays in the write-ahead logs for a while.
#pragma once

#include "sidecar/contents/distinct_messages.hpp"
#include "sidecar/rabbitmq/queue/log_follower.hpp"

#include <list>

namespace hot_backup {

class ConsumedMessages {
public:
    // The filter outlives it. `tracks`: last_seen() will be used, which costs memory for each
    // message.
    ConsumedMessages(const MessageFilter& filter, QueueName queue, bool tracks,
                     std::function<void(const Error&)> report_gap)
        : filter_(filter),
          queue_(std::move(queue)),
          tracks_(tracks),
          report_gap_(std::move(report_gap)) {}

    // Whether the next backup matters even if it has no such queue.
    bool is_following() const noexcept { return !logs_.empty(); }

    // `files` is used until next() returns nothing. `previous`: the instant of the backup before,
    // if one was read. Throws like BackupQueues::open().
    void begin(BackupQueues& files, std::size_t backup, Timestamp instant,
               std::optional<Timestamp> previous);
    // As in DistinctMessages.
    std::optional<Message> next();
    // The last backup that has the bytes of the `number`th message.
    Sighting last_seen(std::size_t number) const { return {last_backups_.at(number), 0}; }

private:
    struct Log {
        std::set<std::string> uids;
        LogFollower follower;
        std::vector<std::pair<std::uint64_t, std::size_t>> tracked = {};  // indexes and numbers
        bool is_gone = false;
    };

    LogFollower make_follower(std::optional<Timestamp> previous) const;

    const MessageFilter& filter_;
    QueueName queue_;
    bool tracks_;
    std::function<void(const Error&)> report_gap_;
    std::list<Log> logs_;  // the oldest first
    std::vector<std::size_t> last_backups_;

    // Of the current backup.
    std::list<Log>::iterator reading_;
    std::size_t backup_ = 0;
    RabbitmqVersion version_;
};

}  // namespace hot_backup
