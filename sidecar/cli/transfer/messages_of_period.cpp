#include "sidecar/cli/transfer/messages_of_period.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/output/result_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/transfer/message_printer.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/transfer/source/period_queues.hpp"
#include "sidecar/transfer/source/queue_gaps.hpp"

namespace hot_backup {

ExitCode messages_of_period_command(const MessagesArguments& arguments, Output& output) {
    const auto limits = catch_up_for_reading(arguments.repository, arguments.node, arguments.period,
                                             arguments.backup.source, output);
    const auto repositories =
        open_cluster_repositories(arguments.repository, {.node = arguments.node}, output);
    const auto period = choose_period(
        repositories.front(), limits, arguments.backup.source, [] { return RestoreDestination(); },
        output);
    ReaderPins pins("messages", output, ReaderPins::Report::warning_only);
    pins.add(repositories, period.all_backups());
    Selection selection;
    selection.queues = {arguments.queue};
    if (arguments.vhost) {
        selection.vhosts = {*arguments.vhost};
    }
    std::string id = period.backups.empty() ? period.later.front() : period.backups.back();
    std::set<QueueName> undefined;
    try {
        id = find_definitions(repositories, period, selection);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::failed) {
            undefined = find_logged_queues(repositories, period, selection);
        }
        if (undefined.empty()) {
            throw;
        }
    }
    const auto backup = find_backup_set(repositories, id);
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    const auto queue = undefined.empty() ? find_queue(files, arguments.queue, arguments.vhost)
                                         : choose_queue(undefined, arguments.queue,
                                                        QueueHome::backup, arguments.vhost);
    const auto warn = [&](const std::string& text) { output.warning(printable(text)); };
    if (!period.logs(queue)) {
        QueueGaps(backup, warn).warn_of_omissions(queue);
    }
    std::optional<QueueResult> result;  // none: the period was not read to its end

    Failures failures;
    const auto left_out = [&](const Error& error) {
        failures.push_back(error);
        warn(error.what());
    };
    PeriodSource source(
        repositories, files,
        {period, selection, arguments.filter, left_out, warn, arguments.allow_minority, left_out,
         [&](const QueueResult& read) { result = read; }});
    const auto printed = MessagePrinter(arguments, output)
                             .print(*source.open(queue, throw_if_interrupted), queue, "the period");
    print_id_matches(arguments.filter, output);
    if (result) {
        output.note(result_line(*result));
    }
    output.summary({{"backups", period.backups},
                    {"vhost", queue.vhost},
                    {"queue", queue.name},
                    {"messages", printed},
                    {"booted", false},
                    {"result", result ? to_json(*result) : OrderedJson()},
                    {"warnings", output.warnings()}});
    throw_if_incomplete(failures);
    return exit_done;
}

}  // namespace hot_backup
