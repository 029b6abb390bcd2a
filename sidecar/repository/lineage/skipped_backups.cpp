#include "sidecar/repository/lineage/skipped_backups.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/tags.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

void skip_beside_majority(auto&& origins) {
    // The nodes that the nearest backup of a majority lacks, by identity and timeline.
    std::map<std::pair<std::string_view, std::string_view>, std::vector<std::string>> lacking;
    for (BackupOrigin& origin : origins) {
        if (!origin.of_cluster) {
            continue;
        }
        auto& apart = lacking[{origin.identity, origin.timeline}];
        const auto is_apart = [&](const auto& node) {
            return std::ranges::contains(apart, node.first);
        };
        if (!origin.is_of_minority()) {
            apart = origin.missing_nodes();
        } else if (!apart.empty() && std::ranges::all_of(origin.nodes, is_apart)) {
            origin.skipped_because = "it is from the minority side of a network partition";
        }
    }
}

// A new node under a lost one's name knows of the recovery. A fenced one still misses the
// survivors.
bool is_fenced_by(const BackupOrigin& origin, const RecordedRecovery& recovery) {
    const bool knows_of_it =
        !origin.recoveries.empty() && origin.recoveries.back().sequence >= recovery.sequence;
    const bool misses_members = origin.nodes.size() < origin.members.size();
    const auto is_lost = [&](const auto& node) {
        return std::ranges::contains(recovery.lost, node.first);
    };
    return origin.sequence > recovery.sequence && !knows_of_it && misses_members &&
           std::ranges::all_of(origin.nodes, is_lost);
}

}  // namespace

void separate_fenced(std::vector<BackupOrigin>& origins) {
    // By identity, timeline and sequence number.
    std::map<std::tuple<std::string, std::string, std::uint64_t>, RecordedRecovery> recoveries;
    for (const BackupOrigin& origin : origins) {
        for (const RecordedRecovery& recovery : origin.recoveries) {
            recoveries.try_emplace({origin.identity, origin.timeline, recovery.sequence}, recovery);
        }
    }
    for (const auto& [key, recovery] : recoveries) {
        const auto& [identity, timeline, sequence] = key;
        for (BackupOrigin& origin : origins) {
            const bool is_on_timeline = origin.identity == identity && origin.timeline == timeline;
            if (is_on_timeline && !origin.is_fenced && is_fenced_by(origin, recovery)) {
                origin.is_fenced = true;
                origin.timeline += "-fenced";
                origin.timeline_since = sequence;
                origin.succeeds.clear();  // earlier timelines stay with the survivors
                origin.skipped_because = "it is from nodes that `recover-cluster` has fenced";
            }
        }
    }
}

void skip_partitioned(std::vector<BackupOrigin>& origins) {
    skip_beside_majority(origins);
    skip_beside_majority(origins | std::views::reverse);
}

void skip_recovery_backups(const Repository& repository, std::vector<BackupOrigin>& origins) try {
    for (auto& origin : origins | std::views::drop(1) | std::views::reverse) {
        if (origin.missing_nodes().empty() ||
            !std::ranges::contains(read_tags(repository, origin.id), recovery_tag)) {
            return;
        }
        origin.skipped_because = "`recover-cluster` created it without the lost nodes";
    }
} catch (const std::runtime_error&) {
    throw_if_interrupted();  // otherwise the tags are corrupt, which must not prevent a restore
}

void mark_incidental(const Repository& repository, std::vector<BackupOrigin>& origins) try {
    const auto is_of_newest = [&](const BackupOrigin& origin) {
        return origin.lineage == origins.back().lineage;
    };
    const auto is_for_undo = [&](const BackupOrigin& origin) {
        return std::ranges::contains(read_tags(repository, origin.id), undo_tag);
    };
    auto newest = origins | std::views::filter(is_of_newest);
    if (!std::ranges::all_of(origins, is_of_newest) && std::ranges::all_of(newest, is_for_undo)) {
        for (auto& origin : newest) {
            origin.is_incidental = true;
        }
    }
} catch (const std::runtime_error&) {
    throw_if_interrupted();  // as above
}

}  // namespace hot_backup
