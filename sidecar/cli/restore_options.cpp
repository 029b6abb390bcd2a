#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

// What comes besides the queues and what they need, and as what.
void add_scope(Parser& parser, CLI::App& restore, CLI::Option* into) {
    auto& transfer = parser.arguments.transfer;
    restore
        .add_option("--to-vhost", transfer.to_vhost,
                    "Another vhost, for queues of one. It is made where it is not there.")
        ->type_name("VHOST")
        ->needs(into);
    restore
        .add_option_function<std::string>(
            "--queue-type", [&transfer](const std::string&) { transfer.quorum = true; },
            "quorum: classic queues that are not there become quorum queues.")
        ->check(CLI::IsMember({"quorum"}))
        ->type_name("quorum")
        ->needs(into);
    restore.add_flag("--users", transfer.users, "Also users that are not there.")->needs(into);
    restore
        .add_flag("--permissions", transfer.permissions,
                  "Also users' permissions in the queues' vhosts.")
        ->needs(into);
    restore
        .add_flag("--parameters", transfer.parameters,
                  "Also runtime parameters: shovels, federation, operator policies. They take "
                  "effect at once.")
        ->needs(into);
    auto* everything = restore.add_flag("--everything", transfer.everything,
                                        "All queues, exchanges, policies, users, permissions, "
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
        "Only these messages of the one queue, by their numbers, such as 3,7,10-20: `messages` "
        "shows them.");
    numbers->type_name("N,M")->check(numbers_problem);
    auto* text = restore.add_option("--grep", choice.text,
                                    "Only messages of the one queue that have this in their body, "
                                    "properties or headers.");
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
    auto* into = restore.add_option("--into", transfer.into,
                                    "The running node that gets queues and their messages. Default "
                                    "with --queue: the local node. Or any broker, without the "
                                    "plugin: amqp[s]://USER@HOST:PORT/VHOST.");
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
                      "A queue, or a shell pattern of queues. Without a vhost: in that "
                      "of --vhost, or in the default one. May be repeated.")
                  ->type_name("[VHOST/]NAME")
                  ->expected(1)
                  ->take_all());
    with_into(restore
                  .add_option("--vhost", transfer.vhosts,
                              "The vhost in which --queue NAME is; without --queue, all its "
                              "queues. May be repeated.")
                  ->type_name("VHOST")
                  ->expected(1)
                  ->take_all());
    with_into(restore.add_flag("--all", parser.arguments.all, "All queues of the backup."));
    with_into(restore
                  .add_option("--as", transfer.as,
                              "Another name for the one queue, which is bound to nothing.")
                  ->type_name("NAME"));
    add_scope(parser, restore, into);
    with_into(restore
                  .add_option("--with", parser.arguments.cluster.with,
                              "Of a cluster's backup: further repositories that have parts of "
                              "it, mounted or copied here.")
                  ->type_name("DIR"));
    with_into(restore.add_flag("--delayed", transfer.delayed,
                               "Also messages that the delayed message exchange keeps until "
                               "they are due. With --all, --vhost and --everything they come "
                               "anyway."));
    with_into(restore.add_flag("--delayed-only", transfer.delayed_only,
                               "Only these, of the exchanges of the queues: no queue gets its "
                               "messages back."));
    with_into(restore.add_flag("--if-empty", transfer.if_empty,
                               "Refuse when one of the queues has messages already."));
    with_into(restore.add_flag("--definitions-only", transfer.definitions_only,
                               "Declare what is missing; bring no messages."));
    with_into(restore.add_flag("--dry-run", transfer.dry_run,
                               "Say what would be done, and change nothing."));
    with_into(restore
                  .add_option("--journal", transfer.journal,
                              "File that says how far the restore is, until it is complete: "
                              "with it the same command goes on where it was cut off. Default: "
                              "a file in the directory of --scratch.")
                  ->type_name("FILE"));
    with_into(restore
                  .add_flag("--missing", transfer.missing,
                            "Only messages that the live queue does not have now. Consumes "
                            "nothing; a second run adds nothing.")
                  ->excludes("--if-empty", "--definitions-only", "--delayed", "--delayed-only",
                             "--journal"));
    add_choice(parser, restore, into);
    parser.add_rate_limit(
        restore,
        "With --into: bytes of messages a second at the most, such as 50MB; 0: no "
        "limit.");
    restore
        .add_flag(
            "--boot", parser.arguments.boot,
            "With --into: read from a broker booted from the backup, not from the queues' files.")
        ->needs("--into");
    parser.add_connection(restore);
    add_amqp_options(restore);
    parser.add_sandbox(restore);
}

}  // namespace

void add_restore(Parser& parser) {
    auto* restore =
        parser.add("restore",
                   "Make a node's directory again from a backup (--target-dir), or bring "
                   "queues of it into a running node (--into).",
                   Arguments::Command::restore);
    parser.add_backup(*restore);
    restore
        ->add_option("--source", parser.arguments.source,
                     "The node, cluster or identity whose backup is restored. Default: the "
                     "target's own.")
        ->type_name("NODE");
    restore
        ->add_option(
            "--target-dir", parser.arguments.target_dir,
            "The data directory to make, such as /var/lib/rabbitmq/mnesia/rabbit@HOST. Of a "
            "cluster's backup: the directory in which each node gets its own.")
        ->type_name("DIR");
    restore
        ->add_option("--part", parser.arguments.cluster.part,
                     "Of a cluster's backup this node only; --target-dir is its data "
                     "directory then.")
        ->type_name("NODE");
    restore->add_flag("--force", parser.arguments.force,
                      "What is there already is moved aside, never deleted.");
    restore->add_flag("--salvage", parser.arguments.salvage,
                      "Leave out what is damaged, and list it.");
    restore
        ->add_option("--owner", parser.arguments.owner,
                     "Whom the files shall belong to. Default, as root: the owner of what is "
                     "replaced, or of the directory around it.")
        ->type_name("USER[:GROUP]");
    restore->add_flag("--beside-cluster", parser.arguments.cluster.beside,
                      "Restore also where other nodes of the cluster run. Started beside them, "
                      "a node as it was brings back old messages and loses new ones.");
    auto* as_node = restore->add_option("--as-node", parser.arguments.as_node,
                                        "Another name for a node without a cluster, such as "
                                        "rabbit@NEW. A restore drill under that name comes first.");
    add_restore_into(parser, *restore);
    add_restore_period(parser, *restore);
    as_node->type_name("NODE")->excludes("--into", "--salvage", "--part", "--beside-cluster");
}

}  // namespace hot_backup
