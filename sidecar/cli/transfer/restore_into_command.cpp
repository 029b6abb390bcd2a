#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/earlier_backup.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/transfer/needed_parts.hpp"
#include "sidecar/cli/transfer/restore_printer.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/transfer/restore/overdue.hpp"
#include "sidecar/undo/plan/restore_leads.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Adds the fields that no option sets directly.
RestoreRequest restore_request(const RestoreArguments& arguments, Output& output) {
    auto request = arguments.request;
    request.dry_run = arguments.dry_run;
    request.scratch = scratch_parent(arguments.sandbox);
    if (request.non_empty == NonEmptyPolicy::append && is_interactive(output)) {
        request.non_empty = NonEmptyPolicy::ask;
    }
    if (arguments.period.since) {
        request.period = {arguments.period.typed, arguments.backup.source, *arguments.period.since};
    }
    return request;
}

// A backup lacks what arrived between it and an accident, but a log may have that.
void suggest_undo(const RestoreArguments& arguments, const RestoreResult& result,
                  OrderedJson& summary, Output& output) {
    const auto& request = arguments.request;
    if (arguments.period.since || result.plan.queues.size() != 1 || !request.messages.is_all() ||
        request.rerouting || request.definitions_only || request.scope.to_vhost ||
        request.scope.as) {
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
    const bool has_delivered = result.messages > 0 || result.earlier > 0 || result.delayed > 0;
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
    output.paragraph(std::string("This backup adds nothing. To use an earlier one, give its ID") +
                     (request.definitions_only ? ":" : " and --missing:"));
    for (const auto& text : alternatives) {
        output.line("  " + printable(text));
    }
}

// The recovery command that `setup` prints runs on a new machine, which may have been backed up.
void reject_restore_of_replacement(const RestoreArguments& arguments, const BackupOrigin& chosen,
                                   const RestoreEnvironment& environment, Output& output) {
    const auto& wanted = arguments.backup;
    const bool is_recovery = arguments.request.scope.definitions.everything && wanted.is_latest() &&
                             !wanted.has_criteria() && wanted.source.empty();
    if (const auto replaced =
            is_recovery ? find_replaced_broker(chosen, environment) : std::nullopt) {
        throw ambiguous_choice({&*replaced, &chosen}, output);
    }
}

RestoreResult restore_with_advice(const RestoreArguments& arguments, const RestoreRequest& request,
                                  const RestoreEnvironment& environment, RestorePrinter& printer) {
    const auto earlier = [&] {
        return EarlierBackupAdvice{environment.repositories, arguments, printer.backup()};
    };
    try {
        auto result = restore_queues(request, environment, printer);
        for (const auto& text : earlier().warnings(printer.empty_queues(), "empty")) {
            printer.warning(text);
        }
        for (const auto& text : earlier().warnings(printer.unreadable_queues(), "unreadable")) {
            printer.warning(text);
        }
        return result;
    } catch (const Error& error) {
        throw printer.backup().empty() ? error : earlier().explain(error);
    }
}

}  // namespace

ExitCode restore_into_command(const RestoreArguments& arguments, Output& output) {
    const auto request = restore_request(arguments, output);
    const auto limits = catch_up_for_restore(arguments, request, output);
    RestoreEnvironment environment;
    environment.repositories = open_cluster_repositories(
        arguments.repository, {arguments.backup.ids, arguments.target.node()}, output);
    environment.connect = [&] { return connect_to_target(arguments.target); };
    const auto& repository = environment.repositories.front();
    const auto destination = [&] {
        const auto target = environment.connect();
        return RestoreDestination{target->identity().node, true, target->identity().data};
    };
    environment.choose_backup = [&] {
        // --overdue is about the backup that the node was restored from.
        const auto suffice = [&](const BackupSet& backup) {
            return arguments.overdue || has_parts_for_restore(backup, request, environment);
        };
        auto chosen = choose_backup_to_restore(repository, arguments.backup, destination, output,
                                               {environment.repositories, suffice});
        reject_restore_of_replacement(arguments, chosen, environment, output);
        return chosen;
    };
    environment.choose_period = [&] {
        return choose_period(repository, limits, arguments.backup.source, destination, output);
    };
    environment.boot = [&](const BackupSet& backup, const Poll& poll) {
        return boot_backup(backup, arguments.sandbox, output, poll);
    };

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
    const auto result = restore_with_advice(arguments, request, environment, printer);
    if (adds_nothing(request, result)) {
        suggest_earlier_backups(arguments, result, environment, output);
    }
    auto summary = OrderedJson::object();
    if (printer.is_own_backup()) {
        suggest_undo(arguments, result, summary, output);
    }
    printer.conclude(result, summary);
    if (request.scope.definitions.everything && !request.dry_run && !printer.is_own_backup()) {
        // Without its options, setup would print a recovery command for local backups alone.
        output.paragraph(
            std::string("The backup schedule is not restored. If this broker replaces a lost one, "
                        "repeat its `rabbitmq-hot-backup setup` command with all its options") +
            (repository.master_keys() ? " and the same key." : ".") +
            " A clone needs its own destination.");
    }
    return exit_done;
}

}  // namespace hot_backup
