#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

CLI::Option* add_queue(CLI::App& command, std::string& name, std::optional<std::string>& vhost,
                       const std::string& description) {
    auto* queue = command.add_option("--queue", name, description);
    command.add_option("--vhost", vhost, "The vhost of --queue NAME. Default: /.")
        ->type_name("VHOST")
        ->needs(queue);
    return queue->type_name("[VHOST/]NAME")->required();
}

void add_journal_directory(CLI::App& command, std::optional<std::string>& scratch) {
    command
        .add_option("--scratch", scratch,
                    "Directory for journals. Default: $TMPDIR, then /var/tmp.")
        ->type_name("DIR");
}

void add_directory_source(CLI::App& messages, MessagesArguments& arguments,
                          const std::vector<CLI::Option*>& sandbox_options) {
    auto& directory = arguments.directory;
    auto* from = messages.add_option(
        "--from-directory", directory.path,
        "Read a stopped node's data directory instead of a backup. It is not modified.");
    from->type_name("DIR");
    for (const char* of_a_backup :
         {"ID", "--at", "--tag", "--repository", "--with", "--serve", "--page", "--boot"}) {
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

CLI::Option* add_allow_minority(CLI::App& command, bool& allowed) {
    return command.add_flag("--allow-minority", allowed,
                            "Read a quorum queue or stream even from a minority of its members, "
                            "which may lack the newest messages.");
}

void bind_messages(CLI::App& command, MessagesArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    auto* queue = add_queue(command, arguments.queue, arguments.vhost, "The queue.");
    command.add_option("--from", arguments.from, "Start at the Nth message of the queue.")
        ->type_name("N")
        ->check(count_problem);
    command.add_option("--count", arguments.count, "Print at most N messages.")
        ->type_name("N")
        ->check(count_problem);
    auto filters = add_message_filter(command, arguments.filter);
    filters.push_back(add_match_by(command, arguments.filter));
    command
        .add_option("--body-dir", arguments.body_directory,
                    "Write each body to a separate file in this directory.")
        ->type_name("DIR");
    command
        .add_option("--with", arguments.repository.with,
                    "Additional repositories with parts of a cluster backup.")
        ->type_name("DIR");
    command
        .add_flag_callback(
            "--serve",
            [&arguments, queue] {
                arguments.serve = true;
                queue->required(false);
            },
            "For programs: serve page requests from standard input.")
        ->needs("--json")
        ->excludes("--queue", "--from", "--count", "--body-dir");
    command
        .add_option_function<std::string>(
            "--page",
            [&arguments, queue](const std::string& question) {
                arguments.page = question;
                queue->required(false);
            },
            "For programs: serve one page request, without booting a broker.")
        ->type_name("JSON")
        ->needs("--json")
        ->excludes("--serve", "--queue", "--from", "--count", "--body-dir");
    for (auto* option : filters) {
        option->excludes("--serve", "--page");
    }
    command.add_flag("--boot", arguments.boot,
                     "Read from a broker booted from the backup, not from the queue's files.");
    add_directory_source(command, arguments, add_sandbox(command, arguments.sandbox));
    add_messages_period(command, arguments);
    add_log_node(command, arguments.node);
    add_allow_minority(command, arguments.allow_minority)
        ->excludes("--boot", "--serve", "--page", "--from-directory");
}

void validate_messages(const CLI::App&, MessagesArguments& arguments) {
    check_backup_choice(arguments.backup);
    check_period(arguments.period);
    check_filter_options(arguments.filter);
    if (arguments.has_period() && !arguments.backup.is_latest()) {
        throw Error(ErrorCode::usage,
                    std::string(arguments.period.as_of      ? "--as-of"
                                : arguments.period.consumed ? "--consumed"
                                                            : "--since and --until") +
                        " cannot be combined with a backup ID",
                    "Omit the ID: the period selects the backups.");
    }
    if (!arguments.has_period() && !arguments.backup.source.empty()) {
        throw Error(ErrorCode::usage, "--source needs --since or --until",
                    "To read a single backup, name its ID.");
    }
}

// It reads no backup, and so has no repository.
void bind_import(CLI::App& command, ImportArguments& arguments) {
    command.add_option("FILE", arguments.file,
                       "JSON from `messages`, the management API or rabbitmqadmin, or a directory "
                       "from rabbitmq-dump-queue. Default, or -: standard input.");
    add_queue(command, arguments.queue, arguments.vhost, "The target queue.");
    command.add_option("--from", arguments.from, "Start at the Nth message of the input.")
        ->type_name("N")
        ->check(count_problem);
    command
        .add_option("-n,--into,--node", arguments.target.into,
                    "The target node (environment: RABBITMQ_NODENAME), or the URL of any broker, "
                    "which needs no plugin: amqp[s]://USER@HOST:PORT/VHOST.")
        ->type_name("NODE|URL");
    command
        .add_option("--body-dir", arguments.body_directory,
                    "The directory of bodies written by `messages --body-dir`.")
        ->type_name("DIR");
    add_journal_directory(command, arguments.scratch);
    add_connection(command, arguments.target.credentials);
    add_amqp_options(command);
    add_json(command, "Print JSON Lines: status, summary, errors.");
}

void validate_import(const CLI::App& command, ImportArguments& arguments) {
    read_amqp_options(command, arguments.target, "--vhost", arguments.vhost);
}

void bind_journals(CLI::App& command, JournalsArguments& arguments) {
    add_journal_directory(command, arguments.scratch);
    command
        .add_option("--discard", arguments.discard,
                    "Abandon the restore or import with this journal, and unpin its backup. "
                    "Delivered messages stay in their queues.")
        ->type_name("FILE");
    add_json(command, "Print JSON Lines: journals, summary, errors.");
}

}  // namespace hot_backup
