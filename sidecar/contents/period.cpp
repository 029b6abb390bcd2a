#include "sidecar/contents/period.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/repository/maintenance/backup_origin.hpp"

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
        return queue.vhost == unknown_vhost || Pattern(pattern, {}).matches(queue.name);
    });
}

void add_message_log(Period& period, const std::vector<BackupOrigin>& origins) {
    const auto all = period.all_backups();
    const std::set<std::string> ids(all.begin(), all.end());
    std::optional<Timestamp> first;
    Timestamp expired;
    for (const auto& origin : origins) {
        const auto& slice = origin.message_log;
        if (slice && ids.contains(origin.id) && slice->from <= period.until.value_or(slice->from)) {
            period.patterns.insert(slice->pattern);
            period.has_restores = period.has_restores || slice->has_restores;
            first = std::min(first.value_or(origin.instant), origin.instant);
            expired = std::max(expired, origin.instant - slice->keep);
        }
    }
    if (first && !period.since) {
        period.kept_since = std::max(*first, expired);
    }
    if (!period.reads_logs()) {
        period.earlier.clear();
    }
    if (period.as_of) {
        period.later.resize(period.backups.empty() ? 1 : 0);
    }
}

}  // namespace hot_backup
