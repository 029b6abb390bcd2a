#include "sidecar/lost_nodes/raft_group.hpp"

#include "sidecar/base/error.hpp"

namespace hot_backup::cluster_recovery {
namespace {

constexpr const char* coordinator_ra_system = "coordination";
constexpr const char* ra_force_function = "force_shrink_members_to_current_member";

bool is_voter(const Term& peer) {
    const auto field = [](const Term* term, std::string_view key) {
        const auto* fields = term != nullptr ? term->as<erlang::Map>() : nullptr;
        return fields != nullptr ? fields->find(key) : nullptr;
    };
    const auto* membership = field(field(&peer, "voter_status"), "membership");
    return membership == nullptr || membership->is_atom("voter");
}

bool can_force(ClusterRpc& rpc) {
    return rpc.exports("ra_server_proc", ra_force_function, 1);
}

}  // namespace

Term RaftGroup::server(const std::string& node) const {
    return erlang::tuple({atom(name_), atom(node)});
}

Nodes RaftGroup::members_known_to(const std::string& node) {
    // RabbitMQ 3.8 cannot force a majority either, so only a group with a leader can be recovered.
    const bool has_local_queries = rpc_.exports("ra_server_proc", "local_state_query", 3);
    if (!has_local_queries) {
        return members_known_to_leader(node);
    }
    return nodes_of(element_at(
        rpc_.call(node, "ra", "members", {erlang::tuple({atom("local"), server(node)})}), 1));
}

Nodes RaftGroup::members_known_to_leader(const std::string& through) {
    return nodes_of(element_at(rpc_.call(through, "ra", "members", {server(through)}), 1));
}

ServerView RaftGroup::view_of(const std::string& node) {
    ServerView view{node, members_known_to(node)};
    if (!can_force(rpc_)) {
        return view;  // such a release may lack the overview, which only forcing needs
    }
    const auto overview = element_at(rpc_.call(node, "ra", "member_overview", {server(node)}), 1);
    const auto last = value_at(value_at(overview, "log"), "last_written_index_term");
    view.log = {.term = number_of(element_at(last, 1)), .index = number_of(element_at(last, 0))};
    for (const auto& [id, peer] : pairs_of(value_at(overview, "cluster"))) {
        if (!is_voter(peer)) {
            view.non_voters.insert(text_of(element_at(id, 1)));
        }
    }
    return view;
}

std::vector<ServerView> RaftGroup::views(const Nodes& nodes) {
    std::vector<ServerView> found;
    for (const auto& node : nodes) {
        if (rpc_.is_registered(node, name_)) {
            found.push_back(view_of(node));
        }
    }
    return found;
}

Nodes RaftGroup::emptied(Nodes nodes) {
    std::erase_if(nodes, [&](const std::string& node) {
        return name_ != stream_coordinator_group || rpc_.is_registered(node, name_) ||
               !rpc_.attempt(node, "ra_directory", "uid_of",
                             {atom(coordinator_ra_system), atom(name_)})
                    .is_atom("undefined");
    });
    return nodes;
}

void RaftGroup::force(const std::string& node) {
    if (name_ == stream_coordinator_group) {
        // It crashes if it is re-elected while its earlier actions still run.
        rpc_.call(node, "ra", "stop_server", {atom(coordinator_ra_system), server(node)});
        rpc_.call(node, "ra", "restart_server", {atom(coordinator_ra_system), server(node)});
    }
    rpc_.call(node, "ra_server_proc", ra_force_function, {server(node)});
}

void RaftGroup::rejoin(const std::string& through, const std::string& node) {
    if (members_known_to_leader(through).contains(node)) {
        return;
    }
    if (name_ == stream_coordinator_group) {
        // The coordinator adds members on a timer. Triggering that avoids a race with it.
        rpc_.call(through, "ra", "cast_aux_command",
                  {server(through), atom("maybe_resize_coordinator_cluster")});
        throw Error(ErrorCode::failed, node + " has not rejoined");
    }
    rpc_.call(through, "ra", "add_member", {server(through), server(node)});
}

void RaftGroup::apply(const GroupPlan& plan, std::chrono::milliseconds limit) {
    if (plan.force && !can_force(rpc_)) {
        throw Error(ErrorCode::failed,
                    "no majority survives, and this release of RabbitMQ cannot force one");
    }
    if (name_ == stream_coordinator_group) {
        // It only adds empty servers, and 3.13 does not delete an expelled one itself. A new leader
        // starts adding at once, so deleting after forcing could hit the replacement.
        for (const auto& node : plan.rejoin) {
            rpc_.attempt(node, "ra", "force_delete_server",
                         {atom(coordinator_ra_system), server(node)});
        }
    }
    if (plan.force) {
        retry_for(limit, [&] { force(plan.newest); });
    }
    for (const auto& node : plan.remove) {
        retry_for(limit, [&] {
            if (members_known_to_leader(plan.newest).contains(node)) {
                rpc_.call(plan.newest, "ra", "remove_member", {server(plan.newest), server(node)});
            }
        });
    }
    for (const auto& node : plan.rejoin) {
        retry_for(limit, [&] { rejoin(plan.newest, node); });
    }
    retry_for(limit, [&] { members_known_to_leader(plan.newest); });
}

void RaftGroup::send(const std::string& node, const Term& command) {
    const auto leader = element_at(rpc_.call(node, "ra", "members", {server(node)}), 2);
    rpc_.call(text_of(element_at(leader, 1)), "ra", "pipeline_command",
              {leader, command, atom("no_correlation"), atom("normal")});
}

std::string RaftGroup::commit(const std::string& node, const Term& command) {
    const auto reply = rpc_.call(node, "ra", "process_command", {server(node), command});
    return text_of(element_at(element_at(reply, 2), 1));
}

}  // namespace hot_backup::cluster_recovery
