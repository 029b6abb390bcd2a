#include "sidecar/contents/consumed_messages.hpp"

#include "sidecar/contents/period.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::int64_t log_time(std::uint64_t milliseconds) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(milliseconds, fifo::never));
}

std::string log_time_text(std::int64_t time) {
    return to_text(Timestamp(std::chrono::milliseconds(time)));
}

std::vector<std::uint64_t> waiting_indexes(const BackupQueue& queue) {
    std::vector<std::uint64_t> indexes(queue.counts().messages);
    for (std::size_t position = 0; position < indexes.size(); ++position) {
        indexes[position] = queue.key(position);
    }
    std::ranges::sort(indexes);
    return indexes;
}

}  // namespace

LogFollower ConsumedMessages::make_follower(std::optional<Timestamp> previous) const {
    const auto start = previous ? message_time_of(*previous) : filter_.earliest;
    return {{log_time(filter_.earliest), log_time(filter_.latest)},
            start > 0 ? std::optional(log_time(start)) : std::nullopt,
            [this](LogFollower::Interval gap, const std::string& cause) {
                report_gap_({ErrorCode::failed,
                             describe(queue_) + " may lack consumed messages from " +
                                 log_time_text(gap.from) + " to " + log_time_text(gap.to) + ": " +
                                 cause,
                             "RabbitMQ discards consumed messages when a node restarts or its "
                             "write-ahead log is full. "
                             "Repeating the command does not fill the gap."});
            }};
}

void ConsumedMessages::begin(BackupQueues& files, std::size_t backup, Timestamp instant,
                             std::optional<Timestamp> previous) {
    backup_ = backup;
    version_ = files.version();
    // The ordinary reader checks for a majority of the members and for unknown commands.
    const auto waiting = files.has_type(queue_, QueueType::quorum)
                             ? waiting_indexes(*files.open(queue_))
                             : std::vector<std::uint64_t>();
    const auto uids = files.member_uids(queue_);
    const auto is_current = [&](const Log& log) {
        return std::ranges::find_first_of(log.uids, uids) != log.uids.end();
    };
    if (!uids.empty() && std::ranges::none_of(logs_, is_current)) {
        logs_.push_back({uids, make_follower(previous)});
    }
    for (auto& log : logs_) {
        const bool exists = is_current(log);
        if (exists) {
            log.uids.insert(uids.begin(), uids.end());
        }
        auto members = files.open_logs(log.uids);
        log.is_gone = !exists && members.empty();
        log.follower.begin({std::move(members), log_time(message_time_of(instant)),
                            exists ? std::optional(waiting) : std::nullopt});
        for (const auto& [index, number] : log.tracked) {
            if (log.follower.has(index)) {
                last_backups_[number] = backup;
            }
        }
    }
    reading_ = logs_.begin();
}

std::optional<Message> ConsumedMessages::next() {
    while (reading_ != logs_.end()) {
        const auto logged = reading_->follower.next();
        if (!logged) {
            reading_ = reading_->is_gone ? logs_.erase(reading_) : std::next(reading_);
            continue;
        }
        auto message = message_of_term(logged->term, version_);
        if (!filter_.accepts || filter_.accepts(message)) {
            if (tracks_) {
                reading_->tracked.emplace_back(logged->index, last_backups_.size());
                last_backups_.push_back(backup_);
            }
            return message;
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
