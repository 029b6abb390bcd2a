// Quorum replay: follows the quorum queues of one name through successive backups. It returns the
// backlog at the start of the period, then the messages enqueued during it.
//
// It reads the slices of the message log, and the Raft logs in a backup's image only where those do
// not suffice. A queue that is deleted and declared again has a new log, with other UIDs.
#pragma once

#include "sidecar/contents/replay/replay_context.hpp"
#include "sidecar/rabbitmq/queue/log_follower.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"

#include <list>

namespace hot_backup {

class QuorumReplay {
public:
    // Both outlive it.
    QuorumReplay(const ReplayContext& context, ReplayGaps& gaps) : context_(context), gaps_(gaps) {}

    // Whether the next backup matters even if it has no such queue.
    bool is_following() const noexcept { return !logs_.empty(); }

    // Starts reading the context's current backup.
    void begin();
    // After an Error, the next call continues after the entry that caused it.
    std::optional<ReplayedMessage> next();
    // Keeps `*last_backup` at the last backup whose image has the message that next() returned.
    void track(std::size_t* last_backup) {
        reading_->tracked.emplace_back(last_index_, last_backup);
    }
    void update_tracked(std::size_t backup) const;
    // Call after the last backup: reports a gap if members are still missing.
    void finish() const;

private:
    struct Log {
        LogFollower follower;
        std::set<std::string> uids = {};
        std::set<Timestamp> opened = {};  // as in SlicedLog; the members agree, barring an election
        bool is_started = false;
        std::vector<std::pair<std::uint64_t, std::size_t*>> tracked = {};

        // State in the current backup.
        bool exists = false;
        bool is_gone = false;
        std::vector<LoggedBackup::Log> slices = {};
        MergedLog entries = {};
        std::optional<QuorumMessages> waiting = {};  // at the start of the period
        std::size_t next_waiting = 0;
    };

    Log& add_log();
    Log* find_log(const std::string& uid, Timestamp opened);
    void assign_members();
    void begin(Log& log);
    bool add_slices(Log& log) const;
    std::optional<std::vector<std::uint64_t>> add_images(Log& log);
    std::shared_ptr<RaLog> open_image(LoggedBackup* backup, const Log& log) const;
    std::optional<PastState> state_at_start(const Log& log, const RaLog* before) const;
    void start(Log& log, const RaLog* before);
    std::optional<ReplayedMessage> next_of(Log& log);

    const ReplayContext& context_;
    const Period& period_ = context_.period();
    ReplayGaps& gaps_;
    const QueueName& queue_ = gaps_.queue();
    std::list<Log> logs_;            // the oldest first
    std::set<std::string> retired_;  // the UIDs of logs that have ended
    std::optional<std::pair<Timestamp, std::string>> lacks_members_;  // start time and error text
    bool has_existed_ = false;                                        // at the start of the period

    std::list<Log>::iterator reading_;
    std::uint64_t last_index_ = 0;
    RabbitmqVersion version_;
};

}  // namespace hot_backup
