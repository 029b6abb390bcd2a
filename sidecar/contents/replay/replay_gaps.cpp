#include "sidecar/contents/replay/replay_gaps.hpp"

namespace hot_backup {

void ReplayGaps::add(Timestamp from, Timestamp to, const std::string& cause) {
    const auto first = period_.gaps_since(queue_);
    if (to >= first && from <= period_.last_time() && !period_.as_of) {
        from = std::max(from, first);
        pending_.insert({from, {std::max(from, std::min(to, period_.until.value_or(to))), cause}});
    }
}

void ReplayGaps::add_unknown_start() {
    add(period_.first_time(), period_.first_time(),
        "its contents at --since are unknown, so older messages are included only if a later "
        "backup still had them");
}

void ReplayGaps::flush() {
    while (!pending_.empty()) {
        const auto gap = pending_.extract(pending_.begin());
        auto& [to, cause] = gap.mapped();
        for (auto next = pending_.begin(); next != pending_.end() && next->first < to;
             next = pending_.erase(next)) {
            to = std::max(to, next->second.first);
        }
        if (gap.key() >= last_reported_.first && to <= last_reported_.second) {
            continue;
        }
        last_reported_ = {gap.key(), to};
        found_.push_back({gap.key(), to, cause});
        report_({ErrorCode::failed,
                 describe(queue_) + " may lack messages from " + to_text(gap.key()) + " to " +
                     to_text(to) + ": " + cause,
                 period_.logs(queue_)
                     ? "Its other messages were read. `rabbitmq-hot-backup history` shows what the "
                       "message log covers."
                     : "RabbitMQ discards consumed messages when a node restarts or its "
                       "write-ahead log is full. Repeating the command does not fill the gap. To "
                       "keep them in future, set hot_backup.message_log.queues."});
    }
}

void ReplayGaps::prove(Timestamp from, Timestamp to) {
    if (!proven_.empty() && from <= proven_.back().second && to >= proven_.back().first) {
        proven_.back() = {std::min(from, proven_.back().first),
                          std::max(to, proven_.back().second)};
    } else if (from < to) {
        proven_.emplace_back(from, to);
    }
}

std::vector<ResultGap> ReplayGaps::conclude(Timestamp end, Timestamp last_backup) {
    flush();
    auto accounted = proven_;
    for (const auto& gap : found_) {
        accounted.emplace_back(gap.from, gap.to);
    }
    accounted.emplace_back(end, end);
    std::ranges::sort(accounted);
    auto reached = period_.gaps_since(queue_);
    for (const auto& [from, to] : accounted) {
        if (reached < std::min(from, end)) {
            add(reached, from,
                reached < last_backup
                    ? "no backup has its message log for that time"
                    : "there is no later backup yet. Create one, and read the period from then on");
        }
        reached = std::max(reached, to);
    }
    flush();
    return found_;
}

}  // namespace hot_backup
