#include "sidecar/cli/restore/neighbour_check.hpp"

#include "erlang_port/cookie.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/file_reader.hpp"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <set>

namespace hot_backup {
namespace {

using Names = std::set<std::string>;

constexpr std::string_view cluster_file = "cluster_nodes.config";
constexpr std::string_view restored_event = "restored";

void add(Names& names, const std::vector<std::string>& more) {
    names.insert(more.begin(), more.end());
}

void add_members(Names& names, const ClusterManifest& manifest) {
    for (const auto& part : manifest.parts) {
        names.insert(part.node);
    }
    for (const auto& missing : manifest.missing) {
        names.insert(missing.node);
    }
}

// As the node itself had written them down.
void add_from_backup(Names& names, const Repository& repository, const std::string& backup) {
    const auto path = "data/" + std::string(cluster_file);
    auto manifest = repository.read_manifest(backup);
    while (const auto entry = manifest.next_file()) {
        if (entry->path == path) {
            FileReader content(repository, *entry, backup);
            std::string text;
            while (const auto piece = content.next()) {
                text += *piece;
            }
            add(names, nodes_in(text));
            return;
        }
    }
}

// The last cluster that the repository knows the node in.
void add_from_later_backups(Names& names, const Repository& repository, const std::string& node) {
    const auto clusters = repository.clusters();
    for (auto id = clusters.rbegin(); id != clusters.rend(); ++id) {
        Names members;
        try {
            add_members(members, repository.read_cluster(*id));
        } catch (const Error&) {
            continue;  // another backup says as much
        }
        if (members.contains(node)) {
            names.merge(members);
            return;
        }
    }
}

Names other_nodes(const Repository& repository, const std::string& cluster_backup,
                  const std::vector<NodeToRestore>& nodes) {
    Names names;
    if (!cluster_backup.empty()) {
        add_members(names, repository.read_cluster(cluster_backup));
    }
    for (const auto& node : nodes) {
        try {
            add_from_backup(names, repository, node.backup);
        } catch (const Error&) {
            // What is damaged the restore itself will name.
        }
        std::ifstream replaced(node.target / cluster_file, std::ios::binary);
        add(names, nodes_in(std::string(std::istreambuf_iterator<char>(replaced), {})));
        add_from_later_backups(names, repository, node.node);
    }
    for (const auto& node : nodes) {
        names.erase(node.node);
    }
    return names;
}

std::string log_text(const std::string& node) {
    return printable(node) + " to ";
}

std::optional<Timestamp> last_restore(const Repository& repository,
                                      const std::string& cluster_backup,
                                      const std::vector<NodeToRestore>& nodes) {
    std::optional<Timestamp> last;
    if (cluster_backup.empty()) {
        return last;
    }
    for (const auto& event : read_later_log(repository, cluster_backup)) {
        const auto is_of = [&](const NodeToRestore& node) {
            return event.event == restored_event && event.text.starts_with(log_text(node.node));
        };
        if (std::ranges::any_of(nodes, is_of)) {
            last = event.when;
        }
    }
    return last;
}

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

std::vector<Neighbour> check_neighbours(const Repository& repository,
                                        const std::string& cluster_backup,
                                        const std::vector<NodeToRestore>& nodes,
                                        const Arguments& arguments, Output& output) {
    const auto others = other_nodes(repository, cluster_backup, nodes);
    if (others.empty()) {
        return {};
    }
    NeighbourQuestion question;
    for (const auto& node : nodes) {
        question.restored.push_back(node.node);
    }
    question.cluster_backup = cluster_backup;
    question.restored_before = last_restore(repository, cluster_backup, nodes);
    question.interrupt = throw_if_interrupted;
    try {
        question.tls = tls_options(arguments.credentials);
        question.cookie = erlang::find_cookie(arguments.credentials.cookie_file);
    } catch (const Error& error) {
        if (arguments.credentials.cookie_file || arguments.credentials.tls_file) {
            throw;
        }
        question.no_cookie = error.what();
    }
    auto neighbours = ask_neighbours({others.begin(), others.end()}, question);
    const auto running = names_of(neighbours, Neighbour::State::member);
    if (!running.empty() && !arguments.cluster.beside) {
        refuse(running, nodes);
    }
    warn(neighbours, output);
    return neighbours;
}

void log_restore(const Repository& repository, const std::string& cluster_backup,
                 const std::string& node, const Path& target, Output& output) {
    log_or_warn(repository, cluster_backup,
                {now(), std::string(restored_event), log_text(node) + printable(target.string())},
                output);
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
