#include "sidecar/cli/restore/neighbour_output.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"

namespace hot_backup {
namespace {

std::vector<std::string> names_of(const std::vector<Neighbour>& neighbours,
                                  Neighbour::State state) {
    std::vector<std::string> names;
    for (const auto& neighbour : neighbours) {
        if (neighbour.state == state) {
            names.push_back(printable(neighbour.node));
        }
    }
    return names;
}

[[noreturn]] void refuse(const std::vector<std::string>& running,
                         const std::vector<NodeToRestore>& nodes) {
    std::vector<std::string> restored;
    for (const auto& node : nodes) {
        restored.push_back(printable(node.node));
    }
    const auto& first = restored.front();
    throw Error(
        ErrorCode::failed,
        joined(running, ", ") + (running.size() == 1 ? " is running" : " are running") +
            " in the cluster of " + joined(restored, ", ") +
            ": a restored node that joins running members brings back deleted messages and loses "
            "newly confirmed ones",
        "Replace it with an empty node: `rabbitmqctl -n " + running.front() +
            " forget_cluster_node " + first + "`, start " + first +
            " empty, join it to the cluster, and grow the queues. See docs/restore.md, \"One node "
            "of a cluster is lost\". To restore the whole cluster, stop all of its nodes "
            "first. --beside-cluster overrides this check.");
}

std::string describe_unknown_nodes(const std::vector<Neighbour>& neighbours) {
    std::vector<std::string> unknown;
    for (const auto& neighbour : neighbours) {
        if (neighbour.state == Neighbour::State::unknown) {
            unknown.push_back(printable(neighbour.node) + " (" + printable(neighbour.reason) + ")");
        }
    }
    return "cannot determine whether these cluster nodes are still running: " +
           joined(unknown, "; ");
}

[[noreturn]] void refuse_unknown_nodes(const std::vector<Neighbour>& unknown) {
    std::vector<std::string> options;
    for (const auto& neighbour : unknown) {
        options.push_back("--assume-down " + printable(shell_word(neighbour.node)));
    }
    throw Error(ErrorCode::failed, describe_unknown_nodes(unknown),
                "A restored node that joins running members brings back deleted messages and loses "
                "newly confirmed ones. If these nodes are lost or stopped, add `" +
                    joined(options, " ") +
                    "`. Otherwise check the network, and specify the cluster's cookie with "
                    "--cookie-file and its TLS settings with --tls.");
}

void warn(const std::vector<Neighbour>& neighbours, Output& output) {
    if (!names_of(neighbours, Neighbour::State::unknown).empty()) {
        output.warning(
            describe_unknown_nodes(neighbours) +
            ". Check them with `rabbitmqctl cluster_status`, or specify the cluster's cookie with "
            "--cookie-file. If one is running, do not start the restored node: it would bring back "
            "old messages and lose new ones. See docs/restore.md, \"One node of a cluster is "
            "lost\"");
    }
    const auto apart = names_of(neighbours, Neighbour::State::apart);
    if (!apart.empty()) {
        output.warning(joined(apart, ", ") +
                       (apart.size() == 1 ? " is running standalone" : " are running standalone") +
                       ", not clustered with the restored node. Stop it and restore its part "
                       "before you start this node");
    }
}

}  // namespace

void report_neighbours(const NeighbourCheck& check, const std::vector<NodeToRestore>& nodes,
                       Output& output) {
    if (const auto members = names_of(check.blocking, Neighbour::State::member); !members.empty()) {
        refuse(members, nodes);
    }
    if (!check.blocking.empty()) {
        refuse_unknown_nodes(check.blocking);
    }
    if (!check.unread.empty()) {
        output.warning("cannot read the cluster members in the backup: " + check.unread +
                       ". Make sure that none is running");
    }
    warn(check.neighbours, output);
}

OrderedJson to_json(const std::vector<Neighbour>& neighbours) {
    auto json = OrderedJson::array();
    for (const auto& neighbour : neighbours) {
        json.push_back({{"node", neighbour.node}, {"state", to_string(neighbour.state)}});
        if (neighbour.state == Neighbour::State::unknown) {
            json.back()["reason"] = neighbour.reason;
        }
    }
    return json;
}

}  // namespace hot_backup
