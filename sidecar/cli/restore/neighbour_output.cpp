#include "sidecar/cli/restore/neighbour_output.hpp"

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
        joined(running, ", ") + (running.size() == 1 ? " runs" : " run") + " in the cluster of " +
            joined(restored, ", ") +
            ": beside members that have gone on, an old one brings back messages that were "
            "deleted, and loses new ones that were confirmed",
        "Let an empty node take its place: `rabbitmqctl -n " + running.front() +
            " forget_cluster_node " + first + "`, start " + first +
            " empty, let it join, and grow the queues: docs/restore.md, \"One node of a cluster "
            "is lost\", has the commands. To restore the whole cluster, stop all of its nodes "
            "first. --beside-cluster restores all the same.");
}

void warn(const std::vector<Neighbour>& neighbours, Output& output) {
    std::vector<std::string> unknown;
    for (const auto& neighbour : neighbours) {
        if (neighbour.state == Neighbour::State::unknown) {
            unknown.push_back(printable(neighbour.node) + " (" + printable(neighbour.reason) + ")");
        }
    }
    if (!unknown.empty()) {
        output.warning(
            "nobody can tell from here whether these nodes of the cluster have gone on: " +
            joined(unknown, "; ") +
            ". Look there, with `rabbitmqctl cluster_status`, or name the cluster's cookie with "
            "--cookie-file. Where one serves, do not start what is restored here: it would bring "
            "back old messages and lose new ones; docs/restore.md, \"One node of a cluster is "
            "lost\"");
    }
    const auto apart = names_of(neighbours, Neighbour::State::apart);
    if (!apart.empty()) {
        output.warning(joined(apart, ", ") +
                       (apart.size() == 1 ? " runs by itself" : " run by themselves") +
                       ", not in a cluster with what is restored here. Stop it, and restore its "
                       "part, too, before you start this one");
    }
}

}  // namespace

void report_neighbours(const NeighbourCheck& check, const std::vector<NodeToRestore>& nodes,
                       Output& output) {
    if (check.refused) {
        refuse(names_of(check.neighbours, Neighbour::State::member), nodes);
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
