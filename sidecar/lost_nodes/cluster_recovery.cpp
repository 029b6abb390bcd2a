#include "sidecar/lost_nodes/cluster_recovery.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/plugin_call.hpp"
#include "sidecar/lost_nodes/fence.hpp"
#include "sidecar/lost_nodes/lost_writers.hpp"
#include "sidecar/lost_nodes/raft_group.hpp"
#include "sidecar/lost_nodes/stream_group.hpp"
#include "sidecar/lost_nodes/survivors.hpp"

#include <algorithm>
#include <map>
#include <thread>

namespace hot_backup::cluster_recovery {
namespace {

using namespace std::chrono_literals;

constexpr auto boot_poll_interval = 250ms;
constexpr auto step_time_limit = 90s;
// All queues have had time to settle by then, and thousands may fail for the same reason.
constexpr auto step_time_limit_after_failure = 10s;

// Repeats `action` while nodes are starting, and reports the first reason for waiting.
void await_start(const Request& request, const Listener& listener,
                 const std::function<void()>& action) {
    const auto deadline = erlang::Clock::now() + request.wait;
    for (bool first = true;; first = false) {
        try {
            action();
            return;
        } catch (const Error& error) {
            throw_if_interrupted();
            if (error.code() == ErrorCode::usage || erlang::Clock::now() >= deadline) {
                throw;
            }
            if (first) {
                listener.note(std::string("waiting: ") + error.what());
            }
        }
        std::this_thread::sleep_for(boot_poll_interval);
    }
}

class Executor {
public:
    Executor(ClusterRpc& rpc, const Request& request, const Listener& listener)
        : rpc_(rpc), request_(request), lost_(request.lost), listener_(listener) {}

    Outcome run() {
        check_membership();
        if (!among(lost_, survivors_.members).empty()) {
            check_lost_writers();
            back_up_survivors();
        }
        Fence fence(rpc_, survivors_.nodes);
        if (const auto nodes = without(lost_, fence.fenced());
            !nodes.empty() && announce("cluster", "fence " + node_list(nodes))) {
            std::ranges::for_each(nodes, [&](const std::string& node) { fence.add(node); });
        }
        if (!request_.dry_run) {
            fence.apply();
        }
        if (survivors_.khepri) {
            recover_group("Khepri", khepri_group, survivors_.nodes);
        }
        if (!finish_boot()) {
            listener_.note("the steps for the queues are known only once the nodes have booted");
            return outcome_;
        }
        if (!request_.dry_run) {
            record_recovery();
        }
        guarded("stream coordinator", [&] { recover_coordinator(); });
        recover_queues();
        remove_nodes();
        if (!request_.dry_run) {
            verify_queues();
            outcome_.warnings.append_range(fence.weaknesses(survivors_.khepri));
        }
        return outcome_;
    }

private:
    // Returns whether to carry the step out.
    bool announce(const std::string& subject, const std::string& action) const {
        listener_.step(subject, action);
        return !request_.dry_run;
    }

    // Records and returns the failure, if any: one broken queue must not keep the others down.
    std::string guarded(const std::string& subject, const std::function<void()>& action) {
        throw_if_interrupted();
        try {
            action();
            return {};
        } catch (const Error& error) {
            if (error.code() != ErrorCode::failed) {
                throw;
            }
            limit_ = step_time_limit_after_failure;
            outcome_.problems.push_back(subject + ": " + error.what());
            return error.what();
        }
    }

    void check_membership() {
        require_lost(rpc_, {}, lost_);  // before any waiting
        await_start(request_, listener_, [&] {
            survivors_ = find_survivors(rpc_, lost_);
            booting_nodes(rpc_, survivors_.nodes);
        });
        require_lost(rpc_, survivors_.nodes, lost_);
        outcome_.survivors = survivors_.nodes;
        for (const auto& node : without(lost_, survivors_.members)) {
            listener_.note(node + " is not a member of the cluster, or has already been removed");
        }
    }

    void check_lost_writers() {
        std::optional<Repository> repository;
        try {
            repository = request_.open_repository();
        } catch (const Error& error) {
            throw_if_interrupted();
            listener_.note(std::string("cannot check whether a lost node still writes backups: ") +
                           error.what());
            return;
        }
        const auto uptime = element_at(rpc_.local("erlang", "statistics", {atom("wall_clock")}), 0);
        require_no_backups(*repository, without(lost_, request_.assumed_down), survivors_.nodes,
                           now() - std::chrono::milliseconds(number_of(uptime)));
    }

    void back_up_survivors() {
        if (!request_.back_up) {
            return;
        }
        std::string obstacle;
        if (survivors_.khepri && !keeps_majority(survivors_.members, lost_)) {
            obstacle = "Khepri has no majority";
        } else if (!booting_nodes(rpc_, survivors_.nodes).empty()) {
            obstacle = "they have not finished booting";
        } else if (announce("cluster", "back up " + node_list(survivors_.nodes))) {
            try {
                outcome_.backup = request_.back_up();
            } catch (const Error& error) {
                throw_if_interrupted();
                obstacle = error.what();
            }
            require_lost(rpc_, survivors_.nodes, lost_);  // a backup can take long
        }
        if (!obstacle.empty()) {
            listener_.note("the survivors cannot be backed up first: " + obstacle);
        }
    }

    // Returns a node that is a member afterwards.
    std::string recover_group(const std::string& subject, const std::string& name,
                              const Nodes& nodes) {
        RaftGroup group(rpc_, name);
        GroupPlan plan;
        retry_for(limit_,
                  [&] { plan = plan_group(group.views(nodes), lost_, group.emptied(nodes)); });
        if (const auto text = plan_text(plan); !text.empty() && announce(subject, text)) {
            group.apply(plan, limit_);
        }
        return plan.newest;
    }

    void load_mnesia_tables() {
        const auto tables = waiting_tables(rpc_, find_survivors(rpc_, lost_));
        if (!tables.empty() && announce("Mnesia", "load its tables without the lost nodes")) {
            for (const auto& [table, node] : tables) {
                rpc_.call(node, "mnesia", "force_load_table", {atom(table)});
            }
        }
    }

    // Has no time limit, because a node may take hours to recover its queues. False: this is a dry
    // run, and a node is booting.
    bool finish_boot() {
        for (bool first = true;; first = false) {
            const auto booting = booting_nodes(rpc_, survivors_.nodes);
            if (!survivors_.khepri) {
                // Repeated, because a booting node restarts Mnesia.
                retry_for(limit_, [&] { load_mnesia_tables(); });
            }
            if (booting.empty() || request_.dry_run) {
                return booting.empty();
            }
            if (first) {
                listener_.note("waiting for " + node_list(booting) + " to finish booting");
            }
            throw_if_interrupted();
            std::this_thread::sleep_for(boot_poll_interval);
        }
    }

    // For separate_fenced(). One survivor tells the others.
    void record_recovery() {
        Terms lost;
        for (const auto& node : lost_) {
            lost.push_back(erlang::binary(node));
        }
        bool has_plugin = false;
        for (const auto& node : survivors_.nodes) {
            if (!rpc_.is_registered(node, "rabbit_hot_backup_sup")) {
                continue;
            }
            has_plugin = true;
            const auto result =
                rpc_.attempt(node, release_module, "serve",
                             served_call("record_recovery", {{"lost", erlang::list(lost)}}));
            if (result.is_atom("ok")) {
                return;
            }
        }
        if (has_plugin) {
            outcome_.warnings.emplace_back(
                "the survivors' plugin has another version, or cannot record the recovery. If the "
                "lost nodes return, `latest` may select their backups");
        }
    }

    // A cluster that has never had a stream has no coordinator.
    void recover_coordinator() {
        if (std::ranges::any_of(survivors_.nodes, [&](const std::string& node) {
                return rpc_.is_registered(node, stream_coordinator_group);
            })) {
            coordinator_ =
                recover_group("stream coordinator", stream_coordinator_group, survivors_.nodes);
        }
    }

    StreamGroup stream_of(const DeclaredQueue& queue) {
        if (coordinator_.empty()) {
            throw Error(ErrorCode::failed, "the stream coordinator is unavailable");
        }
        return {rpc_, coordinator_, queue, lost_, limit_};
    }

    static std::string raft_name(const DeclaredQueue& queue) {
        return text_of(element_at(queue.process, 0));
    }

    // The record lags behind membership changes, so the group is asked too.
    Nodes members_of(const DeclaredQueue& queue) {
        auto nodes = queue.nodes;
        if (queue.type == QueueType::stream) {
            auto stream = stream_of(queue);
            retry_for(limit_, [&] { nodes.merge(stream.members()); });
        } else if (queue.type == QueueType::quorum) {
            RaftGroup group(rpc_, raft_name(queue));
            const auto declared = among(nodes, survivors_.nodes);
            retry_for(limit_, [&] {
                for (auto& view : group.views(declared.empty() ? survivors_.nodes : declared)) {
                    nodes.merge(view.members);
                }
            });
        }
        return nodes;
    }

    void delete_queue(const DeclaredQueue& queue) {
        if (!queue.transient) {
            outcome_.lost_queues.push_back(queue.name);
        }
        if (!announce(describe(queue.name), "no member survives, delete it")) {
            return;
        }
        if (queue.type == QueueType::stream) {
            stream_of(queue).unregister();
        }
        delete_record(rpc_, queue);
    }

    void recover_queue(const DeclaredQueue& queue) {
        const auto members = members_of(queue);
        const auto gone = among(members, lost_);
        if (gone.empty()) {
            return;
        }
        if (gone == members) {
            delete_queue(queue);
        } else if (queue.type == QueueType::quorum) {
            recover_group(describe(queue.name), raft_name(queue), among(members, survivors_.nodes));
        } else {
            require_survivors(members, survivors_.nodes, lost_);
            const std::string cause =
                keeps_majority(members, lost_) ? "" : "no majority survives, ";
            if (announce(describe(queue.name), cause + "remove " + node_list(gone))) {
                stream_of(queue).remove_lost();
            }
        }
    }

    void recover_queues() {
        for (const auto& queue : declared_queues(rpc_, survivors_.khepri)) {
            auto problem = guarded(describe(queue.name), [&] { recover_queue(queue); });
            if (!problem.empty()) {
                failed_.emplace(queue.name, std::move(problem));
                stream_failed_ = stream_failed_ || queue.type == QueueType::stream;
            }
        }
    }

    void remove_nodes() {
        const auto nodes = node_list(among(survivors_.members, lost_));
        if (nodes.empty()) {
            return;
        }
        // Up to 3.12, forgetting the node of a stream's leader deletes the stream.
        if (stream_failed_ && !survivors_.khepri) {
            outcome_.problems.push_back("cluster: did not forget " + nodes +
                                        ", which could delete the streams that failed");
        } else if (announce("cluster", "forget " + nodes)) {
            guarded("cluster", [&] { forget_lost(rpc_, survivors_, lost_); });
        }
    }

    void verify_quorum_queue(const DeclaredQueue& queue, QueueHealth& health) {
        const auto members = among(queue.nodes, survivors_.nodes);
        // Purging no nodes is a command that changes nothing.
        health.leader = RaftGroup(rpc_, raft_name(queue))
                            .commit(members.empty() ? rpc_.entry() : *members.begin(),
                                    rpc_.local("rabbit_fifo", "make_purge_nodes", {Term()}));
        rpc_.call(health.leader, "rabbit_quorum_queue", "repair_amqqueue_nodes", {queue.resource});
        health.messages = count_quorum_messages(queue, health.leader);
    }

    // RabbitMQ's total includes delayed retries. Releases without the overview have none.
    std::uint64_t count_quorum_messages(const DeclaredQueue& queue, const std::string& leader) {
        const auto server = erlang::tuple({atom(raft_name(queue)), atom(leader)});
        if (!rpc_.exports("ra", "member_overview", 1)) {
            return number_of(
                element_at(rpc_.call(leader, "rabbit_fifo_client", "stat", {server}), 1));
        }
        const auto overview = element_at(rpc_.call(leader, "ra", "member_overview", {server}), 1);
        const auto counts = value_at(overview, "machine");
        return number_of(value_at(counts, "num_messages")) -
               number_of(value_at(counts, "num_checked_out"));
    }

    void verify_stream(const DeclaredQueue& queue, QueueHealth& health) {
        if (stream_of(queue).running_writer() != queue.process) {
            throw Error(ErrorCode::failed, "its record does not name its leader");
        }
        health.leader = text_of(rpc_.local("erlang", "node", {queue.process}));
        const auto overview =
            rpc_.call(health.leader, "osiris_writer", "overview", {queue.process});
        if (const auto range = element_at(element_at(overview, 1), 0); !range.is_atom("empty")) {
            health.messages = number_of(element_at(range, 1)) + 1 - number_of(element_at(range, 0));
        }
    }

    void verify_queue(const DeclaredQueue& declared, QueueHealth& health) {
        const auto queue = current_record(rpc_, declared);
        if (queue.type == QueueType::quorum) {
            verify_quorum_queue(queue, health);
        } else if (queue.type == QueueType::stream) {
            verify_stream(queue, health);
        } else {
            health.leader = node_list(queue.nodes);
            health.messages =
                number_of(element_at(rpc_.local("rabbit_amqqueue", "stat", {queue.record}), 1));
        }
        if (!among(current_record(rpc_, queue).nodes, lost_).empty()) {
            throw Error(ErrorCode::failed, "its record still names a lost node");
        }
    }

    void verify_queues() {
        for (const auto& queue : declared_queues(rpc_, survivors_.khepri)) {
            if (queue.transient || !queue.type.supported()) {
                continue;
            }
            QueueHealth health{queue.name, queue.type};
            const auto verify = [&] { retry_for(limit_, [&] { verify_queue(queue, health); }); };
            health.problem = failed_.contains(queue.name) ? failed_.at(queue.name)
                                                          : guarded(describe(queue.name), verify);
            outcome_.queues.push_back(std::move(health));
        }
    }

    ClusterRpc& rpc_;
    const Request& request_;
    const Nodes& lost_;
    const Listener& listener_;
    std::chrono::milliseconds limit_ = step_time_limit;
    Survivors survivors_;
    std::string coordinator_;  // a node with a working stream coordinator, or empty
    std::map<QueueName, std::string> failed_;
    bool stream_failed_ = false;
    Outcome outcome_;
};

}  // namespace

Outcome recover(const erlang::NodeOptions& node, const Request& request, const Listener& listener) {
    std::optional<ClusterRpc> rpc;
    await_start(request, listener, [&] { rpc.emplace(node); });
    return Executor(*rpc, request, listener).run();
}

}  // namespace hot_backup::cluster_recovery
