#include "sidecar/repository/maintenance/prune.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/maintenance/lineage.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/pins.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <numeric>
#include <set>
#include <tuple>

namespace hot_backup {
namespace {

std::uint64_t total_pack_bytes(const std::vector<PackSize>& packs) {
    return std::accumulate(
        packs.begin(), packs.end(), std::uint64_t{0},
        [](std::uint64_t sum, const PackSize& pack) { return sum + pack.bytes; });
}

// Throws the Error that keeps its manifest from being read.
BackupOrigin read_candidate(const Repository& repository, PruneDecision& candidate) {
    auto& backup = candidate.backup;
    if (!repository.has_cluster(backup.id)) {
        const auto manifest = repository.read_manifest(backup.id);
        const Summary& summary = manifest.summary();
        backup.node = summary.node;
        backup.instant = summary.instant;
        backup.bootable = !summary.not_bootable;
        candidate.pack_bytes = total_pack_bytes(summary.packs);
        candidate.manifests = {backup.id};
        return origin_of(backup.id, summary);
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
    return origin_of(backup.id, manifest);
}

// Why the request does not concern a backup; nothing when it does.
std::optional<RetentionReason> out_of_scope(const BackupOrigin& origin, const Lineage& lineage,
                                            const PruneRequest& request) {
    // The members of a cluster change, so any backup of its lineage may name the node.
    if (!request.source.empty() && !(origin.of_cluster ? lineage.names.contains(request.source)
                                                       : origin.name == request.source)) {
        return RetentionReason::other_node;
    }
    if (!request.identity.empty() && origin.identity != request.identity &&
        !(origin.lacks_identity() && !request.source.empty())) {
        return RetentionReason::other_identity;
    }
    return std::nullopt;
}

// For each lineage, whether other data was backed up later under one of its names.
std::vector<bool> find_superseded(const std::vector<Lineage>& lineages) {
    std::vector<bool> superseded;
    for (const Lineage& lineage : lineages) {
        superseded.push_back(std::ranges::any_of(lineages, [&](const Lineage& other) {
            return other.newest().id > lineage.newest().id && other.shares_name_with(lineage);
        }));
    }
    return superseded;
}

class PrunePlanner {
public:
    PrunePlanner(const Repository& repository, const PruneRequest& request, LockedBackups& locked)
        : repository_(repository), request_(request), locked_(locked) {}

    // Nothing when it has to be made again, from manifests that the storage itself returns.
    std::optional<PrunePlan> plan() && {
        read_backups();
        auto origins = origins_;
        assign_lineages(repository_, origins);
        decide(origins);
        keep_locked();
        if (!samples_hold(origins)) {
            assign_lineages(repository_, origins_, origins_.size());
            decide(origins_);
            keep_locked();
        }
        keep_pinned();
        if (bypass_cache_for_deletions()) {
            return std::nullopt;
        }
        return std::move(plan_);
    }

private:
    void in_parallel(std::size_t count, const auto& work) const {
        for_each_index(count, repository_.file_system().reads_at_once(), work);
    }

    void read_backups() {
        const auto ids = repository_.list();
        const auto damaged = backups_with_recorded_damage(repository_);
        PrunePlan candidates(ids.size());
        std::vector<BackupOrigin> origins(ids.size());
        in_parallel(ids.size(), [&](std::size_t index) {
            throw_if_interrupted();
            PruneDecision& candidate = candidates[index];
            candidate.backup.id = ids[index];
            try {
                origins[index] = read_candidate(repository_, candidate);
            } catch (const Error& error) {
                candidate.backup.readable = false;
                candidate.problem = error.what();
                candidate.reasons = {RetentionReason::unreadable};
                if (error.code() == ErrorCode::not_found) {  // deleted since it was listed
                    candidate.backup.id.clear();
                }
            }
            const auto annotations = read_annotations(repository_, ids[index]);
            candidate.backup.is_protected = annotations.protection.has_value();
            if (damaged.contains(ids[index])) {
                candidate.backup.intact = false;
            } else if (annotations.verified) {
                candidate.backup.intact = annotations.verified->findings == 0;
            }
        });
        for (std::size_t index = 0; index < ids.size(); ++index) {
            if (candidates[index].backup.readable) {
                origins_.push_back(std::move(origins[index]));
                positions_.push_back(plan_.size());
            }
            if (!candidates[index].backup.id.empty()) {
                plan_.push_back(std::move(candidates[index]));
            }
        }
    }

    void decide(const std::vector<BackupOrigin>& origins) {
        const auto lineages = lineages_of(origins);
        const auto superseded = find_superseded(lineages);
        std::vector<RetentionBackup> backups;
        std::vector<PruneDecision*> decisions;
        for (std::size_t index = 0; index < origins.size(); ++index) {
            const BackupOrigin& origin = origins[index];
            PruneDecision& decision = plan_[positions_[index]];
            decision.identity = origin.identity;
            if (const auto reason = out_of_scope(origin, lineages[origin.lineage], request_)) {
                decision.reasons = {*reason};
                continue;
            }
            RetentionBackup& backup = backups.emplace_back(decision.backup);
            // A cluster without a configured name is named after a member, which may change.
            if (origin.of_cluster && !origin.identity.empty()) {
                backup.node.erase(std::string_view("cluster/").size(), origin.name.size());
            }
            backup.node += '/' + std::to_string(origin.lineage);
            backup.superseded = request_.identity.empty() && superseded[origin.lineage];
            decisions.push_back(&decision);
        }
        const auto offset = [this](Timestamp time) {
            return request_.utc ? std::chrono::seconds{0} : local_offset(time);
        };
        auto reasons = apply_retention(backups, request_.rules, offset, request_.time);
        for (std::size_t index = 0; index < decisions.size(); ++index) {
            decisions[index]->reasons = std::move(reasons[index]);
        }
    }

    // No backup is deleted on the evidence of samples: its own metadata has to confirm them.
    bool samples_hold(const std::vector<BackupOrigin>& origins) {
        std::atomic<bool> hold = true;
        in_parallel(origins.size(), [&](std::size_t index) {
            if (origins[index].basis == IdentityBasis::sampled &&
                !plan_[positions_[index]].kept()) {
                BackupOrigin& read = origins_[index];
                derive_identity(repository_, read);
                if (read.basis != IdentityBasis::absent &&
                    (read.basis != IdentityBasis::certain ||
                     read.identity != origins[index].identity)) {
                    hold = false;
                }
            }
        });
        return hold;
    }

    // After the rules, so that a pin never costs another backup its place.
    void keep_pinned() {
        const auto pins = live_pins(repository_);
        for (PruneDecision& decision : plan_) {
            if (!decision.kept() && find_pin(pins, decision.backup.id) != nullptr) {
                decision.reasons.push_back(RetentionReason::pinned);
            }
        }
    }

    // No backup is deleted on the evidence of a cache: its own manifest has to be readable in the
    // storage, and so has that of the newest intact backup that stays in its place.
    bool bypass_cache_for_deletions() const {
        bool changed = false;
        const auto bypass = [&](const PruneDecision& decision) {
            FileSystem& file_system = repository_.file_system();
            if (decision.manifests != std::vector{decision.backup.id}) {
                changed |= file_system.bypass_cache(repository_.cluster_path(decision.backup.id));
            }
            for (const std::string& id : decision.manifests) {
                changed |= file_system.bypass_cache(repository_.manifest_path(id));
            }
        };
        using Source = std::tuple<std::string_view, std::string_view, bool>;
        std::map<Source, const PruneDecision*> successors;
        for (const PruneDecision& decision : plan_) {
            const Source source(decision.backup.node, decision.identity, decision.backup.bootable);
            if (!decision.kept()) {
                bypass(decision);
                successors.try_emplace(source);
            } else if (const auto found = successors.find(source);
                       found != successors.end() &&
                       (found->second == nullptr || decision.backup.intact == true ||
                        found->second->backup.intact != true)) {
                found->second = &decision;
            }
        }
        for (const auto& [source, successor] : successors) {
            if (successor != nullptr) {
                bypass(*successor);
            }
        }
        return changed;
    }

    // Runs before the checks of each deletion, which cost requests.
    void keep_locked() {
        in_parallel(plan_.size(), [&](std::size_t index) {
            if (!plan_[index].kept() && locked_.contains(plan_[index].backup.id)) {
                plan_[index].reasons.push_back(RetentionReason::locked);
            }
        });
    }

    const Repository& repository_;
    const PruneRequest& request_;
    LockedBackups& locked_;
    PrunePlan plan_;
    std::vector<BackupOrigin> origins_;   // of the readable backups, without sampled identities
    std::vector<std::size_t> positions_;  // of each of those in the plan
};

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
    LockedBackups locked(repository);
    for (;;) {
        if (auto plan = PrunePlanner(repository, request, locked).plan()) {
            return std::move(*plan);
        }
    }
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
    const auto collected = removal.finish();
    return {std::move(removed), collected.bytes, collected.housekeeping.warning()};
}

}  // namespace hot_backup
