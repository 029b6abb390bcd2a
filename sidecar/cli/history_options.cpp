#include "sidecar/cli/moment.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {

void add_history(Parser& parser) {
    auto* history =
        parser.add("history", "List a queue's depth across backups, or the deleted queues.",
                   Arguments::Command::history);
    auto& wanted = parser.arguments.history;
    auto* queue = history->add_option("--queue", wanted.queue, "The queue: NAME or VHOST/NAME.");
    queue->type_name("QUEUE");
    auto* deleted =
        history->add_flag("--deleted", wanted.deleted,
                          "List the queues that are in earlier backups but not in the newest.");
    deleted->excludes(queue);
    history->add_flag("--all", parser.arguments.all, "Also list the queues of the newest backup.")
        ->needs(deleted);
    history
        ->add_option("--vhost", wanted.vhost, "The vhost of the queue, or of the deleted queues.")
        ->type_name("NAME");
    const auto add_bound = [&](const char* name, std::optional<Timestamp>& bound,
                               const char* description) {
        history
            ->add_option_function<std::string>(
                name, [&bound](const std::string& text) { bound = parse_moment(text, now()); },
                description)
            ->type_name("TIME");
    };
    add_bound("--since", wanted.since,
              "Use only backups from this time on, such as 14:05 or \"2 hours ago\".");
    add_bound("--until", wanted.until, "Use only backups up to this time.");
    history
        ->add_option(
            "--source", parser.arguments.source,
            "Use the backups of this node, cluster, identity or timeline. Default: the source of "
            "the newest backup that contains the queue.")
        ->type_name("NODE");
    history->add_option("--identity", wanted.identity, "Use only backups with this identity.")
        ->type_name("IDENTITY");
    history
        ->add_option("--with", parser.arguments.cluster.with,
                     "Additional repositories that hold parts of cluster backups.")
        ->type_name("DIR");
    history->add_flag("--exact", wanted.exact,
                      "Read every backup and count exactly, without a time limit.");
    parser.add_node_state(*history);
    history->callback([&parser, queue, deleted] {
        parser.arguments.command = Arguments::Command::history;
        if (const auto& node = parser.arguments.node_state) {
            parser.arguments.source = node->node;
            parser.arguments.history.identity = node->data.id;
        }
        if (queue->count() == 0 && deleted->count() == 0) {
            throw Error(ErrorCode::usage, "history needs --queue or --deleted",
                        "Name a queue with --queue, or list the deleted ones with --deleted.");
        }
    });
}

}  // namespace hot_backup
