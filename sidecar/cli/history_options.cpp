#include "sidecar/cli/parser.hpp"

namespace hot_backup {

void bind_history(CLI::App& command, HistoryArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* queue = command.add_option("--queue", arguments.queue, "The queue: NAME or VHOST/NAME.");
    queue->type_name("QUEUE");
    auto* deleted =
        command.add_flag("--deleted", arguments.deleted,
                         "List the queues that are in earlier backups but not in the newest.");
    deleted->excludes(queue);
    command.add_flag("--all", arguments.all, "Also list the queues of the newest backup.")
        ->needs(deleted);
    command
        .add_option("--vhost", arguments.vhost, "The vhost of the queue, or of the deleted queues.")
        ->type_name("NAME");
    add_time(command, "--since", arguments.since,
             "Use only backups from this time on, such as 14:05 or \"2 hours ago\".");
    add_time(command, "--until", arguments.until, "Use only backups up to this time.");
    command
        .add_option(
            "--source", arguments.source,
            "Use the backups of this node, cluster, identity or timeline. Default: the source of "
            "the newest backup that contains the queue.")
        ->type_name("NODE");
    command.add_option("--identity", arguments.identity, "Use only backups with this identity.")
        ->type_name("IDENTITY");
    command
        .add_option("--with", arguments.repository.with,
                    "Additional repositories that hold parts of cluster backups.")
        ->type_name("DIR");
    command.add_flag("--exact", arguments.exact,
                     "Read every backup and count exactly, without a time limit. Implies --deleted "
                     "unless --queue is given.");
    command.add_option("--samples", arguments.samples)->group("");
    command.add_flag("--backlogs", arguments.backlogs)->group("");
    add_node_state(command, arguments.node_state);
    command.callback([&arguments, queue, deleted] {
        if (const auto& node = arguments.node_state) {
            arguments.source = node->node;
            arguments.identity = node->data.id;
        }
        if (queue->count() == 0 && arguments.exact) {
            arguments.deleted = true;
        } else if (queue->count() == 0 && deleted->count() == 0) {
            throw Error(ErrorCode::usage, "history needs --queue or --deleted",
                        "Name a queue with --queue, or list the deleted ones with --deleted.");
        }
    });
}

}  // namespace hot_backup
