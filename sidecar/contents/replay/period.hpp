// Period: the backups of one broker that --since and --until select.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// Converts to milliseconds since 1970, as recorded by streams and Raft logs.
inline std::uint64_t message_time_of(Timestamp time) {
    const auto since_1970 = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
    return static_cast<std::uint64_t>(std::max<std::int64_t>(since_1970.count(), 0));
}

struct Period {
    std::optional<Timestamp> since = {};  // both inclusive; none: no limit
    std::optional<Timestamp> until = {};
    std::vector<std::string> backups = {};  // backups taken in the period, oldest first
    // Later backups, oldest first. Their streams may still contain messages from the period.
    std::vector<std::string> later = {};
    // Quorum queues are read from their logs, which also have consumed messages.
    bool consumed = false;
    // If logs are read, the last backup before the period, if any: they continue from there.
    std::vector<std::string> earlier = {};
    // The message log patterns of these backups. Matching queues are read from the log.
    std::set<std::string> patterns = {};
    bool has_restores = false;  // as in SliceSummary
    // Selects only the messages that quorum queues held at `since`, which equals `until`.
    bool as_of = false;
    // The message log's promised coverage at the period's last backup. None: the log is disabled.
    struct KeptLog {
        std::string pattern;
        Timestamp since;
    };
    std::optional<KeptLog> kept = {};
    // The backups before `earlier`, oldest first. Their slices have the transient messages of a
    // backlog.
    std::vector<std::string> older = {};
    bool entered_only = false;  // without the messages that were waiting at `since`
    bool skips_retries = false;
    bool warns_of_classic = false;  // the user has asked for `consumed`, which those lack

    // `since` and `until`, extended to whole milliseconds like the times in Raft logs.
    Timestamp first_time() const;
    Timestamp last_time() const;
    // Whether the message log has the queue, in any of the backups.
    bool logs(const QueueName& queue) const;
    // Earlier gaps are not reported. Without `since` or `consumed`, only the retained log counts.
    Timestamp gaps_since(const QueueName& queue) const;
    bool reads_logs() const noexcept { return consumed || as_of || !patterns.empty(); }

    // Oldest first.
    std::vector<std::string> all_backups() const {
        auto ids = earlier;
        ids.append_range(backups);
        ids.append_range(later);
        return ids;
    }
};

struct BackupOrigin;
// Completes the period from its backups' slices, and drops the backups that it does not need.
void add_message_log(Period& period, const std::vector<BackupOrigin>& origins);

}  // namespace hot_backup
