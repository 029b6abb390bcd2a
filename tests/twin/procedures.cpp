#include "tests/twin/procedures.hpp"

namespace twin {
namespace {

Command on_first(const std::string& arguments) {
    return {Node::first, "rabbitmqctl " + arguments};
}

Command on_second(const std::string& arguments) {
    return {Node::second, "rabbitmqctl " + arguments};
}

// Khepri does not support it.
Command force_reset() {
    return {Node::second, "rabbitmqctl force_reset", true};
}

// restart_vhost only starts a virtual host that is down, and no command stops one.
Command stop_vhost() {
    return on_second(R"(eval '
        {ok, Supervisor} = rabbit_vhost_sup_sup:get_vhost_sup(<<"shop">>),
        [Wrapper | _] = element(2, lists:keyfind(
            (list_to_atom("$ancestors")), 1, element(2, process_info(Supervisor, dictionary)))),
        ok = supervisor:terminate_child(rabbit_vhost_sup_sup, Wrapper).')");
}

}  // namespace

Procedure reset_with_peer_discovery() {
    return {.name = "reset with peer discovery",
            .erases_node = true,
            .stages = {{{on_second("stop_app"), on_second("reset"), on_second("start_app")}}}};
}

std::vector<Procedure> other_procedures() {
    const auto forget_second = on_first("forget_cluster_node second@localhost");
    return {
        {.name = "reset to a single node, and join",
         .node = Node::first,
         .erases_node = true,
         .stages = {{{on_first("stop_app"), on_first("reset"), on_first("start_app")}},
                    {{on_first("stop_app"), on_first("join_cluster second@localhost"),
                      on_first("start_app")}}}},
        {.name = "force_reset",
         .erases_node = true,
         .stages = {{{on_second("stop_app"), force_reset(), forget_second,
                      on_second("start_app")}}}},
        {.name = "remove a node, and join it again",
         .erases_node = true,
         .stages = {{{on_second("stop_app"), forget_second, on_second("reset"),
                      on_second("join_cluster first@localhost"), on_second("start_app")}}}},
        // Even without the plugin, `revive` does not restart the only member of a quorum queue.
        {.name = "maintenance mode",
         .allows_quorum_queues = false,
         .stages = {{{{Node::second, "rabbitmq-upgrade drain"},
                      {Node::second, "rabbitmq-upgrade revive"}}}}},
        {.name = "restart in maintenance mode",
         .stages = {{{{Node::second, "rabbitmq-upgrade drain"},
                      on_second("stop_app"),
                      on_second("start_app")}}}},
        {.name = "restart a virtual host",
         .stages = {{{stop_vhost(), on_second("restart_vhost --vhost shop")}}}},
        {.name = "delete a virtual host", .stages = {{{on_second("delete_vhost shop")}}}},
        {.name = "enable all feature flags", .stages = {{{on_second("enable_feature_flag all")}}}},
    };
}

}  // namespace twin
