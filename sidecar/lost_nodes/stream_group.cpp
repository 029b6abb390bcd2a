#include "sidecar/lost_nodes/stream_group.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/lost_nodes/raft_group.hpp"

namespace hot_backup::cluster_recovery {

StreamGroup::StreamGroup(ClusterRpc& rpc, std::string coordinator, const DeclaredQueue& queue,
                         Nodes lost, std::chrono::milliseconds limit)
    : rpc_(rpc),
      coordinator_(std::move(coordinator)),
      id_(value_at(queue.type_state, "name")),
      declared_(queue.nodes),
      lost_(std::move(lost)),
      limit_(limit) {}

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

// The coordinator does not reply while a stream is being declared, or when its last member is
// removed. So the effect is awaited instead.
void StreamGroup::change_member(const std::string& node,
                                std::initializer_list<const char*> commands, bool stays) {
    retry_for(limit_, [&] {
        for (const char* command : commands) {
            RaftGroup(rpc_, stream_coordinator_group)
                .send(coordinator_,
                      erlang::tuple({atom(command), id_, erlang::map({{"node", atom(node)}})}));
        }
    });
    retry_for(limit_, [&] {
        if (members().contains(node) != stays) {
            throw Error(ErrorCode::failed,
                        "the stream coordinator did not change its replica on " + node);
        }
    });
}

void StreamGroup::unregister() {
    for (const auto& node : members()) {
        change_member(node, {"member_deleted"}, false);
    }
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
            change_member(member.node, {"member_deleted"}, false);
            declared_.insert(member.node);
        }
    }
    for (const auto& node : without(declared_, lost_)) {
        change_member(node, {"add_replica"}, true);
    }
}

void StreamGroup::remove_lost() {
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
        retry_for(limit_, [&] {
            auto elected = running_writer();
            if (elected == writer) {
                throw Error(ErrorCode::failed, "it did not elect a new leader");
            }
            writer = std::move(elected);
        });
    };
    await_election();
    for (const auto& node : among(remaining, lost_)) {
        // The lost node will never report the deletion itself.
        change_member(node, {"delete_replica", "member_deleted"}, false);
        remaining.erase(node);
        await_election();
    }
}

}  // namespace hot_backup::cluster_recovery
