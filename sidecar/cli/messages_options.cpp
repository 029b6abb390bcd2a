#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/help_text.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

CLI::Option* add_queue(Parser& parser, CLI::App& command, const std::string& description) {
    auto* queue = command.add_option("--queue", parser.arguments.messages.queue, description);
    command
        .add_option("--vhost", parser.arguments.messages.vhost,
                    "The vhost in which --queue NAME is. Default: /.")
        ->type_name("VHOST")
        ->needs(queue);
    return queue->type_name("[VHOST/]NAME")->required();
}

void add_directory_source(Parser& parser, CLI::App& messages,
                          const std::vector<CLI::Option*>& sandbox_options) {
    auto& directory = parser.arguments.directory;
    auto* from = messages.add_option(
        "--from-directory", directory.directory,
        "Read a stopped node's data directory in place, not a backup. Nothing in it is changed.");
    from->type_name("DIR");
    for (const char* of_a_backup :
         {"ID", "--at", "--repository", "--with", "--serve", "--page", "--boot"}) {
        from->excludes(messages.get_option(of_a_backup));
    }
    for (auto* option : sandbox_options) {
        from->excludes(option);
    }
    messages
        .add_option("--node-name", directory.node_name,
                    "The name that the node had. Default: what its files say.")
        ->type_name("NODE")
        ->needs(from);
}

}  // namespace

void add_messages(Parser& parser) {
    auto* messages = parser.add("messages", "Print messages of a backup's queue, one a line.",
                                Arguments::Command::messages);
    parser.add_backup(*messages);
    auto* queue = add_queue(parser, *messages, "The queue.");
    auto& wanted = parser.arguments.messages;
    messages->add_option("--from", wanted.from, "Begin with the Nth message of the queue.")
        ->type_name("N")
        ->check(count_problem);
    messages->add_option("--count", wanted.count, "At most N messages.")
        ->type_name("N")
        ->check(count_problem);
    messages
        ->add_option("--grep", wanted.text,
                     "Only those that have this in their body, properties or headers.")
        ->type_name("TEXT");
    messages
        ->add_option("--body-dir", wanted.body_directory,
                     "Write each body into a file of this directory, not into the line.")
        ->type_name("DIR");
    messages
        ->add_option("--with", parser.arguments.cluster.with,
                     "Of a cluster's backup: further repositories that have parts of it, mounted "
                     "or copied here.")
        ->type_name("DIR");
    messages
        ->add_flag_callback(
            "--serve",
            [&wanted, queue] {
                wanted.serve = true;
                queue->required(false);
            },
            "For programs: answer questions on standard input.")
        ->needs("--json")
        ->excludes("--queue", "--from", "--count", "--grep", "--body-dir");
    messages
        ->add_option_function<std::string>(
            "--page",
            [&wanted, queue](const std::string& question) {
                wanted.page = question;
                queue->required(false);
            },
            "For programs: answer one question, without booting.")
        ->type_name("JSON")
        ->needs("--json")
        ->excludes("--serve", "--queue", "--from", "--count", "--grep", "--body-dir");
    messages->add_flag("--boot", parser.arguments.boot,
                       "Read from a broker booted from the backup, not from the queue's files.");
    add_directory_source(parser, *messages, parser.add_sandbox(*messages));
}

// It reads no backup, and so has no repository.
void add_import(Parser& parser) {
    auto& arguments = parser.arguments;
    auto* command = parser.app.add_subcommand(
        "import", "Bring messages, as `messages` prints them, into a queue of a running node.");
    command->callback([&arguments] { arguments.command = Arguments::Command::import; });
    command->add_option("FILE", arguments.messages.file,
                        "The messages, one a line. Default: standard input.");
    add_queue(parser, *command, "The queue that gets them.");
    command
        ->add_option("--into", arguments.transfer.into,
                     "The running node (environment: RABBITMQ_NODENAME). Or any broker, without "
                     "the plugin: amqp[s]://USER@HOST:PORT/VHOST.")
        ->type_name("NODE|URL");
    command
        ->add_option("--body-dir", arguments.messages.body_directory,
                     "The directory with the bodies that `messages --body-dir` has written.")
        ->type_name("DIR");
    parser.add_connection(*command);
    add_amqp_options(*command);
    command->add_flag("--json", arguments.json,
                      "One JSON object a line: status, summary, error, and so on.");
    command->footer(help_footer("import"));
}

}  // namespace hot_backup
