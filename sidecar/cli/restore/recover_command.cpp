// `recover-cluster`: continues a cluster without its lost nodes. docs/restore.md.
#include "sidecar/base/shell_word.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/recovery/cluster_recovery.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct RecoverArguments {
    NodeArguments node;
    cluster_recovery::Request request;
};

void bind_recover(CLI::App& command, RecoverArguments& arguments) {
    using namespace std::chrono_literals;
    auto& request = arguments.request;
    add_value(command, "--lost", "NODE", request.lost, "A node that is permanently lost.")
        ->required();
    command.add_flag("--dry-run", request.dry_run, "Print the steps, and change nothing.");
    add_duration(
        command, "--wait", {1s, 0s, 1h, "0s to 1h", "30s or 5min"},
        [&request](std::chrono::milliseconds time) { request.wait = time; },
        "How long to wait for the surviving nodes to start. Default: 1min.");
    add_value(command, "-n,--node", "NODE", arguments.node.name,
              "A surviving node (environment: RABBITMQ_NODENAME).");
    add_connection(command, arguments.node.credentials);
    add_json(command, "Print JSON Lines: steps, summary, errors.");
}

void check_lost_names(const cluster_recovery::Nodes& lost) {
    constexpr std::size_t longest_atom = 255;
    for (const auto& node : lost) {
        if (std::ranges::count(node, '@') != 1 || node.starts_with('@') || node.ends_with('@') ||
            node.size() > longest_atom || !is_utf8(node)) {
            throw Error(ErrorCode::usage, "invalid node name \"" + node + "\" for --lost",
                        "Give each node's full name, such as --lost rabbit@b --lost rabbit@c.");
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

OrderedJson report_lost_queues(const std::vector<QueueName>& queues, const std::string& node,
                               Output& output) {
    auto entries = OrderedJson::array();
    if (queues.empty()) {
        return entries;
    }
    output.line(plural(queues.size(), "queue", "queues") +
                " existed only on the lost nodes. If you have their parts of a backup, run this. "
                "For their off-site copies, add --repository. If the latest backup lacks those "
                "nodes, `history --queue NAME` finds the right one:");
    for (const auto& queue : queues) {
        const auto command = "rabbitmq-hot-backup restore latest --into " + shell_word(node) +
                             " --queue " + shell_word(queue_argument(queue));
        output.line("  " + printable(command));
        entries.push_back({{"vhost", queue.vhost}, {"name", queue.name}, {"restore", command}});
    }
    return entries;
}

ExitCode recover_command(const RecoverArguments& arguments, Output& output) {
    const auto& request = arguments.request;
    check_lost_names(request.lost);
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
    }
    summary["lost_queues"] = report_lost_queues(outcome.lost_queues, arguments.node.name, output);
    output.summary(std::move(summary));
    if (!outcome.problems.empty()) {
        throw Error(ErrorCode::failed, "the recovery is incomplete: " + outcome.problems.front(),
                    "See the nodes' logs, then run the command again. If a queue still fails, "
                    "restore it under another name with --as, or into a new cluster.");
    }
    return exit_done;
}

}  // namespace

void define_recover(Commands& commands) {
    commands.add<RecoverArguments>({
        .name = "recover-cluster",
        .description = "Continue a cluster without its permanently lost nodes.",
        .examples = "  sudo rabbitmq-hot-backup recover-cluster --lost rabbit@b --lost rabbit@c\n",
        .bind = bind_recover,
        // Even with --quiet, the queues that are deleted must be named.
        .traits = [](const auto&) -> CommandTraits {
            return {.prints_data = true, .setup = RepositorySetup::none};
        },
        .run = recover_command,
    });
}

}  // namespace hot_backup
