#include "sidecar/repository/maintenance/prune.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/object_lock.hpp"

#include <numeric>
#include <set>

namespace hot_backup {
namespace {

std::uint64_t total_pack_bytes(const std::vector<PackSize>& packs) {
    return std::accumulate(
        packs.begin(), packs.end(), std::uint64_t{0},
        [](std::uint64_t sum, const PackSize& pack) { return sum + pack.bytes; });
}

// Throws the Error that keeps it from being read.
void read_candidate(const Repository& repository, PruneDecision& candidate) {
    auto& backup = candidate.backup;
    if (!repository.has_cluster(backup.id)) {
        const auto summary = repository.read_manifest(backup.id).summary();
        backup.node = summary.node;
        backup.instant = summary.instant;
        candidate.pack_bytes = total_pack_bytes(summary.packs);
        candidate.manifests = {backup.id};
        return;
    }
    // One backup, whichever nodes it is of: no rule of one node counts it. One that lacks nodes
    // does not take the place of a whole one.
    const auto manifest = repository.read_cluster(backup.id);
    backup.node = "cluster/" + manifest.summary.cluster;
    for (const auto& missing : manifest.missing) {
        backup.node += (&missing == &manifest.missing.front() ? " without " : ", ") + missing.node;
    }
    backup.instant = manifest.summary.instant;
    const std::vector<Repository> at_hand{repository};
    for (const auto& [part, state, place] : place_parts(at_hand, backup.id, manifest)) {
        if (state == PartState::here) {
            candidate.manifests.push_back(part.backup);
            candidate.pack_bytes +=
                total_pack_bytes(repository.read_manifest(part.backup).summary().packs);
        }
    }
}

PrunePlan read_candidates(const Repository& repository) {
    const auto ids = repository.list();
    PrunePlan candidates(ids.size());
    for_each_index(ids.size(), repository.file_system().reads_at_once(), [&](std::size_t index) {
        throw_if_interrupted();
        PruneDecision& candidate = candidates[index];
        candidate.backup.id = ids[index];
        try {
            read_candidate(repository, candidate);
        } catch (const Error& error) {
            candidate.backup.readable = false;
            candidate.problem = error.what();
            if (error.code() == ErrorCode::not_found) {  // deleted since it was listed
                candidate.backup.id.clear();
            }
        }
        const auto annotations = read_annotations(repository, ids[index]);
        candidate.backup.is_protected = annotations.protection.has_value();
        if (annotations.verified) {
            candidate.backup.intact = annotations.verified->findings == 0;
        }
    });
    std::erase_if(candidates,
                  [](const PruneDecision& candidate) { return candidate.backup.id.empty(); });
    return candidates;
}

void decide(const Repository& repository, PrunePlan& candidates, const PruneRequest& request) {
    std::vector<RetentionBackup> backups;
    for (const auto& candidate : candidates) {
        backups.push_back(candidate.backup);
    }
    auto reasons = apply_retention(
        backups, request.rules,
        [&](Timestamp time) { return request.utc ? std::chrono::seconds{0} : local_offset(time); },
        request.time);
    for_each_index(candidates.size(), repository.file_system().reads_at_once(), [&](std::size_t i) {
        candidates[i].reasons = std::move(reasons[i]);
        if (!candidates[i].kept() && locked_until(repository, candidates[i].backup.id)) {
            candidates[i].reasons.push_back(RetentionReason::locked);
        }
    });
}

std::vector<std::string> ids_to_remove(const PrunePlan& plan) {
    std::vector<std::string> ids;
    for (const auto& decision : plan) {
        if (!decision.kept()) {
            ids.push_back(decision.backup.id);
        }
    }
    return ids;
}

}  // namespace

PrunePlan plan_prune(const Repository& repository, const PruneRequest& request) {
    auto plan = read_candidates(repository);
    decide(repository, plan, request);
    return plan;
}

PruneResult predict_prune(const Repository& repository, const PrunePlan& plan) {
    std::set<std::string> manifests;
    for (const auto& decision : plan) {
        if (!decision.kept()) {
            manifests.insert(decision.manifests.begin(), decision.manifests.end());
        }
    }
    return {ids_to_remove(plan), bytes_freed_without(repository, manifests)};
}

PruneResult prune(const Repository& repository, const Lock& lock, const PrunePlan& plan) {
    Removal removal(repository, lock);
    auto removed = removal.delete_manifests(ids_to_remove(plan), throw_if_interrupted);
    return {std::move(removed), removal.finish().bytes};
}

}  // namespace hot_backup
