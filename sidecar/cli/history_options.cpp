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
    auto* deleted = history->add_flag("--deleted", wanted.deleted,
                                      "The queues that earlier backups have and the newest lacks.");
    deleted->excludes(queue);
    history->add_flag("--all", parser.arguments.all, "The queues of the newest backup, too.")
        ->needs(deleted);
    history->add_option("--vhost", wanted.vhost, "The vhost of the queue, or of the deleted ones.")
        ->type_name("NAME");
    const auto add_bound = [&](const char* name, std::optional<Timestamp>& bound,
                               const char* description) {
        history
            ->add_option_function<std::string>(
                name, [&bound](const std::string& text) { bound = parse_moment(text, now()); },
                description)
            ->type_name("MOMENT");
    };
    add_bound("--since", wanted.since,
              "Only backups from this moment on, such as 14:05 or \"2 hours ago\".");
    add_bound("--until", wanted.until, "Only backups up to this moment.");
    history
        ->add_option("--source", parser.arguments.source,
                     "The backups of this node, cluster or identity. Default: those of the broker "
                     "with the newest backup that has the queue.")
        ->type_name("NODE");
    history->add_option("--identity", wanted.identity, "Only backups with this identity.")
        ->type_name("IDENTITY");
    history
        ->add_option("--with", parser.arguments.cluster.with,
                     "Further repositories that have parts of a cluster's backups.")
        ->type_name("DIR");
    history->add_flag("--exact", wanted.exact,
                      "Read every backup and count in the queue's files, however long it takes.");
    history->callback([&parser, queue, deleted] {
        parser.arguments.command = Arguments::Command::history;
        if (queue->count() == 0 && deleted->count() == 0) {
            throw Error(ErrorCode::usage, "history needs --queue or --deleted",
                        "Name a queue with --queue, or list the deleted ones with --deleted.");
        }
    });
}

}  // namespace hot_backup
