#include "sidecar/recovery/stream_group.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/recovery/raft_group.hpp"

namespace hot_backup::cluster_recovery {

StreamGroup::StreamGroup(ClusterRpc& rpc, std::string coordinator, const DeclaredQueue& queue,
                         Nodes lost)
    : rpc_(rpc),
      coordinator_(std::move(coordinator)),
      id_(value_at(queue.type_state, "name")),
      declared_(queue.nodes),
      lost_(std::move(lost)) {}

std::vector<StreamGroup::Member> StreamGroup::read_members() {
    const auto reply =
        element_at(rpc_.attempt(coordinator_, "rabbit_stream_coordinator", "members", {id_}), 1);
    std::vector<Member> found;
    if (!reply.is_atom("not_found")) {
        for (const auto& [node, state] : pairs_of(reply)) {
            found.push_back(
                {text_of(node), element_at(state, 0), element_at(state, 1).is_atom("writer")});
        }
    }
    return found;
}

Nodes StreamGroup::members() {
    Nodes nodes;
    for (const auto& member : read_members()) {
        nodes.insert(member.node);
    }
    return nodes;
}

Term StreamGroup::member_command(const char* name, const std::string& node) const {
    return erlang::tuple({atom(name), id_, erlang::map({{"node", atom(node)}})});
}

void StreamGroup::submit(const char* name, const std::string& node) {
    RaftGroup(rpc_, stream_coordinator_group).commit(coordinator_, member_command(name, node));
}

void StreamGroup::unregister(std::chrono::milliseconds limit) {
    retry_for(limit, [&] {
        const auto remaining = members();
        for (const auto& node : remaining) {
            RaftGroup(rpc_, stream_coordinator_group)
                .send(coordinator_, member_command("member_deleted", node));
        }
        if (!remaining.empty()) {
            throw Error(ErrorCode::failed, "the stream coordinator did not remove it");
        }
    });
}

Term StreamGroup::running_writer() {
    std::optional<Term> writer;
    for (const auto& member : read_members()) {
        if (lost_.contains(member.node)) {
            continue;
        }
        if (!rpc_.attempt(member.node, "erlang", "is_process_alive", {member.pid})
                 .is_atom("true")) {
            throw Error(ErrorCode::failed, "its replica on " + member.node + " is not running");
        }
        if (member.writer) {
            writer = member.pid;
        }
    }
    if (!writer) {
        throw Error(ErrorCode::failed, "it has no leader");
    }
    return *writer;
}

// The coordinator holds an election only when a member reports that it has stopped, and never asks
// a stopped writer again. So the writer is registered again as a replica: `member_deleted` changes
// only the coordinator's state. The queue's record still lists it if a run ends in between.
void StreamGroup::demote_writer() {
    for (const auto& member : read_members()) {
        if (member.writer && !lost_.contains(member.node)) {
            submit("member_deleted", member.node);
            declared_.insert(member.node);
        }
    }
    for (const auto& node : without(declared_, lost_)) {
        submit("add_replica", node);
    }
}

void StreamGroup::remove_lost(std::chrono::milliseconds limit) {
    auto remaining = members();
    if (remaining.empty()) {
        throw Error(ErrorCode::failed, "the stream coordinator does not know it");
    }
    if (!keeps_majority(remaining, lost_)) {
        demote_writer();
        remaining.merge(without(declared_, lost_));
    }
    // Each removal restarts the stream. Once there is a majority, its election must finish first,
    // or a smaller one could overlook the longest replica.
    Term writer;
    const auto await_election = [&] {
        if (!keeps_majority(remaining, lost_)) {
            return;
        }
        retry_for(limit, [&] {
            auto elected = running_writer();
            if (elected == writer) {
                throw Error(ErrorCode::failed, "it did not elect a new leader");
            }
            writer = std::move(elected);
        });
    };
    await_election();
    for (const auto& node : among(remaining, lost_)) {
        submit("delete_replica", node);
        submit("member_deleted", node);  // the lost node will never report that
        remaining.erase(node);
        await_election();
    }
}

}  // namespace hot_backup::cluster_recovery
