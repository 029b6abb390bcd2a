// Recent past: what the last backups of a broker show besides events. It gives a next step to a
// command that has found nothing. docs/undo.md, "If it finds nothing".
//
// These are leads, not proofs. Each search goes back from the newest backup, and ends after two
// seconds or at an unreadable backup.
#pragma once

#include "sidecar/contents/replay/backup_chain.hpp"
#include "sidecar/definitions/difference.hpp"
#include "sidecar/repository/lineage/lineage.hpp"

namespace hot_backup {

struct CountedQueue {
    std::size_t backup = 0;  // in the chain
    QueueName queue;
    std::uint64_t messages = 0;
};

struct ShrunkenQueue {
    CountedQueue before;
    std::uint64_t left = 0;  // in the next backup
};

struct RemovedDefinitions {
    std::size_t backup = 0;  // the last one that has them
    std::vector<Difference> definitions;
};

class RecentPast {
public:
    // The chain outlives it. The searches include the last backup before `since`.
    RecentPast(BackupChain& chain, Timestamp since) : chain_(chain), since_(since) {}

    std::set<QueueName> queues() const;
    // As vhosts_and_exchanges() lists them.
    std::set<QueueName> exchanges() const;
    std::optional<CountedQueue> last_omitted_transient(const QueueName& queue) const;
    // The last time that one of the queues lost ten messages, or else that one lost any.
    std::optional<ShrunkenQueue> last_shrunken(const std::vector<QueueName>& queues) const;
    // The last backup with wanted definitions that the newest one lacks.
    std::optional<RemovedDefinitions> last_removed_definitions(
        const std::function<bool(const RemovedDefinitions&)>& is_wanted) const;

private:
    // Ends when `is_found` returns true.
    void search_back(const std::function<bool(std::size_t, LoggedBackup&)>& is_found) const;

    BackupChain& chain_;
    Timestamp since_;
};

// A node that returns under another host name starts empty, and so begins a new lineage. This is
// the last backup with queues of a lineage that had ended before that of the backup `own` began.
// Null if there is none. `origins` are as assign_lineages() leaves them.
const BackupOrigin* last_backup_of_former_host(const std::vector<BackupOrigin>& origins,
                                               const std::string& own);

}  // namespace hot_backup
