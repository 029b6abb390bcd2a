#include "sidecar/undo/events/quiet_intervals.hpp"

#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/log/outline_proof.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::optional<OutlinedNode> outlined_node(LoggedBackup& backup, const std::string& node) {
    const auto outline = backup.outlines().find(node);
    if (outline == backup.outlines().end()) {
        return std::nullopt;
    }
    return OutlinedNode{outline->second, backup.files().raft_system(node), backup.set().instant};
}

// Empty unless both backups have the same members, each with an outline.
std::vector<OutlinedMember> outlined_members(const BackupInterval& interval) {
    const auto nodes_in = [&](LoggedBackup& backup) {
        auto nodes = backup.files().definitions().at(interval.queue).placement.members;
        std::erase_if(nodes, [&](const auto& node) { return backup.node(node) == nullptr; });
        std::ranges::sort(nodes);
        return nodes;
    };
    const auto nodes = nodes_in(*interval.later);
    if (nodes != nodes_in(*interval.earlier)) {
        return {};
    }
    std::vector<OutlinedMember> members;
    for (const auto& node : nodes) {
        const auto earlier = outlined_node(*interval.earlier, node);
        const auto later = outlined_node(*interval.later, node);
        auto member =
            earlier && later ? OutlinedMember::of(*earlier, *later, interval.queue) : std::nullopt;
        if (!member) {
            return {};
        }
        members.push_back(std::move(*member));
    }
    return members;
}

// As a leader counted it for the earlier backup, whose log ends at `start`.
std::optional<QuorumDepth> depth_before(const BackupInterval& interval, std::uint64_t start) {
    for (const auto& [node, flow] : interval.earlier->flow()) {
        const auto found = flow.depths.find(interval.queue);
        if (found != flow.depths.end() && found->second.index <= start) {
            return found->second;
        }
    }
    return std::nullopt;
}

}  // namespace

bool is_quiet_interval(const BackupInterval& interval, SearchPurpose purpose) try {
    const bool is_quorum = interval.had_type(QueueType::quorum) &&
                           interval.later->files().has_type(interval.queue, QueueType::quorum);
    // The message log has entries that no outline describes.
    if (!is_quorum || interval.later->has_log(interval.queue) || !interval.between.empty()) {
        return false;
    }
    const auto members = outlined_members(interval);
    auto proof = members.empty() ? OutlineProof::none : OutlineProof::no_event;
    std::uint64_t start = 0;
    for (const auto& member : members) {
        proof = std::min(proof, member.proof());
        start = std::max(start, member.start());
    }
    const auto depth = depth_before(interval, start);
    const auto has_no_discard = [&](const OutlinedMember& member) {
        return member.has_no_discard(depth && depth->messages == 0 ? depth->index : 0);
    };
    if (proof == OutlineProof::no_event) {
        // Without a hole, the newest log has all that the others have.
        return has_no_discard(*std::ranges::max_element(members, {}, &OutlinedMember::last));
    }
    const bool is_too_short_for_drop =
        depth && depth->messages + (start - depth->index) < smallest_notable_loss;
    return proof == OutlineProof::no_surviving_event && purpose == SearchPurpose::list &&
           is_too_short_for_drop &&
           std::ranges::none_of(members, &OutlinedMember::may_have_held_dead_letters) &&
           std::ranges::all_of(members, has_no_discard);
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return false;
}

}  // namespace hot_backup
