#include "sidecar/repository/maintenance/assessment.hpp"

#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

using OtherHistories = std::map<std::string_view, OtherHistory>;

void extend_history(OtherHistory& history, const BackupOrigin& origin) {
    ++history.backups;
    history.newest = origin;
}

std::vector<OtherHistory> oldest_first(const OtherHistories& histories) {
    std::vector<OtherHistory> sorted;
    sorted.append_range(histories | std::views::values);
    std::ranges::sort(sorted, {}, [](const OtherHistory& one) { return one.newest.position; });
    return sorted;
}

OtherHistories find_other_identities(const std::vector<BackupOrigin>& origins,
                                     const NodeState& node) {
    OtherHistories found;
    std::set<std::string_view> used;
    for (const BackupOrigin& origin : origins) {
        if (!node.data.id.empty() && !origin.identity.empty() && origin.identity != node.data.id &&
            origin.nodes.contains(node.node)) {
            extend_history(found[origin.identity], origin);
            if (origin.of_cluster || origin.queues > 0) {
                used.insert(origin.identity);
            }
        }
    }
    // The schedule may back up a new node before it joins its cluster. The join loses no queue.
    if (node.clustered) {
        std::erase_if(found, [&](const auto& history) { return !used.contains(history.first); });
    }
    return found;
}

OtherHistories find_other_timelines(const std::vector<BackupOrigin>& origins,
                                    const NodeState& node) {
    OtherHistories found;
    std::map<std::string_view, std::set<std::string_view>> names;
    for (const BackupOrigin& origin : origins) {
        if (!node.instance.empty() && origin.identity == node.data.id &&
            origin.head != node.data.timeline) {
            extend_history(found[origin.timeline], origin);
            for (const auto& [name, stamp] : origin.nodes) {
                names[origin.timeline].insert(name);
            }
        }
    }
    for (auto& [timeline, history] : found) {
        history.concurrent = history.newest.sequence >= timeline_start(node);
        // Only a single node can be renamed.
        if (const auto& all = names[timeline];
            !node.clustered && all.size() == 1 && !all.contains(node.node)) {
            history.former_name = *all.begin();
        }
    }
    return found;
}

// The backups from before its restore protect a node, unless all that it has made since are gone.
// An old backup whose identity cannot be determined is presumed to be the node's.
bool is_inherited(const BackupOrigin& origin, BackupRelation relation, const NodeState& node,
                  bool has_lost_own) {
    return origin.nodes.contains(node.node) &&
           ((relation == BackupRelation::other_identity && origin.identity.empty()) ||
            (relation == BackupRelation::other_timeline && !has_lost_own && node.restored &&
             origin.instant <= *node.restored));
}

void judge_newest(const Repository& repository, const RepositoryOrigins& origins,
                  const std::vector<const BackupOrigin*>& own, const BackupJudge& judge,
                  Assessment& assessment) {
    const auto add_bad = [&](const std::string& id, const std::string& problem) {
        if (assessment.newer_bad.empty()) {
            assessment.failure = "the newest backup, " + id + ", " + problem;
        }
        assessment.newer_bad.push_back(id);
    };
    // An unreadable backup may belong to any node.
    for (const auto& backup :
         origins.unreadable_after(own.empty() ? BackupOrigin() : *own.back())) {
        add_bad(backup.id, "is corrupt or unreadable");
    }
    for (const BackupOrigin* origin : own | std::views::reverse) {
        const auto condition = judge.judge(*origin, read_annotations(repository, origin->id));
        if (!assessment.last_good && condition.is_bad()) {
            add_bad(origin->id, describe_problems(*origin, condition));
        } else if (!assessment.last_good) {
            assessment.last_good = {*origin, condition};
        }
        if (condition.checked) {
            assessment.last_checked = {*origin, condition};
            return;
        }
    }
}

// The newest of the wanted backups that is not bad.
std::optional<JudgedBackup> find_last(const Repository& repository,
                                      const std::vector<const BackupOrigin*>& own,
                                      const BackupJudge& judge,
                                      const std::optional<JudgedBackup>& last_good,
                                      const auto& is_wanted) {
    if (!last_good || is_wanted(last_good->origin)) {
        return last_good;
    }
    for (const BackupOrigin* origin : own | std::views::reverse) {
        if (!is_wanted(*origin)) {
            continue;
        }
        const auto condition = judge.judge(*origin, read_annotations(repository, origin->id));
        if (!condition.is_bad()) {
            return JudgedBackup{*origin, condition};
        }
    }
    return std::nullopt;
}

}  // namespace

bool omits_nothing(const BackupOrigin& origin) {
    return !origin.lacks_messages && origin.absent_parts.empty() && origin.missing_nodes().empty();
}

Assessment assess(const Repository& repository, const RepositoryOrigins& origins,
                  const NodeState& node, const BackupJudge& judge) {
    const auto timelines = find_other_timelines(origins.readable, node);
    Assessment assessment;
    assessment.other_identities = oldest_first(find_other_identities(origins.readable, node));
    assessment.other_timelines = oldest_first(timelines);
    const auto lineages = lineages_of(origins.readable);
    const bool has_lost_own =
        node.data.since > 0 &&
        !std::ranges::contains(origins.readable, node.data.timeline, &BackupOrigin::timeline);
    std::vector<const BackupOrigin*> own;
    std::vector<const BackupOrigin*> history;
    for (const BackupOrigin& origin : origins.readable) {
        const auto relation = relation_of(origin, lineages[origin.lineage], node);
        const auto foreign = foreign_sequence(origin, node);
        const auto other = timelines.find(origin.timeline);
        if (!origin.skipped_because.empty()) {
            assessment.skipped.push_back(origin.id);
        }
        assessment.foreign_sequence = std::max(assessment.foreign_sequence, foreign);
        if (foreign || (origin.identity == node.data.id && other != timelines.end() &&
                        other->second.concurrent)) {
            assessment.relations["concurrent_timeline"].push_back(origin.id);
            continue;
        }
        if (is_managed(relation) || relation == BackupRelation::other_timeline) {
            history.push_back(&origin);
        }
        if (relation == BackupRelation::own) {
            own.push_back(&origin);
        } else if (is_inherited(origin, relation, node, has_lost_own)) {
            own.push_back(&origin);
            assessment.relations["inherited"].push_back(origin.id);
        } else {
            assessment.relations[name_of(relation)].push_back(origin.id);
        }
    }
    judge_newest(repository, origins, own, judge, assessment);
    const auto last = [&](const auto& is_wanted) {
        return find_last(repository, own, judge, assessment.last_good, is_wanted);
    };
    assessment.last_complete = last([](const auto& one) { return one.absent_parts.empty(); });
    assessment.recovery = last(omits_nothing);
    assessment.cluster_recovery =
        last([](const auto& one) { return one.of_cluster && omits_nothing(one); });
    for (const auto* origin : own) {
        if (!judge.has_damage(origin->id)) {
            assessment.restore_points.push_back(origin->instant);
        }
        if (origin->of_cluster) {
            assessment.last_cluster_instant = origin->instant;
        }
    }
    assessment.corrupt = own.size() - assessment.restore_points.size() + origins.unreadable.size();
    assessment.message_log = find_logged_period(std::move(history), now());
    return assessment;
}

}  // namespace hot_backup
