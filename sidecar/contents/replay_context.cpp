#include "sidecar/contents/replay_context.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::chrono::microseconds rest_of_millisecond{999};

const std::string& timeline_of(const LoggedBackup& backup) {
    return backup.set().with_metadata().summary.identity.timeline;
}

}  // namespace

void ReplayContext::close_backup() {
    previous_.reset();
    if (backup_) {
        backup_->close();
        for (const auto& node : backup_->set().nodes) {
            last_backups_[node.summary.node] = backup_;
        }
    }
}

std::shared_ptr<LoggedBackup> ReplayContext::last_backup_of(const std::string& node) const {
    const auto found = last_backups_.find(node);
    return found != last_backups_.end() ? found->second : nullptr;
}

void ReplayContext::advance(std::unique_ptr<LoggedBackup> backup, bool is_earlier) {
    previous_ = std::exchange(backup_, std::move(backup));
    backups_in_period_ += is_earlier ? 0 : 1;
    const auto& slices = backup_->slices();
    is_new_timeline_ = previous_ && timeline_of(*previous_) != timeline_of(*backup_) &&
                       !slices.empty() && std::ranges::none_of(slices, [&](const auto& slice) {
                           return previous_->is_continued_by(slice);
                       });
    for (const auto& slice : slices) {
        add_coverage(slice);
        for (const auto& restorer : slice.table.restorers) {
            restorers_.insert(fifo::decode_pid(erlang::TermView::of_message(restorer)));
        }
    }
}

void ReplayContext::add_coverage(const LoggedBackup::Slice& slice) {
    auto& [covered, gaps] = nodes_[slice.summary->node];
    // The node was paused at both instants.
    const auto to = std::max(slice.summary->instant, backup_->set().instant);
    if (!covered.empty() && covered.back().pattern == slice.pattern &&
        slice.from <= covered.back().to) {
        covered.back().to = to;
    } else {
        covered.push_back({slice.from, to, slice.pattern});
    }
    std::ranges::copy_if(slice.table.gaps, std::back_inserter(gaps),
                         [](const LogGap& gap) { return gap.queue.empty(); });
}

Timestamp ReplayContext::since() const {
    return from_raft_time(to_raft_time(period_.since.value_or(Timestamp())));
}

Timestamp ReplayContext::until() const {
    return from_raft_time(to_raft_time(period_.until.value_or(Timestamp::max()))) +
           rest_of_millisecond;
}

void ReplayContext::report_gap(const QueueName& queue, Timestamp from, Timestamp to,
                               const std::string& cause) const {
    const bool logged = period_.logs(queue);
    const auto first = logged && !period_.consumed ? period_.kept_since.value_or(since()) : since();
    if (to < first || from > until() || period_.as_of) {
        return;
    }
    reports_.gap({ErrorCode::failed,
                  describe(queue) + " may lack consumed messages from " +
                      to_text(std::max(from, first)) + " to " +
                      to_text(std::min(to, period_.until.value_or(to))) + ": " + cause,
                  logged ? "All other messages were read. `rabbitmq-hot-backup history` shows what "
                           "the message log covers."
                         : "RabbitMQ discards consumed messages when a node restarts or its "
                           "write-ahead log is full. Repeating the command does not fill the gap. "
                           "To keep them in future, set hot_backup.message_log.queues."});
}

void ReplayContext::report_node_gaps(const QueueName& queue, const std::string& node,
                                     Timestamp from, Timestamp to) const {
    const auto report = [&](Timestamp begin, Timestamp end, const std::string& cause) {
        if (std::max(begin, from) < std::min(end, to)) {
            report_gap(queue, std::max(begin, from), std::min(end, to), cause);
        }
    };
    const auto absent = "no backup has the message log of " + node + " for that time";
    auto proven = from;
    if (const auto known = nodes_.find(node); known != nodes_.end()) {
        for (const auto& covered : known->second.covered) {
            if (Pattern(covered.pattern, {}).matches(queue.name)) {
                report(proven, covered.from, absent);
                proven = std::max(proven, covered.to);
            }
        }
        for (const auto& gap : known->second.gaps) {
            report(gap.from, gap.to, gap.cause);
        }
    }
    report(proven, to, absent);
}

}  // namespace hot_backup
