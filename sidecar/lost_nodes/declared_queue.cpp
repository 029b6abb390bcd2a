#include "sidecar/lost_nodes/declared_queue.hpp"

#include <algorithm>

namespace hot_backup::cluster_recovery {
namespace {

DeclaredQueue read_queue_record(ClusterRpc& rpc, const Term& record) {
    const auto field = [&](const char* getter) { return rpc.local("amqqueue", getter, {record}); };
    DeclaredQueue queue{record, field("get_name")};
    queue.name = {text_of(element_at(queue.resource, 1)), text_of(element_at(queue.resource, 3))};
    queue.type = AnyQueueType::from_module(text_of(field("get_type")));
    queue.process = field("get_pid");
    queue.transient =
        field("is_durable").is_atom("false") || !field("get_exclusive_owner").is_atom("none");
    if (queue.type.is_replicated()) {
        queue.type_state = field("get_type_state");
        queue.nodes = nodes_of(value_at(queue.type_state, "nodes"));
    } else if (queue.process.as<erlang::Opaque>() != nullptr) {
        queue.nodes = {text_of(rpc.local("erlang", "node", {queue.process}))};
    }
    return queue;
}

}  // namespace

std::vector<DeclaredQueue> declared_queues(ClusterRpc& rpc, bool khepri) {
    const auto records = khepri ? rpc.local("rabbit_db_queue", "get_all")
                                : rpc.local("ets", "tab2list", {atom("rabbit_durable_queue")});
    std::vector<DeclaredQueue> queues;
    for (const auto& record : elements_of(records)) {
        queues.push_back(read_queue_record(rpc, record));
    }
    std::ranges::sort(queues, {}, &DeclaredQueue::name);
    return queues;
}

DeclaredQueue current_record(ClusterRpc& rpc, const DeclaredQueue& queue) {
    return read_queue_record(
        rpc, element_at(rpc.local("rabbit_amqqueue", "lookup", {queue.resource}), 1));
}

void delete_record(ClusterRpc& rpc, const DeclaredQueue& queue) {
    if (rpc.exports("rabbit_db_queue", "delete", 2)) {
        rpc.local("rabbit_db_queue", "delete", {queue.resource, atom("normal")});
    } else {
        rpc.local("rabbit_amqqueue", "internal_delete",
                  {queue.resource, erlang::binary("rmq-internal")});
    }
}

}  // namespace hot_backup::cluster_recovery
