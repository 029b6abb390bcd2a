// Logged period: the time that the message log covers, and its gaps, from the manifests alone.
// It is for display and monitoring; a replay proves its coverage from the slices themselves.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

struct LoggedPeriod {
    Timestamp from;
    Timestamp to;
    std::vector<LogGap> gaps = {};  // the latest ones, sorted by their end
    std::uint64_t unlisted_gaps = 0;

    std::uint64_t gap_count() const { return gaps.size() + unlisted_gaps; }
};

struct LoggedPeriodFilter {
    QueueName queue;
    // Summaries do not say where a queue is, so the gaps of every node then apply.
    bool is_classic = false;
};

// The logged period in the history of the last of `backups`, which are oldest first. Nothing if
// they have no slice. Retention thins the backups beyond `keep`, so the period starts after any gap
// there.
std::optional<LoggedPeriod> find_logged_period(
    std::vector<const BackupOrigin*> backups, Timestamp time,
    const std::optional<LoggedPeriodFilter>& filter = {});

// docs/reference/json.md, "message_log".
OrderedJson to_json(const LoggedPeriod& period);

}  // namespace hot_backup
