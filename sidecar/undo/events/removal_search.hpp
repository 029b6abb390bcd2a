// Removal search: goes back through the backups of a broker, and finds its events.
#pragma once

#include "sidecar/undo/events/quiet_intervals.hpp"
#include "sidecar/undo/events/quorum_discards.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// Follows one queue. The chain outlives it.
class QueueRemovalSearch {
public:
    QueueRemovalSearch(BackupChain& chain, QueueName queue, Timestamp since = {},
                       SearchPurpose purpose = SearchPurpose::undo)
        : chain_(chain), queue_(std::move(queue)), since_(since), purpose_(purpose) {}

    // What happened just before this backup, the last event first. Call it with descending indexes.
    // Throws like the queue readers.
    FoundRemovals before(std::size_t backup);

private:
    BackupChain& chain_;
    QueueName queue_;
    Timestamp since_;
    SearchPurpose purpose_;
    std::size_t searched_from_ = SIZE_MAX;  // the backup at which the searched time begins
    Timestamp unpurged_since_ = Timestamp::max();
    std::set<std::string> found_;
    LimitChanges limit_changes_;
};

// A vhost is listed like its default exchange, with an empty name.
std::set<QueueName> vhosts_and_exchanges(LoggedBackup& backup);
// The vhosts and durable exchanges that the backup before this one has, and this one lacks.
std::vector<RemovalEvent> find_deleted_definitions(BackupChain& chain, std::size_t backup);
// The queues that existed at some time between those two backups, as far as they show.
std::set<QueueName> queues_before(BackupChain& chain, std::size_t backup);

struct RemovalList {
    std::vector<RemovalEvent> removals;  // the last first, without RemovalEvent::locate
    Timestamp from;                      // the time that was searched
    Timestamp to;
};

// Stops at the first backup after the deadline, but not before it has covered `least_period`. Small
// drops, trickles at the delivery limit and empty temporary queues are left out.
RemovalList list_removals(BackupChain& chain, Timestamp since,
                          std::chrono::steady_clock::time_point deadline,
                          const std::function<void(const std::string&)>& warn,
                          std::chrono::seconds least_period = {});

struct RemovalScope {
    Timestamp since = {};
    Timestamp until = Timestamp::max();
    std::function<bool(const QueueName&)> has_queue = [](const QueueName&) { return true; };
};

struct RemovalSurvey {
    std::vector<RemovalEvent> removals = {};  // the last first; also of all exchanges and vhosts
    // The times in which a durable queue may have lost messages that no event has.
    std::map<QueueName, std::vector<ResultGap>> unobserved = {};
    std::vector<std::string> failures = {};  // "... was not searched completely: ..."
};

// The events of the list, and trickles, whose time overlaps the period, with RemovalEvent::locate.
RemovalSurvey survey_removals(BackupChain& chain, const RemovalScope& scope);

}  // namespace hot_backup
