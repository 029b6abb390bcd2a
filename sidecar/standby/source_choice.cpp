#include "sidecar/standby/source_choice.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/lineage/backup_order.hpp"
#include "sidecar/repository/lineage/skipped_backups.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<FollowedTimeline> followed_timelines(const StandbyState& state) {
    if (state.timelines.empty()) {
        return {FollowedTimeline{std::string(initial_timeline)}};
    }
    return state.timelines;
}

// Version 1.0 recorded no timelines, so only the name tells its clones apart.
bool has_source_data(const BackupOrigin& backup, const StandbyState& state) {
    const bool is_stamped = !backup.nodes.empty() && !backup.nodes.begin()->second.instance.empty();
    return backup.identity == state.source && (is_stamped || backup.is_of(state.source_name));
}

class TimelinePath {
public:
    // `backups` are those of the source, oldest first.
    TimelinePath(const std::vector<BackupOrigin>& backups, const StandbyState& state) {
        const auto followed = followed_timelines(state);
        for (const auto& timeline : followed) {
            spans_[timeline.name] = timeline;
        }
        for (const auto& backup : backups) {
            auto& span = spans_
                             .try_emplace(backup.timeline,
                                          FollowedTimeline{backup.timeline, backup.timeline_since})
                             .first->second;
            span.last = backup.offline ? span.last : std::max(span.last, backup.sequence);
            claims_[backup.timeline] = backup.succeeds;
        }
        for (std::optional next = spans_.at(followed.front().name); next;
             next = successor_of(path_.back())) {
            spans_.erase(next->name);
            path_.push_back(*next);
        }
    }

    // 1 for the first timeline of the path, and so on. 0: the backup is from before all of them.
    std::optional<std::size_t> rank(const BackupOrigin& backup) const {
        const auto found = std::ranges::find(path_, backup.timeline, &FollowedTimeline::name);
        if (found != path_.end()) {
            return static_cast<std::size_t>(found - path_.begin()) + 1;
        }
        return backup.sequence < path_.front().since ? std::optional<std::size_t>(0) : std::nullopt;
    }

    // From the last confirmed timeline to that of this rank.
    std::vector<FollowedTimeline> up_to(std::size_t rank) const {
        std::vector<FollowedTimeline> timelines{path_.front()};
        for (std::size_t index = 1; index < rank; ++index) {
            if (is_confirmed(timelines.front(), path_[index].name)) {
                timelines.clear();
            }
            timelines.push_back(path_[index]);
        }
        return timelines;
    }

private:
    bool is_confirmed(const FollowedTimeline& ended, const std::string& successor) const {
        const auto claims = claims_.find(successor);
        return claims != claims_.end() &&
               std::ranges::any_of(claims->second, [&](const Succession& claim) {
                   return claim.timeline == ended.name && claim.through >= ended.last;
               });
    }

    std::optional<FollowedTimeline> successor_of(const FollowedTimeline& ended) const {
        std::optional<FollowedTimeline> earliest;
        for (const auto& [name, span] : spans_) {
            if (is_confirmed(ended, name)) {
                return span;
            }
            if (span.since > ended.last && (!earliest || span.since < earliest->since)) {
                earliest = span;
            }
        }
        return earliest;
    }

    std::map<std::string, FollowedTimeline> spans_;  // those that are not on the path
    std::map<std::string, std::vector<Succession>> claims_;
    std::vector<FollowedTimeline> path_;
};

}  // namespace

std::vector<std::string> SourceChoice::notices() const {
    std::vector<std::string> all;
    if (newest && timelines.size() > 1) {
        all.push_back("it follows " + newest->name + " on timeline " + newest->timeline +
                      ", a restore or clone that is not confirmed as the successor of timeline " +
                      timelines.front().name + "; see `rabbitmqctl hot_backup_status` there");
    }
    if (incomplete) {
        all.push_back("newer backups are not applied, because they are incomplete: " +
                      incomplete->id + ' ' + describe_absent_parts(incomplete->absent_parts));
    }
    if (clone) {
        all.push_back("newer backups of " + clone->name + " on timeline " + clone->timeline +
                      " are not applied, because it is another copy of the source's data");
    }
    if (successor) {
        all.push_back("newer backups of " + successor->name +
                      " are not applied, because they have another identity, " +
                      successor->identity);
    }
    return all;
}

SourceChoice choose_source_backup(std::vector<BackupOrigin> backups, const StandbyState& state,
                                  std::optional<Timestamp> until) {
    sort_by_data(backups);
    separate_fenced(backups);
    skip_partitioned(backups);
    auto of_source = backups;
    std::erase_if(of_source, [&](const auto& backup) { return !has_source_data(backup, state); });
    const TimelinePath path(of_source, state);
    SourceChoice choice;
    std::size_t best = 0;
    for (const auto& backup : backups) {
        if (!backup.skipped_because.empty() || (until && backup.instant > *until)) {
            continue;
        }
        if (const auto rank = has_source_data(backup, state) ? path.rank(backup) : std::nullopt) {
            const bool has_complete = choice.newest && choice.newest->absent_parts.empty();
            if (*rank >= best && has_complete && !backup.absent_parts.empty()) {
                choice.incomplete = choice.incomplete.value_or(backup);
            } else if (*rank >= best) {
                best = *rank;
                choice = {};
                choice.newest = backup;
            }
        } else if (backup.identity == state.source) {
            choice.clone = backup;
        } else if (backup.is_of(choice.newest ? choice.newest->name : state.source_name)) {
            choice.successor = backup;
        }
    }
    choice.timelines = path.up_to(best);
    return choice;
}

bool settles_source_choice(const BackupOrigin& backup, const StandbyState& state) {
    const auto followed = followed_timelines(state);
    return !backup.offline && backup.absent_parts.empty() && backup.missing_nodes().empty() &&
           has_source_data(backup, state) &&
           (backup.timeline == followed.front().name ||
            (backup.timeline == followed.back().name && backup.id <= state.backup));
}

bool is_after_applied(const BackupOrigin& backup, const StandbyState& state) {
    if (state.backup.empty() || backup.id == state.backup) {
        return state.backup.empty();
    }
    if (backup.offline) {
        return backup.id > state.backup && backup.instant >= state.instant;
    }
    return backup.id > state.backup ||
           (backup.of_cluster && backup.sequence > sequence_at(time_of_backup(state.backup)));
}

}  // namespace hot_backup
