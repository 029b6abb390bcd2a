#include "sidecar/contents/replay/period.hpp"

#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

Timestamp Period::first_time() const {
    return from_raft_time(to_raft_time(since.value_or(Timestamp())));
}

Timestamp Period::last_time() const {
    constexpr std::chrono::microseconds rest_of_millisecond{999};
    return from_raft_time(to_raft_time(until.value_or(Timestamp::max()))) + rest_of_millisecond;
}

bool Period::logs(const QueueName& queue) const {
    return std::ranges::any_of(patterns, [&](const std::string& pattern) {
        return queue.vhost == unknown_vhost || is_logged_by(pattern, queue);
    });
}

Timestamp Period::gaps_since(const QueueName& queue) const {
    if (since || consumed) {
        return first_time();
    }
    return kept && is_logged_by(kept->pattern, queue) ? kept->since : Timestamp::max();
}

void add_message_log(Period& period, const std::vector<BackupOrigin>& origins) {
    std::map<std::string_view, const BackupOrigin*> by_id;
    for (const auto& origin : origins) {
        by_id[origin.id] = &origin;
    }
    Timestamp expired;
    for (const auto& id : period.all_backups()) {
        const auto* origin = by_id.contains(id) ? by_id.at(id) : nullptr;
        if (origin == nullptr) {
            continue;
        }
        const auto& slice = origin->message_log;
        if (!slice && origin->instant <= period.last_time()) {
            period.kept.reset();
        } else if (slice && slice->from <= period.last_time()) {
            period.patterns.insert(slice->pattern);
            period.has_restores = period.has_restores || slice->has_restores;
            if (!period.kept || period.kept->pattern != slice->pattern) {
                // The first slice of a pattern began before it was set.
                period.kept = {slice->pattern, origin->instant + std::chrono::milliseconds(1)};
            }
        }
        expired = slice ? origin->instant - slice->keep : expired;
    }
    if (period.kept) {
        period.kept->since = std::max(period.kept->since, expired);
    }
    if (!period.reads_logs()) {
        period.earlier.clear();
    }
    if (period.patterns.empty()) {
        period.older.clear();
    }
    if (period.as_of) {
        period.later.resize(period.backups.empty() ? 1 : 0);
    }
}

}  // namespace hot_backup
