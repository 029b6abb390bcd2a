#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

// What comes besides the queues and what they need, and as what.
void add_scope(Parser& parser, CLI::App& restore, CLI::Option* into) {
    auto& transfer = parser.arguments.transfer;
    restore
        .add_option("--to-vhost", transfer.to_vhost,
                    "Restore the queues of one vhost into this vhost, which is created if needed.")
        ->type_name("VHOST")
        ->needs(into);
    restore
        .add_option_function<std::string>(
            "--queue-type", [&transfer](const std::string&) { transfer.quorum = true; },
            "Create missing classic queues as quorum queues.")
        ->check(CLI::IsMember({"quorum"}))
        ->type_name("quorum")
        ->needs(into);
    restore.add_flag("--users", transfer.users, "Also restore missing users.")->needs(into);
    restore
        .add_flag("--permissions", transfer.permissions,
                  "Also restore user permissions in the queues' vhosts.")
        ->needs(into);
    restore
        .add_flag("--parameters", transfer.parameters,
                  "Also restore runtime parameters: shovels, federation, operator policies. They "
                  "take effect immediately.")
        ->needs(into);
    auto* everything =
        restore.add_flag("--everything", transfer.everything,
                         "Restore all queues, exchanges, policies, users, permissions, "
                         "parameters and retained MQTT messages.");
    everything->needs(into);
    for (const auto* selection : {"--queue", "--vhost", "--as", "--to-vhost"}) {
        everything->excludes(restore.get_option(selection));
    }
}

// A part of one queue.
void add_choice(Parser& parser, CLI::App& restore, CLI::Option* into) {
    auto& choice = parser.arguments.transfer.messages;
    auto* numbers = restore.add_option_function<std::string>(
        "--message",
        [&choice](const std::string& text) { choice.numbers = parse_numbers(text).value(); },
        "Restore only these messages of a single queue, such as 3,7,10-20. `messages` prints the "
        "numbers.");
    numbers->type_name("N,M")->check(numbers_problem);
    auto* text = restore.add_option("--grep", choice.text,
                                    "Restore only the messages of a single queue whose body, "
                                    "properties or headers contain this text.");
    text->type_name("TEXT");
    for (auto* option : {numbers, text}) {
        option->needs(into);
        for (const auto* other :
             {"--all", "--everything", "--definitions-only", "--delayed", "--delayed-only"}) {
            option->excludes(restore.get_option(other));
        }
    }
}

void add_restore_into(Parser& parser, CLI::App& restore) {
    auto& transfer = parser.arguments.transfer;
    auto* into = restore.add_option(
        "--into", transfer.into,
        "Restore queues and messages into this running broker. Either a node with the plugin, or "
        "any broker as amqp[s]://USER@HOST:PORT/VHOST. Default with --queue: the local node.");
    into->type_name("NODE|URL")->excludes("--target-dir")->excludes("--force");
    into->excludes("--salvage")->excludes("--owner")->excludes("--part");
    into->excludes("--beside-cluster");
    const auto with_into = [&](CLI::Option* option) { option->needs(into); };
    // The parser calls this before it checks which options need others.
    const auto take_queues = [&parser, &restore, into](const std::vector<std::string>& queues) {
        auto& arguments = parser.arguments;
        arguments.transfer.queues = queues;
        if (into->count() == 0 && restore.count("--target-dir") == 0) {
            arguments.transfer.into = arguments.node;
            into->add_result(arguments.node);
        }
    };
    with_into(restore
                  .add_option_function<std::vector<std::string>>(
                      "--queue", take_queues,
                      "Queue to restore, or a shell pattern. The vhost defaults to --vhost, then "
                      "to the default vhost. May be repeated.")
                  ->type_name("[VHOST/]NAME")
                  ->expected(1)
                  ->take_all());
    with_into(restore
                  .add_option("--vhost", transfer.vhosts,
                              "The vhost of --queue NAME. Without --queue, restore all its queues. "
                              "May be repeated.")
                  ->type_name("VHOST")
                  ->expected(1)
                  ->take_all());
    with_into(restore.add_flag("--all", parser.arguments.all, "Restore all queues."));
    with_into(restore
                  .add_option("--as", transfer.as,
                              "Restore a single queue under this name, without bindings.")
                  ->type_name("NAME"));
    add_scope(parser, restore, into);
    with_into(restore
                  .add_option("--with", parser.arguments.cluster.with,
                              "Additional repositories that hold parts of a cluster backup.")
                  ->type_name("DIR"));
    with_into(restore.add_flag("--delayed", transfer.delayed,
                               "Also restore messages waiting in delayed message exchanges. "
                               "Implied by --all, --vhost and --everything."));
    with_into(restore.add_flag("--delayed-only", transfer.delayed_only,
                               "Restore only the delayed messages of the queues' exchanges, not "
                               "the messages in the queues."));
    with_into(restore.add_flag("--if-empty", transfer.if_empty,
                               "Fail if a target queue already contains messages."));
    with_into(restore.add_flag("--definitions-only", transfer.definitions_only,
                               "Declare missing definitions, but restore no messages."));
    with_into(restore
                  .add_option("--journal", transfer.journal,
                              "Progress file that lets the same command resume an interrupted "
                              "restore. Default: a file in the --scratch directory.")
                  ->type_name("FILE"));
    with_into(restore
                  .add_flag("--missing", transfer.missing,
                            "Restore only messages that are not in the live queue. Consumes "
                            "nothing; a second run adds nothing.")
                  ->excludes("--if-empty", "--definitions-only", "--delayed", "--delayed-only",
                             "--journal"));
    add_choice(parser, restore, into);
    parser.add_rate_limit(
        restore, "With --into: maximum message bytes per second, such as 50MB. 0 is unlimited.");
    restore
        .add_flag("--boot", parser.arguments.boot,
                  "Read messages through a temporary broker instead of from the queue files.")
        ->needs("--into");
    parser.add_connection(restore);
    add_amqp_options(restore);
    parser.add_sandbox(restore);
}

}  // namespace

void add_restore(Parser& parser) {
    auto* restore = parser.add(
        "restore",
        "Restore queues into a running broker (--into), or a node's data directory (--target-dir).",
        Arguments::Command::restore);
    parser.add_backup(*restore);
    restore
        ->add_option("--source", parser.arguments.source,
                     "Restore a backup of this node, cluster, identity or timeline. Default: the "
                     "target's own.")
        ->type_name("NODE");
    restore
        ->add_option("--target-dir", parser.arguments.target_dir,
                     "Restore a node into this data directory, such as "
                     "/var/lib/rabbitmq/mnesia/rabbit@HOST. A cluster backup gets one subdirectory "
                     "per node.")
        ->type_name("DIR");
    restore
        ->add_option(
            "--part", parser.arguments.cluster.part,
            "Restore only this node of a cluster backup. --target-dir is then its data directory.")
        ->type_name("NODE");
    restore->add_flag("--force", parser.arguments.force,
                      "Move existing data in --target-dir aside. Nothing is deleted.");
    restore->add_flag("--dry-run", parser.arguments.transfer.dry_run,
                      "Show what would be restored, and change nothing.");
    restore->add_flag("--salvage", parser.arguments.salvage,
                      "With --target-dir: skip corrupt files, and list them.");
    restore
        ->add_option("--owner", parser.arguments.owner,
                     "Owner of the restored files. Default for root: the owner of the replaced "
                     "directory, or of its parent.")
        ->type_name("USER[:GROUP]");
    restore->add_flag("--beside-cluster", parser.arguments.cluster.beside,
                      "Restore even if other nodes of the cluster are running. A restored node "
                      "that joins them brings back old messages and loses new ones.");
    auto* as_node = restore->add_option("--as-node", parser.arguments.as_node,
                                        "Rename a single-node broker, such as to rabbit@NEW. Runs "
                                        "a test restore under that name first.");
    add_restore_into(parser, *restore);
    add_restore_period(parser, *restore);
    as_node->type_name("NODE")->excludes("--into", "--salvage", "--part", "--beside-cluster");
}

}  // namespace hot_backup
