#include "sidecar/lost_nodes/recovery_plan.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>

namespace hot_backup::cluster_recovery {
namespace {

// Servers that can commit without the newest one have their own history, which must not be
// overwritten.
void reject_split(const std::vector<ServerView>& views, const ServerView& newest) {
    Nodes apart;
    for (const auto& view : views) {
        if (!view.members.contains(newest.node) || !newest.members.contains(view.node)) {
            apart.insert(view.node);
        }
    }
    for (const auto& view : views) {
        if (apart.contains(view.node) &&
            keeps_majority(view.members, without(view.members, apart))) {
            throw Error(ErrorCode::failed,
                        newest.node + " and " + view.node + " already run as separate groups",
                        "Stop the nodes of one group, and name them with --lost.");
        }
    }
}

}  // namespace

Nodes without(Nodes nodes, const Nodes& excluded) {
    std::erase_if(nodes, [&](const std::string& node) { return excluded.contains(node); });
    return nodes;
}

Nodes among(const Nodes& nodes, const Nodes& others) {
    return without(nodes, without(nodes, others));
}

std::string node_list(const Nodes& nodes) {
    return joined({nodes.begin(), nodes.end()}, ", ");
}

bool keeps_majority(const Nodes& members, const Nodes& lost) {
    return 2 * without(members, lost).size() > members.size();
}

void require_survivors(const Nodes& members, const Nodes& running, const Nodes& lost) {
    const auto down = without(without(members, running), lost);
    if (!down.empty()) {
        throw Error(ErrorCode::failed,
                    (down.size() == 1 ? "member " + node_list(down) + " is"
                                      : "members " + node_list(down) + " are") +
                        " down, but not named as lost",
                    "Start every surviving node, and add --lost for each permanently lost one.");
    }
}

GroupPlan plan_group(const std::vector<ServerView>& views, const Nodes& lost,
                     const Nodes& emptied) {
    if (views.empty()) {
        throw Error(ErrorCode::failed, "no member is running");
    }
    const auto& newest = *std::ranges::max_element(views, {}, &ServerView::log);
    GroupPlan plan{.newest = newest.node};
    Nodes running;
    for (const auto& view : views) {
        running.insert(view.node);
        if (!newest.members.contains(view.node) && !among(view.members, lost).empty()) {
            plan.rejoin.insert(view.node);
        }
    }
    auto absent = lost;
    absent.insert(emptied.begin(), emptied.end());
    require_survivors(newest.members, running, absent);
    reject_split(views, newest);
    plan.force = !keeps_majority(without(newest.members, newest.non_voters), absent);
    if (plan.force) {
        plan.rejoin.merge(without(newest.members, lost));
    } else {
        plan.remove = among(newest.members, absent);
        plan.rejoin.merge(among(newest.members, emptied));
    }
    plan.rejoin.erase(newest.node);
    return plan;
}

std::string plan_text(const GroupPlan& plan) {
    std::vector<std::string> steps;
    if (plan.force) {
        steps.push_back("no majority survives, force " + plan.newest + " to lead");
    }
    if (!plan.remove.empty()) {
        steps.push_back("remove " + node_list(plan.remove));
    }
    if (!plan.rejoin.empty()) {
        steps.push_back("rejoin " + node_list(plan.rejoin));
    }
    return joined(steps, ", then ");
}

}  // namespace hot_backup::cluster_recovery
