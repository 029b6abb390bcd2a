#include "sidecar/repository/maintenance/prune.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/maintenance/assessment.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/maintenance/departed_nodes.hpp"
#include "sidecar/repository/maintenance/doubtful_parts.hpp"
#include "sidecar/repository/maintenance/lasting_bindings.hpp"
#include "sidecar/repository/maintenance/log_window.hpp"
#include "sidecar/repository/maintenance/manual_backup.hpp"
#include "sidecar/repository/maintenance/predecessors.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/pins.hpp"
#include "sidecar/repository/tags.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <numeric>
#include <ranges>
#include <set>
#include <tuple>

namespace hot_backup {
namespace {

std::uint64_t total_pack_bytes(const Summary& summary) {
    return std::accumulate(
        summary.packs.begin(), summary.packs.end(), summary.shared_bytes.value_or(0),
        [](std::uint64_t sum, const PackSize& pack) { return sum + pack.bytes; });
}

// Throws the Error that keeps its manifest from being read.
BackupOrigin read_candidate(const Repository& repository, PruneDecision& candidate,
                            UndoCandidate& undo) {
    auto& backup = candidate.backup;
    const auto describe = [&](const BackupSummary& summary) {
        backup.instant = summary.instant;
        backup.kept_until = kept_until(summary);
        undo = {.content = undo_content_of(summary),
                .counts = summary.counts,
                .metadata_items = summary.metadata.items};
    };
    if (!repository.has_cluster(backup.id)) {
        const auto manifest = repository.read_manifest(backup.id);
        const Summary& summary = manifest.summary();
        backup.node = summary.node;
        candidate.pack_bytes = total_pack_bytes(summary);
        candidate.manifests = {backup.id};
        describe(summary);
        return origin_of(backup.id, summary);
    }
    // One backup, whichever nodes it is of: no rule of one node counts it. One that lacks nodes
    // does not take the place of a whole one.
    const auto manifest = repository.read_cluster(backup.id);
    backup.node = "cluster/" + manifest.summary.cluster;
    for (const auto& missing : manifest.missing) {
        backup.node += (&missing == &manifest.missing.front() ? " without " : ", ") + missing.node;
    }
    describe(manifest.summary);
    auto origin = origin_of(backup.id, manifest);
    const std::vector<Repository> at_hand{repository};
    for (const auto& [part, state, place] : place_parts(at_hand, backup.id, manifest)) {
        if (state == PartState::here) {
            candidate.manifests.push_back(part.backup);
            candidate.pack_bytes +=
                total_pack_bytes(repository.read_manifest(part.backup).summary());
        } else {
            origin.parts_not_here.push_back(part.node);
        }
    }
    return origin;
}

bool may_have_undo_log(const Repository& repository, const PruneDecision& backup) {
    return std::ranges::any_of(backup.manifests, [&](const std::string& manifest) {
        try {
            repository.find_file(manifest, undo_table_path);
            return true;
        } catch (const Error& error) {
            throw_if_interrupted();
            return error.code() != ErrorCode::not_found;
        }
    });
}

RetentionReason out_of_scope_reason(BackupRelation relation) {
    return relation == BackupRelation::other_node       ? RetentionReason::other_node
           : relation == BackupRelation::other_identity ? RetentionReason::other_identity
                                                        : RetentionReason::other_timeline;
}

// Whether another identity or timeline was backed up later under one of its names. That does not
// count where the request selects the identity or the timeline.
bool is_superseded(const Lineage& branch, const std::vector<Lineage>& branches,
                   const NodeState& scope) {
    return std::ranges::any_of(branches, [&](const Lineage& other) {
        return other.newest().position > branch.newest().position &&
               other.shares_name_with(branch) &&
               (other.identity() == branch.identity() ? scope.data.timeline : scope.data.id)
                   .empty();
    });
}

// Backups compete with those of the same group. A cluster without a configured name is named after
// a member, which may change.
std::string retention_group(const BackupOrigin& origin) {
    if (!origin.of_cluster) {
        return origin.head_name;
    }
    return "cluster/" + (origin.identity.empty() ? origin.name : "") + '/' +
           joined(origin.missing_nodes(), ",");
}

class PrunePlanner {
public:
    PrunePlanner(const Repository& repository, const PruneRequest& request, LockedBackups& locked)
        : repository_(repository),
          request_(request),
          scope_(request.node.value_or(
              NodeState{.node = request.source,
                        .data = {.id = request.identity, .timeline = request.timeline}})),
          locked_(locked) {}

    // Nothing when it has to be made again, from manifests that the storage itself returns.
    std::optional<PrunePlan> plan() && {
        read_backups();
        decide(usual_samples);
        if (!samples_hold()) {
            decide(candidates_.size());
        }
        keep_pinned();
        keep_tagged();
        if (bypass_cache_for_deletions()) {
            return std::nullopt;
        }
        return std::move(plan_);
    }

private:
    struct Candidate {
        PruneDecision decision;
        BackupOrigin origin;  // without a sampled identity
        BackupCondition condition;
        UndoCandidate undo;  // only what the summary says
    };

    void in_parallel(std::size_t count, const auto& work) const {
        for_each_index(count, repository_.file_system().reads_at_once(), work);
    }

    bool has_kept_tag(const std::vector<std::string>& tags) const {
        return std::ranges::find_first_of(tags, request_.rules.tags) != tags.end();
    }

    // False: it was deleted since it was listed.
    bool read(const std::string& id, const BackupJudge& judge, Candidate& candidate) const {
        auto& [decision, origin, condition, undo] = candidate;
        RetentionBackup& backup = decision.backup;
        backup.id = id;
        try {
            origin = read_candidate(repository_, decision, undo);
        } catch (const Error& error) {
            backup.readable = false;
            decision.problem = error.what();
            decision.reasons = {RetentionReason::unreadable};
            return error.code() != ErrorCode::not_found;
        }
        const auto annotations = read_annotations(repository_, id);
        condition = judge.judge(origin, annotations);
        backup.is_protected = annotations.protection.has_value();
        backup.is_tagged = has_kept_tag(annotations.tags);
        backup.is_for_undo = std::ranges::contains(annotations.tags, undo_tag);
        backup.drill_failed = condition.has(BackupProblem::drill_failed);
        backup.lacks_messages = condition.has(BackupProblem::missing_messages);
        backup.bootable = !condition.has(BackupProblem::not_bootable);
        if (condition.checked || condition.has(BackupProblem::corrupt)) {
            backup.intact = condition.checked;
        }
        return true;
    }

    void read_backups() {
        const auto ids = repository_.list();
        const BackupJudge judge(repository_);
        std::mutex mutex;
        in_parallel(ids.size(), [&](std::size_t index) {
            throw_if_interrupted();
            if (Candidate candidate; read(ids[index], judge, candidate)) {
                const std::lock_guard lock(mutex);
                candidates_.emplace(ids[index], std::move(candidate));
            }
        });
    }

    PruneDecision& decision_of(const BackupOrigin& origin) { return *decisions_[origin.position]; }

    // Starts the plan from scratch, in the order of the data.
    void arrange(std::size_t samples) {
        origins_ = {};
        for (const auto& [id, candidate] : candidates_) {
            if (candidate.decision.backup.readable) {
                origins_.readable.push_back(candidate.origin);
            } else {
                origins_.unreadable.push_back({id, candidate.decision.problem});
            }
        }
        assign_lineages(repository_, origins_.readable, samples, scope_);
        plan_.clear();
        for (const std::string& id : origins_.ids()) {
            plan_.push_back(candidates_.at(id).decision);
        }
        decisions_.clear();
        conditions_.clear();
        for (PruneDecision& decision : plan_) {
            if (decision.backup.readable) {
                decisions_.push_back(&decision);
                conditions_.push_back(candidates_.at(decision.backup.id).condition);
            }
        }
    }

    // A node that shares its timeline with a clone manages none of it. Backups that postdate a
    // member are left to the members that made them.
    void mark_scope() {
        const auto lineages = lineages_of(origins_.readable);
        const bool is_forked =
            std::ranges::any_of(origins_.readable, [&](const BackupOrigin& origin) {
                return foreign_sequence(origin, scope_).has_value();
            });
        for (const BackupOrigin& origin : origins_.readable) {
            PruneDecision& decision = decision_of(origin);
            const auto relation = !is_forked && postdates_node(origin, scope_)
                                      ? BackupRelation::other_node
                                      : relation_of(origin, lineages[origin.lineage], scope_);
            decision.identity = origin.identity;
            decision.timeline = origin.timeline;
            decision.in_scope = is_managed(relation) && !is_forked;
            if (!decision.in_scope) {
                decision.reasons = {out_of_scope_reason(relation)};
            }
        }
    }

    void decide(std::size_t samples) {
        arrange(samples);
        mark_scope();
        const auto branches = branches_of(origins_.readable);
        const auto ended = include_predecessors(branches);
        for (const Lineage& branch : branches) {
            const auto end = std::ranges::find(ended, &branch, &EndedBranch::branch);
            if (end == ended.end()) {
                apply_rules(branch, is_superseded(branch, branches, scope_), {});
            } else {
                apply_rules(branch, false, backups_after(branch));
                keep_last_of_predecessor(*end);
            }
            keep_departed(branch);
            keep_message_log(branch);
            keep_start_of_undo_log(branch);
            keep_undo_window(branch);
        }
        keep_locked();
    }

    // Only a node's own retention does that, and only where it has backups itself.
    std::vector<EndedBranch> include_predecessors(const std::vector<Lineage>& branches) {
        const bool has_own = std::ranges::any_of(plan_, &PruneDecision::in_scope);
        if (!request_.node || !has_own || branches.size() == 1) {
            return {};
        }
        try {
            successions_ = read_successions(repository_);
        } catch (const Error&) {
            throw_if_interrupted();
            return {};  // nothing is proven, so they all stay
        }
        auto ended = find_ended_branches(branches, successions_, scope_);
        for (const auto& [branch, succession] : ended) {
            for (const BackupOrigin* origin : branch->backups) {
                decision_of(*origin).in_scope = true;
            }
        }
        return ended;
    }

    // Those of its successors that can take the place of any backup.
    std::vector<const BackupOrigin*> backups_after(const Lineage& branch) {
        std::vector<const BackupOrigin*> later;
        for (const BackupOrigin& origin : origins_.readable) {
            const bool is_later = origin.position > branch.newest().position;
            if (is_later && decision_of(origin).in_scope && omits_nothing(origin)) {
                later.push_back(&origin);
            }
        }
        return later;
    }

    // They show what the lost broker had, for as long as that of a departed node.
    void keep_last_of_predecessor(const EndedBranch& ended) {
        if (request_.time - ended.succession->time >= departure_grace) {
            return;
        }
        for (const BackupOrigin* origin : ended.branch->backups) {
            const bool is_last =
                origin == &ended.branch->newest() || origin->id == ended.succession->backup;
            if (PruneDecision& decision = decision_of(*origin); is_last && !decision.kept()) {
                decision.reasons = {RetentionReason::departed_node};
            }
        }
    }

    // `rivals` count for the rules in each group of the branch, but nothing is decided about them.
    void apply_rules(const Lineage& branch, bool superseded,
                     const std::vector<const BackupOrigin*>& rivals) {
        std::vector<RetentionBackup> backups;
        for (const BackupOrigin* origin : branch.backups) {
            if (const PruneDecision& decision = decision_of(*origin); decision.in_scope) {
                RetentionBackup& backup = backups.emplace_back(decision.backup);
                backup.node = retention_group(*origin);
                backup.position = origin->position;
                backup.superseded = superseded;
                backup.absent_parts = origin->absent_parts;
                backup.needs_other_repository = !origin->parts_not_here.empty();
            }
        }
        const auto decided = backups.size();
        std::set<std::string> groups;
        for (const RetentionBackup& backup : backups) {
            groups.insert(backup.node);
        }
        for (const std::string& group : groups) {
            for (const BackupOrigin* origin : rivals) {
                RetentionBackup& rival = backups.emplace_back(decision_of(*origin).backup);
                rival.node = group;
                rival.position = origin->position;
                rival.needs_other_repository = !origin->parts_not_here.empty();
            }
        }
        const auto offset = [this](Timestamp time) {
            return request_.utc ? std::chrono::seconds{0} : request_.zone.offset_at(time);
        };
        auto reasons = apply_retention(backups, request_.rules, offset, request_.time);
        for (std::size_t index = 0; index < decided; ++index) {
            decisions_[backups[index].position]->reasons = std::move(reasons[index]);
        }
    }

    void keep_departed(const Lineage& branch) {
        std::map<const BackupOrigin*, RetentionReason> needed;
        for (const auto& departure : recent_departures(branch, conditions_, request_.time)) {
            for (const BackupOrigin* last : departure.last_backups) {
                if (!decision_of(*last).kept()) {
                    needed[last] = RetentionReason::departed_node;
                    needed.emplace(departure.first_without, RetentionReason::after_departure);
                }
            }
        }
        for (const auto& [origin, reason] : needed) {
            if (PruneDecision& decision = decision_of(*origin); !decision.kept()) {
                decision.reasons = {reason};
            }
        }
    }

    void keep_message_log(const Lineage& branch) {
        const auto roles = log_roles(branch.backups, request_.time);
        for (std::size_t index = 0; index < roles.size(); ++index) {
            PruneDecision& decision = decision_of(*branch.backups[index]);
            if (decision.in_scope && roles[index] != LogRole::none) {
                decision.reasons.push_back(roles[index] == LogRole::slice
                                               ? RetentionReason::message_log
                                               : RetentionReason::message_log_start);
            }
        }
    }

    // The events in the oldest backup within the time need the messages of the backup before it.
    void keep_start_of_undo_log(const Lineage& branch) {
        const auto& backups = branch.backups;
        const auto oldest = std::ranges::find_if(backups, [&](const BackupOrigin* backup) {
            return request_.time - backup->instant < request_.rules.within;
        });
        if (oldest == backups.begin() || oldest == backups.end() ||
            !may_have_undo_log(repository_, decision_of(**oldest))) {
            return;
        }
        const auto earlier = std::ranges::subrange(backups.begin(), oldest) | std::views::reverse;
        for (const auto& node : std::views::keys((*oldest)->nodes)) {
            const auto start = std::ranges::find_if(
                earlier, [&](const BackupOrigin* backup) { return backup->nodes.contains(node); });
            if (start != earlier.end() && !decision_of(**start).kept()) {
                decision_of(**start).reasons = {RetentionReason::undo};
            }
        }
    }

    // A time of a day or more keeps these backups itself. Rules without a time promise no undo.
    void keep_undo_window(const Lineage& branch) {
        const auto within = request_.rules.within;
        if (within.count() == 0 || within >= std::chrono::days(1)) {
            return;
        }
        std::vector<UndoCandidate> backups;
        for (const BackupOrigin* origin : branch.backups) {
            UndoCandidate& backup = backups.emplace_back(candidates_.at(origin->id).undo);
            backup.origin = origin;
            backup.is_kept = decision_of(*origin).kept();
        }
        const auto may_have_table = [&](std::size_t index) {
            return may_have_undo_log(repository_, decision_of(*branch.backups[index]));
        };
        BindingComparison comparison(repository_, request_.undo_exclusion);
        const auto has_lost_bindings = [&](std::size_t index) {
            return comparison.has_lost(decision_of(*branch.backups[index - 1]).manifests,
                                       decision_of(*branch.backups[index]).manifests);
        };
        for (const auto index :
             needed_for_undo(backups, request_.time, {may_have_table, has_lost_bindings})) {
            decision_of(*branch.backups[index]).reasons = {RetentionReason::undo};
        }
    }

    // No backup is deleted on the evidence of samples: its own metadata has to confirm them.
    bool samples_hold() {
        std::atomic<bool> hold = true;
        in_parallel(origins_.readable.size(), [&](std::size_t index) {
            const BackupOrigin& sampled = origins_.readable[index];
            if (sampled.basis == IdentityBasis::sampled && !decision_of(sampled).kept()) {
                BackupOrigin& origin = candidates_.at(sampled.id).origin;
                derive_identity(repository_, origin);
                if (origin.basis != IdentityBasis::absent &&
                    (origin.basis != IdentityBasis::certain ||
                     origin.identity != sampled.identity)) {
                    hold = false;
                }
            }
        });
        return hold;
    }

    // Neither a listing nor unreadable tags prove that a backup lacks a tag.
    void keep_tagged() {
        const auto may_be_tagged = [&](const std::string& id) {
            try {
                return repository_.file_system().probe(
                           annotation_path(repository_, id, tags_annotation)) &&
                       has_kept_tag(read_tags(repository_, id));
            } catch (const std::runtime_error&) {
                throw_if_interrupted();
                return true;
            }
        };
        in_parallel(request_.rules.tags.empty() ? 0 : plan_.size(), [&](std::size_t index) {
            if (!plan_[index].kept() && may_be_tagged(plan_[index].backup.id)) {
                plan_[index].reasons.push_back(RetentionReason::tag);
            }
        });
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
                changed |= bypass_cache(file_system, repository_.cluster_path(decision.backup.id));
            }
            for (const std::string& id : decision.manifests) {
                changed |= bypass_cache(file_system, repository_.manifest_path(id));
            }
        };
        using Source = std::tuple<std::size_t, std::string_view, std::string, bool>;
        std::map<Source, const PruneDecision*> successors;
        for (const BackupOrigin& origin : origins_.readable) {
            const PruneDecision& decision = *decisions_[origin.position];
            const Source source(origin.lineage, origin.head, retention_group(origin),
                                origin.bootable);
            const bool is_last_complete =
                std::ranges::contains(decision.reasons, RetentionReason::last_complete);
            if (is_last_complete && successors.contains(source)) {
                bypass(decision);
            }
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
    const NodeState scope_;
    LockedBackups& locked_;
    std::map<std::string, Candidate> candidates_;
    RepositoryOrigins origins_;
    std::vector<BrokerSuccession> successions_;
    PrunePlan plan_;
    std::vector<PruneDecision*> decisions_;    // of the readable backups, by position
    std::vector<BackupCondition> conditions_;  // likewise
};

std::vector<std::string> ids_to_remove(const PrunePlan& plan) {
    std::vector<std::string> ids;
    for (const auto& decision : plan) {
        if (!decision.kept()) {
            ids.push_back(decision.backup.id);
        }
    }
    std::ranges::sort(ids);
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

std::vector<std::string> failed_in_scope(const Repository& repository, const PrunePlan& plan) {
    return failed_cluster_backups(repository, [&](const std::string& id) {
        return std::ranges::any_of(plan, [&](const PruneDecision& decision) {
            return decision.in_scope && decision.backup.id == id;
        });
    });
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

PruneResult prune(const Repository& repository, const Lock& lock, const PrunePlan& plan,
                  const TrimLimits& limits) {
    Removal removal(repository, lock);
    auto removed = removal.delete_manifests(ids_to_remove(plan), throw_if_interrupted);
    const auto collected = removal.finish(limits);
    return {std::move(removed), collected.bytes, collected.housekeeping.warning()};
}

}  // namespace hot_backup
