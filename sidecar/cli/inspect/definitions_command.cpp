#include "sidecar/base/text.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/output/output_file.hpp"
#include "sidecar/cli/output/skipped_records_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/definitions/definitions.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <iostream>

namespace hot_backup {
namespace {

struct DefinitionsArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    std::string output_file;  // empty: standard output
    bool for_rabbitmq_4 = false;
};

void bind_definitions(CLI::App& command, DefinitionsArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    add_value(command, "-o,--output", "FILE", arguments.output_file,
              "Write to this file instead of standard output.");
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

void print_removed_settings(const std::vector<RemovedSettings>& found, bool left_out,
                            Output& output) {
    for (const auto& removed : found) {
        const auto what =
            removed.kind + " " + printable(removed.name) + " in vhost " + printable(removed.vhost);
        const auto keys = printable(joined(removed.keys, ", "));
        if (!left_out) {
            output.warning(what + " has " + keys +
                           ", which RabbitMQ 4 can reject: an import stops there. Use "
                           "--for-rabbitmq-4 to omit it");
        } else if (removed.is_all) {
            output.warning(what + " is omitted, because it has only " + keys +
                           ". A policy of lower priority may apply in its place");
        } else {
            output.warning(what + " is written without " + keys);
        }
    }
}

ExitCode definitions_command(const DefinitionsArguments& arguments, Output& output) {
    const auto repositories = open_cluster_repositories(
        arguments.repository, {.backups = arguments.backup.ids, .needs = &ClusterPart::metadata},
        output);
    const auto any_with_metadata = [](const BackupSet&) { return true; };
    const auto id = choose_backup_with({repositories, any_with_metadata}, arguments.backup, output);
    const auto& repository = repository_with_part(repositories, id, {});
    const auto part = choose_part(repository, id, {});
    const auto summary = repository.read_manifest(part).summary();
    if (part == id && !has_metadata(summary)) {
        throw Error(ErrorCode::usage, "part " + id + " does not have the metadata of its cluster",
                    "Specify the cluster backup, " + summary.part->cluster_backup + '.');
    }
    const DefinitionsHeader header{summary.rabbitmq_version, arguments.for_rabbitmq_4};
    StoredSnapshot stored(repository, part);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));

    DefinitionsReport report;
    if (arguments.output_file.empty()) {
        try {
            report = write_definitions(snapshot, header, std::cout);
        } catch (const Error&) {
            if (Output::reader_left()) {
                return exit_failed;
            }
            throw;
        }
    } else {
        write_output_file(arguments.output_file, [&](std::ostream& stream) {
            report = write_definitions(snapshot, header, stream);
        });
        output.line("definitions of " + id + " written to " + arguments.output_file);
    }
    if (report.replaced_strings > 0) {
        output.warning(
            std::to_string(report.replaced_strings) +
            " strings contain bytes that are not UTF-8; each such byte was replaced with U+FFFD");
    }
    warn_of_synthesized_metadata(id, summary, output);
    print_skipped(snapshot.skipped(), id, "It is left out", output);
    print_removed_settings(report.removed_settings, arguments.for_rabbitmq_4, output);
    output.summary({{"backup", id},
                    {"output", arguments.output_file},
                    {"replaced_strings", report.replaced_strings},
                    {"skipped", snapshot.skipped().size()},
                    {"removed_settings", report.removed_settings.size()}});
    return exit_done;
}

}  // namespace

void define_definitions(Commands& commands) {
    commands.add<DefinitionsArguments>({
        .name = "definitions",
        .description = "Print a backup's definitions as JSON for import_definitions.",
        .examples = "  sudo rabbitmq-hot-backup definitions latest --output definitions.json\n",
        .bind = bind_definitions,
        .validate = validate_definitions,
        .run = definitions_command,
    });
}

}  // namespace hot_backup
