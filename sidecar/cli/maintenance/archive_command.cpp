#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/framed_output.hpp"
#include "sidecar/cli/output/output_file.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/repository/copy/archive.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/open.hpp"

#include <unistd.h>

#include <iostream>

namespace hot_backup {
namespace {

struct ArchiveArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    std::string output_file;  // empty: standard output
    bool framed = false;
    bool checks_download = false;
};

void bind_archive(CLI::App& command, ArchiveArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    auto* output = add_value(command, "-o,--output", "FILE", arguments.output_file,
                             "Write to this file instead of standard output.");
    command
        .add_flag("--framed", arguments.framed,
                  "For programs: write one frame to standard output for each byte read from "
                  "standard input.")
        ->group(hidden_group)
        ->excludes(output);
    command
        .add_flag("--check-download", arguments.checks_download,
                  "For programs: only check that --framed would not refuse the backup.")
        ->group(hidden_group)
        ->excludes(output);
}

void validate_archive(const CLI::App& command, ArchiveArguments& arguments) {
    if (wants_json(command) && arguments.output_file.empty() && !arguments.checks_download) {
        throw Error(ErrorCode::usage, "archive --json needs --output",
                    "Without --output, standard output carries the archive.");
    }
    check_backup_choice(arguments.backup);
}

void write_to(std::ostream& stream, const Archive& archive, Output& output) {
    std::uint64_t done = 0;
    archive.write([&](std::string_view bytes) {
        throw_if_interrupted();
        stream.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
        if (!stream) {
            throw Error(ErrorCode::failed, "cannot write the archive",
                        "Check the free disk space, or the program that reads the archive.");
        }
        done += bytes.size();
        output.progress("archive", done, archive.bytes());
    });
}

void write_to_standard_output(const Archive& archive, Output& output) {
    write_to(std::cout, archive, output);
    // Checked here: after it, nothing may look like the end of an archive that is not whole.
    output.finish();
}

// A download goes to an administrator of the broker, who need not have access to the machine. An
// archive is verified byte by byte, so its secrets cannot be masked.
void check_download(const Repository& repository, const std::string& id) {
    if (repository.master_keys() != nullptr) {
        return;
    }
    std::vector<std::string> node_backups;
    if (!repository.has_cluster(id)) {
        node_backups.push_back(id);
    } else {
        for (const auto& part : repository.read_cluster(id).parts) {
            if (repository.has_part(part)) {
                node_backups.push_back(part.backup);
            }
        }
    }
    for (const auto& backup : node_backups) {
        if (const auto secrets = included_secrets(repository, backup); !secrets.empty()) {
            throw Error(ErrorCode::usage,
                        "cannot download backup " + id +
                            ": it is not encrypted, and contains secrets of the machine (" +
                            joined(secrets, ", ") + ")",
                        "Run `rabbitmq-hot-backup archive` on the node, or download a new backup "
                        "without --secrets.");
        }
    }
}

// The frames: what it is; the tar; an empty one; how it went. The empty one before all of the tar
// says that it ends here. An error before the tar takes the first one's place.
void write_framed(const ArchiveArguments& arguments, Output& output) {
    FramedOutput frames;
    bool begun = false;
    try {
        const auto repository = open_repository(arguments.repository.path);
        const auto id = choose_backup_with({{repository}, has_all_parts}, arguments.backup, output);
        check_download(repository, id);
        ReaderPins pins("archive", output, ReaderPins::Report::warning_only);
        pins.add_one({repository}, id);
        const Archive archive(repository, id);
        frames.write_frame(to_line(OrderedJson{
            {"backup", id}, {"name", archive.name() + ".tar"}, {"bytes", archive.bytes()}}));
        begun = true;
        archive.write([&](std::string_view bytes) { frames.write(bytes); });
        pins.complete();  // the reader may kill this process as soon as it has the last frame
        frames.write_frame({});
        frames.write_frame(to_line(
            OrderedJson{{"message_type", "summary"}, {"backup", id}, {"bytes", archive.bytes()}}));
    } catch (const Error& error) {
        if (error.code() != ErrorCode::interrupted) {
            if (begun) {
                frames.write_frame({});
            }
            frames.write_frame(error_line(error));
        }
        throw;
    }
}

ExitCode export_archive(const ArchiveArguments& arguments, Output& output) {
    if (arguments.checks_download) {
        const auto repository = open_repository(arguments.repository.path);
        check_download(repository,
                       choose_backup_with({{repository}, has_all_parts}, arguments.backup, output));
        return exit_done;
    }
    if (arguments.framed) {
        write_framed(arguments, output);
        return exit_done;
    }
    if (arguments.output_file.empty() && ::isatty(STDOUT_FILENO) == 1) {
        throw Error(ErrorCode::usage, "cannot write an archive to a terminal",
                    "Specify a file with --output, or redirect standard output.");
    }
    const auto repository = open_repository(arguments.repository.path);
    const auto id = choose_backup_with({{repository}, has_all_parts}, arguments.backup, output);
    ReaderPins pins("archive", output, ReaderPins::Report::warning_only);
    pins.add_one({repository}, id);
    const Archive archive(repository, id);
    if (arguments.output_file.empty()) {
        write_to_standard_output(archive, output);
        return exit_done;
    }
    write_output_file(arguments.output_file,
                      [&](std::ostream& stream) { write_to(stream, archive, output); });
    output.line("archive of " + id + " written to " + arguments.output_file + ", " +
                format_bytes(archive.bytes()));
    output.summary({{"backup", id}, {"output", arguments.output_file}, {"bytes", archive.bytes()}});
    return exit_done;
}

ExitCode archive_command(const ArchiveArguments& arguments, Output& output) try {
    return export_archive(arguments, output);
} catch (const Error& error) {
    if (error.code() == ErrorCode::damaged) {
        const auto repository = open_repository(arguments.repository.path);
        locate_damage({repository},
                      choose_backup_with({{repository}, has_all_parts}, arguments.backup, output));
    }
    throw;
}

}  // namespace

void define_archive(Commands& commands) {
    commands.add<ArchiveArguments>({
        .name = "archive",
        .description = "Export one backup as a tar archive that unpacks to a repository.",
        .examples = "  sudo rabbitmq-hot-backup archive latest --output backup.tar\n",
        .bind = bind_archive,
        .validate = validate_archive,
        .run = archive_command,
    });
}

}  // namespace hot_backup
