// Period reader: the messages that queues had in any backup of a period, each once, by backup, then
// by queue, then by position. A stream's messages are chosen by their own time, and so are those
// that are replayed from a log.
//
// The cost is about that of the stored data: a queue whose files have not changed is not opened,
// the readers scan only what has changed (NodeCache), and so does DistinctMessages. A classic queue
// that is not logged is not even looked at until its files change (QueueWatch).
#pragma once

#include "sidecar/contents/replay/distinct_messages.hpp"
#include "sidecar/contents/replay/period.hpp"
#include "sidecar/contents/replay/queue_replay.hpp"
#include "sidecar/contents/replay/queue_watch.hpp"

namespace hot_backup {

class PeriodReader final : public MessageSource {
public:
    struct Callbacks {
        // The queues to read, among those that a backup defines and those in its slices, sorted.
        // Not asked again while both stay the same.
        std::function<std::vector<QueueName>(Snapshot& metadata,
                                             const std::set<QueueName>& in_slices)>
            choose;
        MakeMessageTest make_test;  // none: all messages
        // Called if a backup, a queue or some messages cannot be read. The error names them.
        std::function<void(const Error&)> left_out;
        // As in BackupDirectory; also called with 0 for each queue.
        BackupDirectory::BeforeRead before_read;
        // Called at the end for matches that may be wrong. Without it, the copies in a recreated
        // stream count as distinct messages.
        std::function<void(const std::string&)> warning = {};
        MinorityWarning minority = {};
        // Required if the period reads logs.
        std::function<void(const Error&)> gap = {};
        std::function<void(const std::string&)> log_warning = {};
        bool tracks_consumed = false;  // for last_seen()
        // Called at the end for each queue.
        std::function<void(QueueResult)> result = {};
    };
    struct Backup {
        std::string id;
        Timestamp instant;
    };

    // The repositories outlive it.
    PeriodReader(const std::vector<Repository>& repositories, Period period, Callbacks callbacks,
                 std::optional<MessageKey> key = {});

    std::optional<Message> next() override;
    WorkDone work_done() const override;
    // The queue of the message that next() returned.
    const QueueName& queue() const { return chosen_.at(next_queue_ - 1).queue; }
    bool is_from_log() const { return chosen_.at(next_queue_ - 1).from_log; }
    // The backups opened so far. The last one contains the message that next() returned.
    const std::vector<Backup>& backups() const noexcept { return backups_; }
    // The last sighting of the queue's `number`th message (from 0) returned by next(). Messages
    // from its log are numbered separately and have no position.
    Sighting last_seen(const QueueName& name, std::size_t number, bool from_log = false);

private:
    struct Followed {
        Followed(const MessageFilter& filter, const std::string& name) : messages(filter, name) {}
        DistinctMessages messages;
        std::optional<Digest> fingerprint;  // of its files, if its last pass read all of them
        bool uses_shared_store = false;
        bool is_stream = true;                    // in all backups
        std::optional<std::uint64_t> stream_end;  // of a logged stream
    };
    struct Chosen {
        QueueName queue;
        bool from_log = false;
    };

    bool open_next_backup();
    void update_choice(bool is_later);
    void end_watch(const std::set<QueueName>& names);
    void watch_if_classic(const QueueName& name);
    std::vector<Chosen> choose_queues(bool is_earlier, bool is_later);
    bool is_replayed(const QueueName& name);
    BackupQueues& files() { return context_.backup().files(); }
    const std::string& backup_id() const { return context_.backup().set().id; }
    void open_log(const QueueName& name);
    void open_next_queue();
    ReplayGaps& gaps_of(const QueueName& name);
    void prove_current(const QueueName& name);
    void check_deleted_streams();
    QueueResult conclude(ReplayGaps& gaps);
    void check_stream(const QueueName& name);
    std::optional<Message> read_queue();
    void warn_once(const std::function<void(const std::string&)>& warn, const std::string& text);
    void finish();
    void report(const Error& error, const std::string& what, const QueueName* name = nullptr);
    void report_queue(const Error& error);

    const std::vector<Repository>& repositories_;
    Period period_;
    std::vector<std::string> ids_ = period_.all_backups();
    Callbacks callbacks_;
    MessageFilter filter_;
    NodeCaches caches_;
    BackupChain past_;
    ReplayContext context_;
    std::map<QueueName, ReplayGaps> gaps_;
    std::vector<ResultGap> unreadable_;         // whole backups
    std::map<QueueName, std::string> streams_;  // the directories of those in the last backup
    std::map<QueueName, Followed> followed_;
    std::map<QueueName, QueueReplay> logged_;
    std::vector<Backup> backups_;
    std::size_t next_backup_ = 0;
    std::pair<Digest, std::vector<QueueName>> last_choice_;  // with BackupQueues::queues_digest()
    std::set<QueueName> in_slices_;                          // the input to last_choice_
    // Each queue that was ever chosen is in one of these. A watched one is unchanged up to the last
    // of backups_.
    QueueWatch watched_;
    std::set<QueueName> unwatched_;
    bool is_finished_ = false;
    std::set<std::string> warnings_;  // already reported

    // State for the current backup.
    std::vector<Chosen> chosen_;
    std::size_t next_queue_ = 0;
    bool complete_ = false;

    // State for the current queue.
    std::unique_ptr<BackupQueue> open_;
    Followed* following_ = nullptr;
    QueueReplay* log_ = nullptr;  // used instead of open_ and following_
    bool damaged_ = false;
};

}  // namespace hot_backup
