#include "sidecar/cli/transfer/messages_command.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/output/result_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/message_printer.hpp"
#include "sidecar/cli/transfer/message_server.hpp"
#include "sidecar/cli/transfer/messages_from_directory.hpp"
#include "sidecar/cli/transfer/messages_of_period.hpp"
#include "sidecar/cli/transfer/needed_parts.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/transfer/source/queue_gaps.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"

namespace hot_backup {
namespace {

void add_directory_source(CLI::App& messages, MessagesArguments& arguments,
                          const std::vector<CLI::Option*>& sandbox_options) {
    auto& directory = arguments.directory;
    auto* from =
        add_value(messages, "--from-directory", "DIR", directory.path,
                  "Read a stopped node's data directory instead of a backup. It is not modified.");
    for (const char* of_a_backup :
         {"ID", "--at", "--tag", "--repository", "--with", "--serve", "--page", "--boot"}) {
        from->excludes(messages.get_option(of_a_backup));
    }
    for (auto* option : sandbox_options) {
        from->excludes(option);
    }
    add_value(messages, "--node-name", "NODE", directory.node_name,
              "The node's name. Default: detected from its files.")
        ->needs(from);
}

void add_messages_period(CLI::App& messages, MessagesArguments& arguments) {
    auto& period = arguments.period;
    for (auto* limit :
         {add_period_limit(
              messages, "--since", period.since, period.typed,
              "Instead of an ID: print each message found in any backup since this time, "
              "once. For a stream or a logged queue: the messages that entered it since then."),
          add_period_limit(messages, "--until", period.until, period.typed,
                           "End of the period. Default: now."),
          add_consumed(messages, period), add_as_of(messages, period)}) {
        limit->excludes("--at", "--tag", "--boot", "--serve", "--page", "--from-directory");
    }
    add_replay_options(messages, period);
    add_value(messages, "--source", "NODE", arguments.backup.source,
              "For a period: the node, cluster, identity or timeline whose backups to read.");
}

void bind_messages(CLI::App& command, MessagesArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    auto* queue = add_queue_option(command, arguments.queue, arguments.vhost, "The queue.");
    add_value(command, "--from", "N", arguments.from, "Start at the Nth message of the queue.")
        ->check(count_problem);
    add_value(command, "--count", "N", arguments.count, "Print at most N messages.")
        ->check(count_problem);
    auto filters = add_message_filter(command, arguments.filter);
    filters.push_back(add_match_by(command, arguments.filter));
    add_value(command, "--body-dir", "DIR", arguments.body_directory,
              "Write each body to a separate file in this directory.");
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Additional repositories with parts of a cluster backup.");
    command
        .add_flag_callback(
            "--serve",
            [&arguments, queue] {
                arguments.serve = true;
                queue->required(false);
            },
            "For programs: serve page requests from standard input.")
        ->group(hidden_group)
        ->needs("--json")
        ->excludes("--queue", "--from", "--count", "--body-dir");
    add_value(
        command, "--page", "JSON",
        [&arguments, queue](const std::string& question) {
            arguments.page = question;
            queue->required(false);
        },
        "For programs: serve one page request, without booting a broker.")
        ->group(hidden_group)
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

PartsSuffice parts_for_messages(const MessagesArguments& arguments) {
    if (arguments.serve || arguments.page) {
        return {};
    }
    return [&arguments](const BackupSet& backup) {
        BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
        const auto queue = find_queue(files, arguments.queue, arguments.vhost);
        return has_parts_of_queue(backup, files, queue, arguments.allow_minority) &&
               (!arguments.boot || has_parts_for_boot(backup));
    };
}

ExitCode messages_command(const MessagesArguments& arguments, Output& output) {
    if (!arguments.directory.path.empty()) {
        return messages_from_directory_command(arguments, output);
    }
    if (arguments.has_period()) {
        return messages_of_period_command(arguments, output);
    }
    const auto repositories = open_cluster_repositories(
        arguments.repository, {arguments.backup.ids, arguments.node}, output);
    const auto id =
        choose_backup_with({repositories, parts_for_messages(arguments)}, arguments.backup, output);
    ReaderPins pins("messages", output, ReaderPins::Report::warning_only);
    if (!arguments.page && !arguments.serve) {
        pins.add_one(repositories, id);
    }
    const auto backup = find_backup_set(repositories, id);
    remove_abandoned_scratch(scratch_parent(arguments.sandbox));
    if (arguments.page) {
        print_page(backup, arguments, output);
        return exit_done;
    }
    if (arguments.serve) {
        serve_messages(backup, arguments, output);
        return exit_done;
    }
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    const auto warn = [&](const std::string& text) { output.warning(printable(text)); };
    if (arguments.allow_minority) {
        files.allow_minority(warn);
    }
    const auto queue = find_queue(files, arguments.queue, arguments.vhost);
    const MessagePrinter printer(arguments, output);
    std::uint64_t printed = 0;
    const auto print = [&](QueueSource& source) {
        printed = printer.print(*source.open(queue, throw_if_interrupted), queue, "the backup");
        if (printed != arguments.count) {
            source.require_complete(queue);
        }
    };
    const auto from_files = open_from_files(files, queue, arguments.boot, output).from_files;
    QueueGaps gaps(backup, warn);
    gaps.warn_of_omissions(queue);
    if (from_files) {
        gaps.check_files(queue, from_files->counts());
        FileSource source(files);
        print(source);
    } else {
        gaps.check_booted(queue, std::nullopt);
        const auto booted = boot_backup(backup, arguments.sandbox, output, throw_if_interrupted);
        with_sandbox_source(*booted, throw_if_interrupted, [&](SandboxSource& source) {
            source.await_readable(queue);
            print(source);
        });
    }
    print_id_matches(arguments.filter, output);
    output.summary({{"backup", id},
                    {"vhost", queue.vhost},
                    {"queue", queue.name},
                    {"messages", printed},
                    {"booted", !from_files},
                    {"warnings", output.warnings()}});
    throw_if_incomplete(gaps.losses());
    return exit_done;
}

}  // namespace

void define_messages(Commands& commands) {
    commands.add<MessagesArguments>({
        .name = "messages",
        .description = "Print a queue's messages from a backup as JSON Lines.",
        .examples = "  sudo rabbitmq-hot-backup messages latest --queue orders --count 20\n"
                    "  sudo rabbitmq-hot-backup messages latest --queue orders --grep order-1234\n",
        .bind = bind_messages,
        .validate = validate_messages,
        .traits = [](const auto& arguments) -> CommandTraits {
            const bool reads_few = arguments.count || arguments.page || arguments.serve;
            const auto use = reads_few ? ScratchUse::after_rereading : ScratchUse::at_once;
            return {.prints_data = true,
                    .setup = arguments.directory.path.empty() ? RepositorySetup::locate
                                                              : RepositorySetup::none,
                    .node = arguments.node,
                    .scratch = {use, arguments.sandbox.scratch}};
        },
        .run = messages_command,
    });
}

}  // namespace hot_backup
