#include "sidecar/diagnostics/node_assessment.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Another node's backups must not hide that this one has none, unless its name is only a guess.
NodeState presumed_state(const std::vector<BackupOrigin>& origins, const AssessedNode& node) {
    const auto is_own = [&](const BackupOrigin& origin) {
        return origin.is_of(node.name) && !origin.is_fenced;
    };
    auto newest = std::find_if(origins.rbegin(), origins.rend(), is_own);
    const bool is_named = newest != origins.rend();
    if (!is_named && (origins.empty() || node.is_certain)) {
        return {.node = node.name};
    }
    newest = is_named ? newest : origins.rbegin();
    return {.node = newest->nodes.contains(node.name) ? node.name : newest->nodes.begin()->first,
            .data = {newest->identity, newest->supersedes, newest->head}};
}

}  // namespace

NodeAssessment assess_for_node(const Repository& repository, const AssessedNode& node) {
    auto origins = read_origins(repository, few_samples);
    // Asked for after the listing, so that it includes every backup in there.
    const auto live = node.plugin ? connect_to_plugin(*node.plugin).identity().state : std::nullopt;
    const auto state = live ? *live : presumed_state(origins.readable, node);
    assign_lineages(repository, origins.readable, 0, state);
    auto assessment =
        assess(repository, origins, state, BackupJudge(repository).with_missing_packs(repository));
    return {std::move(origins), state, std::move(assessment)};
}

}  // namespace hot_backup
