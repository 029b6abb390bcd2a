#include "sidecar/repository/maintenance/logged_period.hpp"

#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/maintenance/cluster_slice.hpp"
#include "sidecar/repository/maintenance/log_window.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// Joins slices, oldest first.
class SliceChain {
public:
    explicit SliceChain(const std::optional<LoggedPeriodFilter>& filter) : filter_(filter) {}

    void add(const BackupOrigin& backup, bool is_within_keep) {
        if (!backup.message_log) {
            return;
        }
        const SliceSummary& slice = *backup.message_log;
        const bool was_selected =
            std::exchange(is_selected_, !filter_ || is_logged_by(slice.pattern, filter_->queue));
        if (!is_selected_) {
            return;
        }
        const bool is_first = last_ == nullptr;
        period_.from = is_first ? slice.from : period_.from;
        period_.to = std::max(period_.to, backup.instant);
        is_within_keep_ = is_within_keep;
        if (!is_first && last_->timeline != backup.timeline) {
            add_restore_gap(slice.from);
        }
        last_ = &backup;
        add_break_before(backup);
        // A summary does not say when its pattern took effect.
        if (!was_selected) {
            add_gap({"", "", "", slice.from, backup.instant,
                     "the queue was logged for only part of this time"});
        }
        for (const LogGap& gap : slice.gaps) {
            if (!applies(gap) || is_filled_by_node_backup(gap, backup)) {
                continue;
            }
            // Nodes never turn their logs on at the same instant. The last one starts the period.
            if (is_first && is_late_start(gap)) {
                period_.from = std::max(period_.from, gap.to);
            } else {
                add_gap(gap);
            }
        }
        if (is_within_keep) {
            period_.unlisted_gaps += slice.unlisted_gaps;
        } else if (slice.unlisted_gaps > 0) {
            period_.from = backup.instant;
        }
        track_nodes(backup);
    }

    std::optional<LoggedPeriod> finish() && {
        if (last_ == nullptr) {
            return std::nullopt;
        }
        end_timeline();
        auto& gaps = period_.gaps;
        std::ranges::sort(gaps, {}, &LogGap::to);
        const auto excess = gaps.size() - std::min(gaps.size(), SliceSummary::max_listed_gaps);
        gaps.erase(gaps.begin(), gaps.begin() + static_cast<std::ptrdiff_t>(excess));
        period_.unlisted_gaps += excess;
        period_.from = std::min(period_.from, period_.to);
        return std::move(period_);
    }

private:
    struct Node {
        const BackupOrigin* last = nullptr;  // with a slice
        std::optional<LogGap> absence;       // from the cluster backups since then
        bool is_absence_within_keep = false;
    };

    bool applies(const LogGap& gap) const {
        return !filter_ || (gap.queue.empty() ? filter_->is_classic
                                              : QueueName{gap.vhost, gap.queue} == filter_->queue);
    }

    // A backup of one member takes the start of that member's next slice in a cluster backup.
    bool is_filled_by_node_backup(const LogGap& gap, const BackupOrigin& backup) const {
        const auto node = nodes_.find(gap.node);
        const BackupOrigin* last = node == nodes_.end() ? nullptr : node->second.last;
        return backup.of_cluster && last != nullptr && !last->of_cluster && gap.queue.empty() &&
               gap.from == backup.message_log->from &&
               gap.to <= last->instant + cluster_slice_tolerance;
    }

    void add_gap(const LogGap& gap) { add_gap(gap, is_within_keep_); }

    void add_gap(const LogGap& gap, bool is_within_keep) {
        if (is_within_keep) {
            period_.gaps.push_back(gap);
        } else {
            period_.from = std::max(period_.from, gap.to);
        }
    }

    // No slice continues one of another timeline.
    void add_restore_gap(Timestamp start) {
        end_timeline();
        add_gap({"", "", "", std::min(last_->instant, start), start, "the broker was restored"});
    }

    void end_timeline() {
        for (const auto& [name, node] : nodes_) {
            add_absence(node);
        }
        nodes_.clear();
    }

    void add_break_before(const BackupOrigin& backup) {
        const BackupOrigin* previous = nullptr;
        for (const auto& [name, node] : nodes_) {
            if (node.last != nullptr && (backup.of_cluster || backup.name == name) &&
                (previous == nullptr || node.last->position > previous->position)) {
                previous = node.last;
            }
        }
        if (previous == nullptr) {
            return;
        }
        const auto tolerance = backup.of_cluster || previous->of_cluster
                                   ? cluster_slice_tolerance
                                   : std::chrono::milliseconds(0);
        if (const Timestamp from = backup.message_log->from; from > previous->instant + tolerance) {
            add_gap({"", "", "", previous->instant, from,
                     "a backup is deleted or unreadable, or the log was off"});
        }
    }

    void add_absence(const Node& node) {
        if (node.absence && applies(*node.absence)) {
            add_gap(*node.absence, node.is_absence_within_keep);
        }
    }

    // A missing node's spool arrives with its next slice, unless the node was replaced.
    void track_nodes(const BackupOrigin& backup) {
        for (const auto& [name, stamp] : backup.nodes) {
            Node& node = nodes_[name];
            if (node.last != nullptr && node.last->nodes.at(name).instance != stamp.instance) {
                add_absence(node);
            }
            node.last = &backup;
            node.absence.reset();
        }
        for (const std::string& name : backup.missing_nodes()) {
            Node& node = nodes_[name];
            const Timestamp from = node.absence ? node.absence->from : backup.message_log->from;
            node.absence = {name, "", "", from, backup.instant, "the backups lack " + name};
            node.is_absence_within_keep = is_within_keep_;
        }
    }

    const std::optional<LoggedPeriodFilter>& filter_;
    std::map<std::string, Node> nodes_;
    const BackupOrigin* last_ = nullptr;
    LoggedPeriod period_;
    bool is_selected_ = true;      // the queue, in the current slice
    bool is_within_keep_ = false;  // the current slice
};

}  // namespace

std::optional<LoggedPeriod> find_logged_period(std::vector<const BackupOrigin*> backups,
                                               Timestamp time,
                                               const std::optional<LoggedPeriodFilter>& filter) {
    if (backups.empty()) {
        return std::nullopt;
    }
    std::erase_if(backups, [last = backups.back()](const BackupOrigin* backup) {
        return !is_in_history_of(*backup, *last);
    });
    const auto roles = log_roles(backups, time);
    SliceChain chain(filter);
    for (std::size_t index = 0; index < backups.size(); ++index) {
        chain.add(*backups[index], roles[index] == LogRole::slice);
    }
    return std::move(chain).finish();
}

OrderedJson to_json(const LoggedPeriod& period) {
    auto gaps = OrderedJson::array();
    for (const LogGap& gap : period.gaps) {
        gaps.push_back(
            {{"from", to_text(gap.from)}, {"to", to_text(gap.to)}, {"cause", gap.cause}});
    }
    return {{"from", to_text(period.from)},
            {"to", to_text(period.to)},
            {"gaps", std::move(gaps)},
            {"unlisted_gaps", period.unlisted_gaps}};
}

}  // namespace hot_backup
