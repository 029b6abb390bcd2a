// Replay context: state shared by all queue replays while a period's backups are read in order.
#pragma once

#include "sidecar/contents/replay/backup_chain.hpp"
#include "sidecar/contents/replay/logged_backup.hpp"
#include "sidecar/contents/replay/replay_gaps.hpp"
#include "sidecar/rabbitmq/queue/fifo_state.hpp"

namespace hot_backup {

struct ReplayedMessage {
    Message message;
    std::optional<fifo::Pid> publisher = {};
};

class ReplayContext {
public:
    struct Reports {
        std::function<void(const Error&)> gap;
        std::function<void(const std::string&)> warning;
        // Called if part of a queue is unreadable; the replay continues. Throws on a fatal error.
        std::function<void(const QueueName&, const Error&)> unreadable;
    };

    // The period and `past` outlive it.
    ReplayContext(const Period& period, BackupChain& past, Reports reports)
        : period_(period), past_(past), reports_(std::move(reports)) {}

    // Closes the current backup, before the next one takes over the caches.
    void close_backup();
    void advance(std::unique_ptr<LoggedBackup> backup, bool is_earlier);

    const Period& period() const noexcept { return period_; }
    const Reports& reports() const noexcept { return reports_; }

    // The backups before the period.
    BackupChain& past() const noexcept { return past_; }
    LoggedBackup& backup() const { return *backup_; }
    // The previous backup; null while the first one is read.
    LoggedBackup* previous() const noexcept { return previous_.get(); }
    // The last backup before this one that includes the node; null if none was read.
    std::shared_ptr<LoggedBackup> last_backup_of(const std::string& node) const;
    bool is_earlier() const noexcept { return backups_in_period_ == 0; }
    // Whether `since` is between the previous backup and this one.
    bool is_start() const noexcept { return backups_in_period_ == 1 && period_.since; }
    // Whether the broker's data was replaced since the previous backup, so indexes start again.
    bool is_new_timeline() const noexcept { return is_new_timeline_; }

    bool is_restorer(const fifo::Pid& publisher) const { return restorers_.contains(publisher); }

    // Adds the times in [from, to] at which the node did not log that classic queue.
    void add_node_gaps(ReplayGaps& gaps, const std::string& node, Timestamp from,
                       Timestamp to) const;

private:
    struct Covered {
        Timestamp from;
        Timestamp to;
        std::string pattern;
    };
    struct NodeCoverage {
        std::vector<Covered> covered;
        std::vector<LogGap> gaps;
    };
    void add_coverage(const LoggedBackup::Slice& slice);

    const Period& period_;
    BackupChain& past_;
    Reports reports_;
    std::shared_ptr<LoggedBackup> backup_;
    std::shared_ptr<LoggedBackup> previous_;
    std::map<std::string, std::shared_ptr<LoggedBackup>> last_backups_;  // by node
    std::size_t backups_in_period_ = 0;
    bool is_new_timeline_ = false;
    std::map<std::string, NodeCoverage> nodes_;
    std::set<fifo::Pid> restorers_;
};

}  // namespace hot_backup
