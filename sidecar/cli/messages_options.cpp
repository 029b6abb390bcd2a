#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/help_text.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

CLI::Option* add_queue(Parser& parser, CLI::App& command, const std::string& description) {
    auto* queue = command.add_option("--queue", parser.arguments.messages.queue, description);
    command
        .add_option("--vhost", parser.arguments.messages.vhost,
                    "The vhost of --queue NAME. Default: /.")
        ->type_name("VHOST")
        ->needs(queue);
    return queue->type_name("[VHOST/]NAME")->required();
}

void add_directory_source(Parser& parser, CLI::App& messages,
                          const std::vector<CLI::Option*>& sandbox_options) {
    auto& directory = parser.arguments.directory;
    auto* from = messages.add_option(
        "--from-directory", directory.directory,
        "Read a stopped node's data directory instead of a backup. It is not modified.");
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
                    "The node's name. Default: detected from its files.")
        ->type_name("NODE")
        ->needs(from);
}

}  // namespace

void add_messages(Parser& parser) {
    auto* messages = parser.add("messages", "Print a queue's messages from a backup as JSON Lines.",
                                Arguments::Command::messages);
    parser.add_backup(*messages);
    auto* queue = add_queue(parser, *messages, "The queue.");
    auto& wanted = parser.arguments.messages;
    messages->add_option("--from", wanted.from, "Start at the Nth message of the queue.")
        ->type_name("N")
        ->check(count_problem);
    messages->add_option("--count", wanted.count, "Print at most N messages.")
        ->type_name("N")
        ->check(count_problem);
    messages
        ->add_option("--grep", wanted.text,
                     "Print only messages whose body, properties or headers contain TEXT.")
        ->type_name("TEXT");
    messages
        ->add_option("--body-dir", wanted.body_directory,
                     "Write each body to a separate file in this directory.")
        ->type_name("DIR");
    messages
        ->add_option("--with", parser.arguments.cluster.with,
                     "Additional repositories with parts of a cluster backup.")
        ->type_name("DIR");
    messages
        ->add_flag_callback(
            "--serve",
            [&wanted, queue] {
                wanted.serve = true;
                queue->required(false);
            },
            "For programs: serve page requests from standard input.")
        ->needs("--json")
        ->excludes("--queue", "--from", "--count", "--grep", "--body-dir");
    messages
        ->add_option_function<std::string>(
            "--page",
            [&wanted, queue](const std::string& question) {
                wanted.page = question;
                queue->required(false);
            },
            "For programs: serve one page request, without booting a broker.")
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
        "import", "Import messages from JSON or files into a queue of a running broker.");
    command->callback([&arguments] { arguments.command = Arguments::Command::import; });
    command->add_option("FILE", arguments.messages.file,
                        "JSON from `messages`, the management API or rabbitmqadmin, or a directory "
                        "from rabbitmq-dump-queue. Default, or -: standard input.");
    add_queue(parser, *command, "The target queue.");
    command->add_option("--from", arguments.messages.from, "Start at the Nth message of the input.")
        ->type_name("N")
        ->check(count_problem);
    command
        ->add_option("--into", arguments.transfer.into,
                     "The target node (environment: RABBITMQ_NODENAME), or the URL of any broker, "
                     "which needs no plugin: amqp[s]://USER@HOST:PORT/VHOST.")
        ->type_name("NODE|URL");
    command
        ->add_option("--body-dir", arguments.messages.body_directory,
                     "The directory of bodies written by `messages --body-dir`.")
        ->type_name("DIR");
    parser.add_connection(*command);
    add_amqp_options(*command);
    command->add_flag("--json", arguments.json, "Print JSON Lines: status, summary, errors.");
    command->footer(help_footer("import"));
}

}  // namespace hot_backup
