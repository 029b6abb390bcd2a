// Recent past: what the last backups of a broker show besides events. It gives a next step to a
// command that has found nothing. docs/reference/undo-rules.md, "If it finds nothing".
//
// These are leads, not proofs. Each search goes back from the newest backup, and ends after two
// seconds or at an unreadable backup.
#pragma once

#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/events/withdrawals.hpp"

namespace hot_backup {

inline constexpr std::chrono::seconds lead_search_time{2};

struct CountedQueue {
    std::size_t backup = 0;  // in the chain
    QueueName queue;
    std::uint64_t messages = 0;
};

struct ShrunkenQueue {
    CountedQueue before;
    std::uint64_t left = 0;           // in the next backup, including newer messages
    std::vector<std::uint64_t> gone;  // the positions of the messages that the next backup lacks

    bool has_fallen() const { return before.messages >= left + smallest_notable_loss; }
};

struct FormerDataLead {
    BackupOrigin last_backup;
    bool has_same_name = false;
};

class RecentPast {
public:
    // The chain outlives it. The searches include the last backup before `since`.
    RecentPast(BackupChain& chain, Timestamp since) : chain_(chain), since_(since) {}

    std::set<QueueName> queues() const;
    // As vhosts_and_exchanges() lists them.
    std::set<QueueName> exchanges() const;
    std::optional<CountedQueue> last_omitted_transient(const QueueName& queue) const;
    // The last time that the depth of one of the queues fell by ten; or else that one lost ten
    // messages while others arrived; or else that one lost any.
    std::optional<ShrunkenQueue> last_shrunken(const std::vector<QueueName>& queues) const;
    // The last first, without RemovalEvent::locate.
    std::vector<Withdrawal> withdrawals(const QueueName& queue) const;
    // The last wanted backup with definitions that the newest one lacks.
    std::optional<std::size_t> last_with_removed_definitions(
        const std::function<bool(std::size_t)>& is_wanted) const;

private:
    // Ends when `is_found` returns true.
    void search_back(const std::function<bool(std::size_t, LoggedBackup&)>& is_found) const;

    BackupChain& chain_;
    Timestamp since_;
};

// A node that was reset, or returns under another host name, starts empty, and so begins a new
// lineage. This finds the last backup with queues of a lineage that had ended before that of the
// backup `own` began, unless the operator has acknowledged the change. `origins` are as
// assign_lineages() leaves them.
std::optional<FormerDataLead> find_former_data(const std::vector<BackupOrigin>& origins,
                                               const std::string& own);

}  // namespace hot_backup
