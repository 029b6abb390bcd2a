#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/peer_options.hpp"

namespace hot_backup {
namespace {

void add_list_part(CLI::App& show, PageArguments& part, CLI::Option& list) {
    auto* filter = show.add_option(
        "--filter", part.filter, "Show only entries whose name contains this text, ignoring case.");
    filter->type_name("TEXT")->needs(&list);
    show.add_flag("--regex", part.regex, "Treat the filter as a regular expression.")
        ->needs(filter);
    auto* sort = show.add_option("--sort", part.sort, "Sort by a column, such as messages.");
    sort->type_name("COLUMN")->needs(&list);
    show.add_flag("--reverse", part.reverse, "Sort in descending order.")->needs(sort);
    show.add_option("--offset", part.offset, "Skip the first N entries.")
        ->type_name("N")
        ->check(count_problem)
        ->needs(&list);
    show.add_option("--limit", part.limit, "Show at most N entries.")
        ->type_name("N")
        ->check(count_problem)
        ->needs(&list);
}

void add_exact(CLI::App& command, bool& exact) {
    command.add_flag("--exact", exact,
                     "Count the messages of every queue exactly, without a time limit.");
}

}  // namespace

void bind_list(CLI::App& command, ListArguments& arguments) {
    add_repository(command, arguments.repository);
    command.add_flag("--parts", arguments.parts, "Also list each node's part of a cluster backup.");
    auto* unless =
        command.add_option("--unless", arguments.unless,
                           "For scripts: list only if something has changed since this stamp.");
    unless->type_name("STAMP")->needs("--json");
    command
        .add_option("-n,--node", arguments.source,
                    "List only the backups that contain this node, or are of this cluster.")
        ->type_name("NODE")
        ->excludes(unless);
    add_tags(command, "--tag", arguments.tags,
             "List only the backups with this tag. If repeated, with all of them.")
        ->excludes(unless);
    command
        .add_option("--latest", arguments.latest, "List only the newest N of the matching backups.")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000'000))
        ->excludes(unless);
    command
        .add_flag("--changes", arguments.only_changes,
                  "For scripts: list only the backups that are new or changed since the stamp.")
        ->needs(unless);
    add_node_state(command, arguments.node_state);
}

void bind_show(CLI::App& command, ShowArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    command.add_option("--part", arguments.part, "Show this node's part of a cluster backup.")
        ->type_name("NODE");
    command.add_option("--vhost", arguments.view.vhost, "Show only the queues of this vhost.")
        ->type_name("NAME");
    command.add_flag("--all", arguments.all,
                     "Show every queue, not only the 50 with the most messages.");
    add_exact(command, arguments.view.exact);
    command.add_flag("--files", arguments.files, "Also list every data file.");
    command
        .add_option("--without", arguments.without,
                    "Omit the list of queues, of files, or both: queues,files.")
        ->type_name("PARTS")
        ->delimiter(',')
        ->take_all()
        ->check(CLI::IsMember({"queues", "files"}));
    auto* list = command.add_option(
        "--list", arguments.list,
        "Print only one list: queues, files, configuration (with file contents), "
        "log, or findings (of the last verification and drill).");
    list->type_name("LIST")->check(
        CLI::IsMember({"queues", "files", "configuration", "log", "findings"}));
    add_list_part(command, arguments.view.page, *list);
}

void bind_diff(CLI::App& command, DiffArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* ids = command
                    .add_option("ID", arguments.backup.ids,
                                "Two backups, each as an ID, an ID prefix or latest. The second "
                                "defaults to latest.")
                    ->expected(1, 2);
    add_backup_criteria(command, arguments.backup);
    command.add_flag("--all", arguments.all,
                     "Show every changed queue, not only the 50 that changed most.");
    add_exact(command, arguments.exact);
    command.callback([&arguments, ids] {
        auto& backups = arguments.backup.ids;
        if (arguments.backup.has_criteria()) {
            backups.insert(backups.begin(), "");
        } else if (ids->count() == 0) {
            throw CLI::RequiredError("ID");
        } else if (backups.size() == 1) {
            backups.emplace_back("latest");
        }
    });
}

void validate_diff(const CLI::App&, DiffArguments& arguments) {
    if (arguments.backup.has_criteria() && arguments.backup.ids.size() > 2) {
        throw criteria_and_id_error(arguments.backup);
    }
}

void bind_verify(CLI::App& command, VerifyArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    auto* all = command.add_flag("--all", arguments.all, "Verify every backup in the repository.")
                    ->excludes("ID")
                    ->excludes("--at", "--tag");
    auto* boot = command
                     .add_flag("--boot", arguments.boot,
                               "Run a drill (test restore): boot an isolated broker from the "
                               "backup and compare its contents.")
                     ->excludes(all);
    auto* only_new =
        command
            .add_flag("--new", arguments.only_new,
                      "Skip data shared with the previous backup, if that one was verified intact.")
            ->excludes(boot);
    command
        .add_option_function<std::string>(
            "--period",
            [&period = arguments.reread_period](const std::string& text) {
                period = parse_duration(text, {});
            },
            "Spread the re-reading of shared data over this duration. Default: 30d in object "
            "storage; a directory is read in full once an hour.")
        ->type_name("DURATION")
        ->check([](const std::string& text) {
            using namespace std::chrono_literals;
            return duration_problem(text, {0ms, 1min, 9999 * 24h, "1min to 9999d", "12h or 30d"});
        })
        ->needs(only_new);
    command
        .add_option("--with", arguments.repository.with,
                    "Additional repositories that hold parts of a cluster backup. A part that is "
                    "in none of them counts as corruption.")
        ->type_name("DIR");
    for (auto* option : add_sandbox(command, arguments.sandbox)) {
        option->needs(boot);
    }
    add_all_nodes(command, arguments.peers,
                  "Also have the other nodes verify their parts of a cluster backup.")
        ->excludes(boot)
        ->excludes(only_new)
        ->excludes("--with");
}

void bind_definitions(CLI::App& command, DefinitionsArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    command
        .add_option("-o,--output", arguments.output_file,
                    "Write to this file instead of standard output.")
        ->type_name("FILE");
    command.add_flag("--for-rabbitmq-4", arguments.for_rabbitmq_4,
                     "Omit the policy keys and queue arguments that RabbitMQ 4 rejects.");
}

void validate_definitions(const CLI::App& command, DefinitionsArguments& arguments) {
    if (wants_json(command) && arguments.output_file.empty()) {
        throw Error(ErrorCode::usage, "definitions --json needs --output",
                    "Without --json, the definitions are printed as one JSON document.");
    }
    check_backup_choice(arguments.backup);
}

void bind_archive(CLI::App& command, ArchiveArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    auto* output = command.add_option("-o,--output", arguments.output_file,
                                      "Write to this file instead of standard output.");
    output->type_name("FILE");
    command
        .add_flag("--framed", arguments.framed,
                  "For programs: write one frame to standard output for each byte read from "
                  "standard input.")
        ->excludes(output);
}

void validate_archive(const CLI::App& command, ArchiveArguments& arguments) {
    if (wants_json(command) && arguments.output_file.empty()) {
        throw Error(ErrorCode::usage, "archive --json needs --output",
                    "Without --output, standard output carries the archive.");
    }
    check_backup_choice(arguments.backup);
}

}  // namespace hot_backup
