#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/earlier_backup.hpp"
#include "sidecar/cli/transfer/held_definitions.hpp"
#include "sidecar/cli/transfer/live_restore.hpp"
#include "sidecar/cli/transfer/restore_printer.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/transfer/restore/overdue.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A backup lacks what arrived between it and an accident, but a log may have that.
void suggest_undo(const RestoreArguments& arguments, const RestoreResult& result,
                  OrderedJson& summary, Output& output) {
    const auto& request = arguments.request;
    if (arguments.period.since || result.plan.queues.size() != 1 || !request.messages.is_all() ||
        request.rerouting || request.definitions_only || request.scope.to_vhost ||
        request.scope.as) {
        return;
    }
    const auto is_from_log = [](const QueueResult& one) {
        return one.source != QueueResult::Source::backup;
    };
    if (std::ranges::any_of(result.queues, is_from_log)) {
        return;
    }
    const auto& queue = result.plan.queues.front().move.from;
    const auto type = result.plan.queues.front().type;
    const auto& slice = result.origin.message_log;
    const bool is_logged =
        type != QueueType::stream && slice && is_logged_by(slice->pattern, queue);
    const bool has_log = is_logged || type == QueueType::quorum;
    const auto command = undo_command_line(queue, arguments.target.into, arguments.repository);
    output.paragraph(std::string("This does not include messages that arrived after the backup. If "
                                 "the queue was purged or deleted, `undo` ") +
                     (!has_log    ? "finds the best source:"
                      : is_logged ? "adds them from the message log:"
                                  : "adds them from its Raft log:"));
    output.command(command);
    summary["undo"] = {{"vhost", queue.vhost}, {"queue", queue.name}, {"has_log", has_log}};
}

// A dry run does not total its messages, so it counts only with --definitions-only.
bool adds_nothing(const RestoreRequest& request, const RestoreResult& result) {
    const bool knows_messages = !request.dry_run || request.definitions_only;
    const bool has_delivered = result.messages > 0 || result.earlier > 0 || result.delayed > 0 ||
                               result.restored_earlier > 0 || result.expired > 0;
    return knows_messages && !has_delivered && result.plan.difference.missing.empty() &&
           result.failures.empty();
}

// `latest` may be from after the accident, if only because `undo` has created a backup.
void suggest_earlier_backups(const RestoreArguments& arguments, const RestoreResult& result,
                             const RestoreEnvironment& environment, Output& output) {
    const auto& request = arguments.request;
    const bool is_plain_latest = !request.selector.empty() && !arguments.period.since &&
                                 request.messages.is_all() && !request.rerouting &&
                                 !request.scope.delayed_only;
    if (!is_plain_latest || output.json()) {
        return;
    }
    const EarlierBackupAdvice advice{environment.repositories, arguments, result.origin.id};
    const auto alternatives = advice.alternatives(result.plan, environment);
    if (alternatives.empty()) {
        return;
    }
    output.paragraph("This backup adds nothing. To use an earlier one, give its ID:");
    for (const auto& text : alternatives) {
        output.line("  " + printable(text));
    }
}

// `recover` would add what this restore has left out on purpose.
void suggest_protection(const RestoreArguments& arguments, const RestoreResult& result,
                        Output& output) {
    const auto& request = arguments.request;
    const bool is_like_recovery =
        restores_whole_broker(request) && request.scope.exclusion.empty() &&
        !request.scope.definitions.quorum && !request.definitions_only &&
        request.messages.is_all() && !arguments.period.since && !arguments.target.amqp;
    if (!is_like_recovery) {
        output.paragraph(
            "The backup schedule is not restored. To protect this broker, run `rabbitmq-hot-backup "
            "setup`.");
        return;
    }
    output.paragraph(
        "The backup schedule is not restored. If this broker replaces a lost one, this command "
        "finishes the recovery, and adds no message twice:");
    output.command(recover_command_line(arguments.repository, arguments.target.node().name) +
                   " --source " + result.origin.id);
}

// Up to 2.0.0, a node restore printed these commands, so runbooks still have them. They would
// repeat the messages that have expired or been moved since the node started.
bool repeats_finished_node_restore(const RestoreArguments& arguments,
                                   const RestoreEnvironment& environment) {
    const auto& request = arguments.request;
    const bool is_follow_up =
        arguments.overdue || request.non_empty == NonEmptyPolicy::only_missing;
    const auto& scope = request.scope;
    if (!is_follow_up || !scope.selection.all || scope.definitions.everything || scope.to_vhost ||
        request.period || arguments.target.amqp) {
        return false;
    }
    const auto node = arguments.target.node();
    const auto finished = NodeInquiry(node_access(node.credentials, node.name)).finished_restore();
    return !finished.empty() && finished == environment.choose_backup().id;
}

}  // namespace

ExitCode restore_into_command(const RestoreArguments& arguments, Output& output) {
    LiveRestore restore(arguments, output);
    const auto& request = restore.request();
    const auto& environment = restore.environment();
    if (repeats_finished_node_restore(arguments, environment)) {
        output.line(
            "Nothing was restored: the node has finished the restore of this backup by itself. To "
            "compare queues with the backup anyway, name them with --queue.");
        output.summary({{"messages", 0}, {"finished_by_node", true}});
        return exit_done;
    }
    RestorePrinter printer(request, output);
    if (arguments.overdue) {
        const auto result = restore_overdue(request, environment, printer);
        if (result.queues.empty() && result.failures.empty()) {
            output.line("no message has expired in a queue that can lose dead letters at startup");
        }
        if (result.rescheduled > 0) {
            output.line((request.dry_run ? "would reschedule " : "rescheduled ") +
                        plural(result.rescheduled, "late message", "late messages") +
                        " in delay levels");
        }
        printer.conclude(result, {{"rescheduled", result.rescheduled}});
        return exit_done;
    }
    const auto result = restore.run(printer);
    if (adds_nothing(request, result)) {
        suggest_earlier_backups(arguments, result, environment, output);
    }
    const auto held = find_held_definitions(arguments, result);
    auto summary = OrderedJson::object();
    for (const auto& [key, text, command] : held) {
        summary[key] = command;
    }
    if (printer.is_own_backup()) {
        suggest_undo(arguments, result, summary, output);
    }
    printer.conclude(result, summary, [&] {
        if (request.scope.definitions.everything && !request.dry_run && !printer.is_own_backup()) {
            suggest_protection(arguments, result, output);
        }
        print_held_definitions(held, output);
    });
    return exit_done;
}

}  // namespace hot_backup
