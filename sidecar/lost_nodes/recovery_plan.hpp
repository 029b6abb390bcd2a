// Recovery planner: decides how a replicated group continues without its lost members. No I/O.
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace hot_backup::cluster_recovery {

using Nodes = std::set<std::string>;

Nodes without(Nodes nodes, const Nodes& excluded);
Nodes among(const Nodes& nodes, const Nodes& others);
// "rabbit@a, rabbit@b".
std::string node_list(const Nodes& nodes);
bool keeps_majority(const Nodes& members, const Nodes& lost);

// Throws Error unless every member is either running or lost.
void require_survivors(const Nodes& members, const Nodes& running, const Nodes& lost);

// The last entry of a Raft log. Ordered as in an election.
struct LogEnd {
    std::uint64_t term = 0;
    std::uint64_t index = 0;
    auto operator<=>(const LogEnd&) const = default;
};

// What a surviving Raft server knows about its group.
struct ServerView {
    std::string node;
    Nodes members;
    LogEnd log = {};
    Nodes non_voters = {};
};

// The steps are taken in the order of the fields.
struct GroupPlan {
    std::string newest;  // the survivor with the most advanced log
    bool force = false;  // make it the only member
    Nodes remove = {};   // by ordinary membership changes
    Nodes rejoin = {};   // survivors that forcing expels, or expelled in an interrupted run
};

// Throws Error if a surviving member has no view, or the group has already split in two.
// `emptied`: survivors without a server or its files. They cannot vote, and rejoin as new members.
GroupPlan plan_group(const std::vector<ServerView>& views, const Nodes& lost,
                     const Nodes& emptied = {});
// Empty if there is nothing to do.
std::string plan_text(const GroupPlan& plan);

}  // namespace hot_backup::cluster_recovery
