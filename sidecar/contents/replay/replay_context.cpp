#include "sidecar/contents/replay/replay_context.hpp"

#include "sidecar/rabbitmq/queue/fifo_terms.hpp"
#include "sidecar/repository/format/log_pattern.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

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
    if (!period_.reads_logs()) {
        return;
    }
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

void ReplayContext::add_node_gaps(ReplayGaps& gaps, const std::string& node, Timestamp from,
                                  Timestamp to) const {
    const auto report = [&](Timestamp begin, Timestamp end, const std::string& cause) {
        if (std::max(begin, from) < std::min(end, to)) {
            gaps.add(std::max(begin, from), std::min(end, to), cause);
        }
    };
    const auto absent = no_log_of(node);
    auto proven = from;
    if (const auto known = nodes_.find(node); known != nodes_.end()) {
        for (const auto& covered : known->second.covered) {
            if (is_logged_by(covered.pattern, gaps.queue())) {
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
