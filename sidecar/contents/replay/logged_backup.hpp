// Logged backup: a backup's queues together with its slices of both logs, opened on demand.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/dead_letter_routes.hpp"
#include "sidecar/contents/queue_flow.hpp"
#include "sidecar/contents/queue_result.hpp"
#include "sidecar/contents/recorded_counts.hpp"
#include "sidecar/message_log/slice_reader.hpp"
#include "sidecar/undo/log/raft_outline.hpp"
#include "sidecar/undo/log/undo_table.hpp"

#include <list>

namespace hot_backup {

class LoggedBackup {
public:
    struct Slice {
        const Summary* summary = nullptr;  // of its node
        Timestamp from;
        std::string pattern;
        DataDirectory* files = nullptr;
        SliceTable table;

        // Those of a classic queue, and of the whole node.
        std::vector<ResultGap> gaps_of(const QueueName& queue) const;
    };
    struct Log {
        const Slice* slice = nullptr;
        std::shared_ptr<const SliceReader> entries;
    };
    struct UndoLog {
        DataDirectory* files = nullptr;
        UndoTable table;
    };
    struct Options {
        BackupDirectory::BeforeRead before_read;
        NodeCaches* caches = nullptr;
        MinorityWarning minority = {};
        // Called if a slice's table is unreadable. The backup then counts as lacking that slice.
        std::function<void(const Error&)> unreadable = {};
        SharedContents* shared = nullptr;
    };

    LoggedBackup(BackupSet backup, Options options)
        : backup_(std::move(backup)), options_(std::move(options)) {}

    const BackupSet& set() const noexcept { return backup_; }
    BackupQueues& files();
    const RecordedCounts& recorded() { return recorded_ ? *recorded_ : recorded_.emplace(backup_); }
    const BackupFlow& flow() { return flow_ ? *flow_ : flow_.emplace(read_flow(backup_)); }
    const DeadLetterRoutes& routes();
    const std::list<Slice>& slices();
    // Null if the backup lacks the node, or a slice of it whose pattern selects the queue.
    const Summary* node(const std::string& name) const;
    const Slice* slice_of(const std::string& name, const QueueName& queue);
    // The queues that have messages or gaps of this period in its slices.
    std::set<QueueName> active_queues(Timestamp from = {}, Timestamp to = Timestamp::max());
    bool has_log(const QueueName& queue);
    // The queue's logs, ordered by the time when they were opened.
    std::vector<Log> logs_of(const QueueName& queue, bool of_quorum_queue);
    // Whether the slice begins where this backup's slice of the same node ends.
    bool is_continued_by(const Slice& slice) const;
    // By node. One whose table is unreadable counts as lacking it.
    const std::map<std::string, UndoLog>& undo_logs();
    // By node, if it has a valid one. Error damaged.
    const std::map<std::string, RaftOutline>& outlines();
    // The queues that either log names, even if no backup defines them.
    std::set<QueueName> logged_queues();

    // Frees its memory, and leaves the caches to the next backup. It can be opened again.
    void close();

private:
    BackupSet backup_;
    Options options_;
    std::optional<BackupQueues> files_;
    std::optional<RecordedCounts> recorded_;
    std::optional<BackupFlow> flow_;
    std::optional<DeadLetterRoutes> routes_;
    std::optional<std::list<Slice>> slices_;
    std::optional<std::map<std::string, UndoLog>> undo_logs_;
    std::optional<std::map<std::string, RaftOutline>> outlines_;
    std::multimap<QueueName, std::pair<const Slice*, std::size_t>> logs_;
};

// Whether an error concerns only the backup that was being read, so that the others can still be.
bool is_about_backup(const Error& error);
// The cause of a gap between two slices.
std::string no_log_of(const std::string& node);

}  // namespace hot_backup
