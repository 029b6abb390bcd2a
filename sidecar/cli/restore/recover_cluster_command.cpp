// `recover-cluster`: continues a cluster without its lost nodes. docs/restore.md.
#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/lost_nodes/cluster_recovery.hpp"
#include "sidecar/lost_nodes/fence.hpp"
#include "sidecar/rabbitmq/node_name.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/repository/tags.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct RecoverClusterArguments {
    NodeArguments node;
    cluster_recovery::Request request;
    bool no_backup = false;
    cluster_recovery::Nodes readmitted;
    bool reviews_fence = false;
};

void bind_recover_cluster(CLI::App& command, RecoverClusterArguments& arguments) {
    using namespace std::chrono_literals;
    auto& request = arguments.request;
    add_value(command, "--lost", "NODE", request.lost, "A node that is permanently lost.");
    add_value(command, "--assume-down", "NODE", request.assumed_down,
              "A lost node that has just written a backup, and was stopped since.");
    command.add_flag("--no-backup", arguments.no_backup, "Do not back up the survivors first.");
    command.add_flag("--dry-run", request.dry_run, "Print the steps, and change nothing.");
    add_duration(
        command, "--wait", {1s, 0s, 1h, "0s to 1h", "30s or 5min"},
        [&request](std::chrono::milliseconds time) { request.wait = time; },
        "How long to wait for the surviving nodes to start. Default: 1min.");
    add_value(
        command, "--readmit", "NODE", arguments.readmitted,
        "Instead of --lost: let a fenced node connect again. An empty node needs no readmission.")
        ->excludes("--lost", "--dry-run");
    // Hidden: the plugin passes it.
    command.add_flag("--review-fence", arguments.reviews_fence)->group("");
    add_value(command, "-n,--node", "NODE", arguments.node.name,
              "A surviving node (environment: RABBITMQ_NODENAME).");
    add_connection(command, arguments.node.credentials);
    add_json(command, "Print JSON Lines: steps, summary, errors.");
}

void check_node_names(const cluster_recovery::Nodes& nodes, const std::string& option) {
    constexpr std::size_t longest_atom = 255;
    for (const auto& node : nodes) {
        if (std::ranges::count(node, '@') != 1 || node.starts_with('@') || node.ends_with('@') ||
            node.size() > longest_atom || !is_utf8(node) ||
            node.find_first_of(" \t\r\n") != std::string::npos) {
            throw Error(ErrorCode::usage, "invalid node name \"" + node + "\" for " + option,
                        "Give each node's full name, such as " + option + " rabbit@b " + option +
                            " rabbit@c.");
        }
    }
}

OrderedJson report_queue_health(const std::vector<cluster_recovery::QueueHealth>& queues,
                                Output& output) {
    auto entries = OrderedJson::array();
    for (const auto& queue : queues) {
        OrderedJson entry{
            {"vhost", queue.name.vhost}, {"name", queue.name.name}, {"type", queue.type.name()}};
        if (queue.problem.empty()) {
            output.line(printable("  ok      " + describe(queue.name) + ": " + queue.type.name() +
                                  " on " + queue.leader + ", " +
                                  plural(queue.messages, "message", "messages")));
            entry["leader"] = queue.leader;
            entry["messages"] = queue.messages;
        } else {
            entry["problem"] = queue.problem;
        }
        entries.push_back(std::move(entry));
    }
    return entries;
}

bool has_lost_parts(const cluster_recovery::Request& request) try {
    const auto repository = request.open_repository();
    const auto manifests = repository.list_manifests();
    return std::ranges::all_of(request.lost, [&](const std::string& node) {
        bool has_part = false;
        visit_recent_backups(repository, manifests, node, [&](const BackupOrigin&) {
            has_part = true;
            return false;
        });
        return has_part;
    });
} catch (const Error&) {
    throw_if_interrupted();
    return false;
}

// The node's `copy_to`. Empty if it has none, or if a shared repository has the parts, which may be
// newer.
std::string copy_with_lost_parts(const NodeArguments& node,
                                 const cluster_recovery::Request& request) try {
    const auto copy =
        NodeInquiry(node_access(node.credentials, node.name)).settings().value("copy_to");
    return copy.empty() || has_lost_parts(request) ? "" : copy;
} catch (const Error&) {
    throw_if_interrupted();
    return "";  // the plugin is not running
}

OrderedJson report_lost_queues(const std::vector<QueueName>& queues, const NodeArguments& node,
                               const cluster_recovery::Request& request, Output& output) {
    auto entries = OrderedJson::array();
    if (queues.empty()) {
        return entries;
    }
    const auto copy = copy_with_lost_parts(node, request);
    output.line(plural(queues.size(), "queue", "queues") +
                " existed only on the lost nodes. If you have their parts of a backup, run this. " +
                (copy.empty() ? "For their off-site copies, add --repository. " : "") +
                "If the latest backup lacks those "
                "nodes, `history --queue NAME` finds the right one:");
    for (const auto& queue : queues) {
        const auto command = "rabbitmq-hot-backup restore latest --into " + shell_word(node.name) +
                             " --queue " + shell_word(queue_argument(queue)) +
                             (copy.empty() ? "" : " --repository " + shell_word(copy));
        output.command(command);
        entries.push_back({{"vhost", queue.vhost}, {"name", queue.name}, {"restore", command}});
    }
    return entries;
}

void validate_recover_cluster(const CLI::App&, RecoverClusterArguments& arguments) {
    if (arguments.request.lost.empty() && arguments.readmitted.empty() &&
        !arguments.reviews_fence) {
        throw Error(ErrorCode::usage, "--lost is required",
                    "Name each lost node, such as --lost rabbit@b --lost rabbit@c.");
    }
    check_node_names(arguments.request.lost, "--lost");
    check_node_names(arguments.readmitted, "--readmit");
}

ExitCode review_fence(const RecoverClusterArguments& arguments, Output& output) {
    cluster_recovery::ClusterRpc rpc(node_access(arguments.node.credentials, arguments.node.name));
    const auto admitted = cluster_recovery::admit_empty_nodes(rpc, [&](const std::string& node) {
        auto access = node_access(arguments.node.credentials, node);
        access.through_port = false;
        access.long_names = host_of(node).contains('.');
        access.timeout = std::chrono::seconds(1);
        return access;
    });
    output.summary({{"readmitted", admitted}});
    return exit_done;
}

ExitCode readmit(const RecoverClusterArguments& arguments, Output& output) {
    cluster_recovery::ClusterRpc rpc(node_access(arguments.node.credentials, arguments.node.name));
    cluster_recovery::Fence fence(rpc, cluster_recovery::connected_members(rpc));
    for (const auto& node : arguments.readmitted) {
        if (!fence.fenced().contains(node)) {
            output.warning(printable(node) + " is not recorded as fenced");
        }
        fence.admit(node);
    }
    fence.apply();
    output.line(printable(cluster_recovery::node_list(arguments.readmitted)) +
                " may connect again. Never start a lost node with its old data.");
    output.summary({{"readmitted", arguments.readmitted},
                    {"fenced", fence.fenced()},
                    {"warnings", output.warnings()}});
    return exit_done;
}

cluster_recovery::Request recovery_request(const RecoverClusterArguments& arguments,
                                           Output& output) {
    auto request = arguments.request;
    const auto& node = arguments.node;
    request.open_repository = [&] {
        const auto chosen = choose_repository(node.credentials, node.name);
        use_key_of(chosen);
        auto repository = open_repository(chosen.path);
        repository.list_manifests();  // an unavailable store must fail here
        return repository;
    };
    if (!arguments.no_backup) {
        request.back_up = [&] {
            return request_configured_backup(
                node_access(node.credentials, node.name), {std::string(recovery_tag)},
                [&](const auto& phase, std::uint64_t done, std::uint64_t total) {
                    output.progress(std::string(phase), done, total);
                });
        };
    }
    return request;
}

ExitCode recover_cluster_command(const RecoverClusterArguments& arguments, Output& output) {
    if (arguments.request.lost.empty()) {
        return arguments.reviews_fence ? review_fence(arguments, output)
                                       : readmit(arguments, output);
    }
    const auto request = recovery_request(arguments, output);
    const auto step = [&](const std::string& subject, const std::string& action) {
        output.line(printable(subject + ": " + action));
        output.message({{"message_type", "step"}, {"subject", subject}, {"action", action}});
        output.finish();  // so that a killed run has named every change
    };
    const auto note = [&](const std::string& text) { output.note(printable(text)); };
    const auto outcome = cluster_recovery::recover(
        node_access(arguments.node.credentials, arguments.node.name), request, {note, step});

    OrderedJson summary{{"dry_run", request.dry_run},
                        {"nodes", outcome.survivors},
                        {"lost", request.lost},
                        {"problems", outcome.problems}};
    if (!outcome.backup.empty()) {
        summary["backup"] = outcome.backup;
        output.line("backup " + outcome.backup + " has the survivors as they were before");
    }
    for (const auto& warning : outcome.warnings) {
        output.warning(printable(warning));
    }
    summary["queues"] = report_queue_health(outcome.queues, output);
    for (const auto& problem : outcome.problems) {
        output.line("  FAILED  " + printable(problem));
    }
    if (request.dry_run) {
        output.line("dry run: nothing was changed");
    } else if (outcome.problems.empty()) {
        output.line("the cluster runs on " +
                    printable(cluster_recovery::node_list(outcome.survivors)) + ": " +
                    plural(outcome.queues.size(), "queue", "queues") + " verified");
        output.line(
            "Fenced nodes cannot connect until they start empty. Keep clients away from them: they "
            "may still accept messages.");
    }
    summary["lost_queues"] =
        report_lost_queues(outcome.lost_queues, arguments.node, request, output);
    summary["warnings"] = output.warnings();
    output.summary(std::move(summary));
    if (!outcome.problems.empty()) {
        throw Error(ErrorCode::failed, "the recovery is incomplete: " + outcome.problems.front(),
                    "See the nodes' logs, then run the command again. If a queue still fails, "
                    "restore it under another name with --as, or into a new cluster.");
    }
    return exit_done;
}

}  // namespace

void define_recover_cluster(Commands& commands) {
    commands.add<RecoverClusterArguments>({
        .name = "recover-cluster",
        .description = "Continue a cluster without its permanently lost nodes.",
        .examples = "  sudo rabbitmq-hot-backup recover-cluster --lost rabbit@b --lost rabbit@c\n",
        .bind = bind_recover_cluster,
        .validate = validate_recover_cluster,
        // Even with --quiet, the queues that are deleted must be named.
        .traits = [](const auto&) -> CommandTraits {
            return {.prints_data = true, .setup = RepositorySetup::none};
        },
        .run = recover_cluster_command,
    });
}

}  // namespace hot_backup
