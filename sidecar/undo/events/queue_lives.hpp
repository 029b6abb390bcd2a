// Queue lives: the Raft logs that a quorum queue's name had between two backups, and the messages
// that an event in one of them removed.
#pragma once

#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// The Raft log of one queue, from its declaration to its deletion.
struct QueueLife {
    std::vector<std::shared_ptr<LoggedBackup>> backups;  // the other members refer to their files
    std::set<std::string> uids = {};
    Timestamp opened = {};
    std::shared_ptr<RaLog> before = {};
    std::shared_ptr<RaLog> after = {};  // null: it was deleted
    std::string config = {};
    MergedLog entries = {};

    std::uint64_t last_index_before() const { return before ? before->last().second : 0; }
    // From the earlier backup, or the queue's declaration.
    fifo::State oldest_state() const;
    erlang::TermView entry(std::uint64_t index) const {
        return erlang::TermView::of_message(entries.read(index));
    }
};

// The life that the earlier backup has comes first. Throws like the queue readers.
std::vector<std::shared_ptr<QueueLife>> assemble_lives(const BackupInterval& interval);

struct RemovedEntries {
    std::shared_ptr<QueueLife> life;
    QuorumMessages backlog;
    RabbitmqVersion version;
    std::vector<std::uint64_t> positions = {};  // in the backlog
    fifo::Shuffle shuffle = fifo::Shuffle::none;
};

// RemovalEvent::locate of an event that removed `count` messages. Those that `removed` lacks are
// added to `gaps`.
std::function<RemovedMessages()> locate_entries(const BackupInterval& interval, Timestamp time,
                                                const std::shared_ptr<RemovedEntries>& removed,
                                                std::uint64_t count, std::vector<ResultGap> gaps);

}  // namespace hot_backup
