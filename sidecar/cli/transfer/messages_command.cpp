#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/messages_arguments.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/message_printer.hpp"
#include "sidecar/cli/transfer/message_server.hpp"
#include "sidecar/cli/transfer/messages_from_directory.hpp"
#include "sidecar/cli/transfer/messages_of_period.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/transfer/source/queue_gaps.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"

namespace hot_backup {

ExitCode messages_command(const MessagesArguments& arguments, Output& output) {
    if (!arguments.directory.path.empty()) {
        return messages_from_directory_command(arguments, output);
    }
    if (arguments.has_period()) {
        return messages_of_period_command(arguments, output);
    }
    const auto repositories = open_cluster_repositories(
        arguments.repository, {arguments.backup.ids, arguments.node}, output);
    const auto id = choose_backup(repositories.front(), arguments.backup.id(), output);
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
    output.summary({{"backup", id},
                    {"vhost", queue.vhost},
                    {"queue", queue.name},
                    {"messages", printed},
                    {"booted", !from_files},
                    {"warnings", output.warnings()}});
    throw_if_incomplete(gaps.losses());
    return exit_done;
}

}  // namespace hot_backup
