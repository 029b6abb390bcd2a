// `undo`: lists purges and deletions, or restores what one has removed. docs/undo.md.
#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/output/result_output.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/transfer/restore_printer.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/undo_advice.hpp"
#include "sidecar/contents/removals/removal_search.hpp"
#include "sidecar/repository/tags.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/transfer/undo/queue_event_choice.hpp"
#include "sidecar/transfer/undo/receipt_rules.hpp"
#include "sidecar/transfer/undo/undo.hpp"

namespace hot_backup {
namespace {

struct UndoArguments {
    RepositoryArguments repository;
    TargetArguments target;
    SandboxArguments sandbox;
    RestoreRequest request;
    std::optional<std::string> queue;
    std::optional<std::string> exchange;
    std::optional<std::string> vhost;
    std::string event;
    std::optional<Timestamp> since;
    bool again = false;
    bool no_backup = false;
    bool yes = false;

    bool lists() const { return !queue && !exchange && !vhost; }
    Timestamp recent_start() const { return since.value_or(now() - recent_event_age); }
};

void bind_undo(CLI::App& command, UndoArguments& arguments) {
    auto& request = arguments.request;
    auto* queue = add_value(command, "QUEUE,--queue", "[VHOST/]NAME", arguments.queue,
                            "The queue that was purged or deleted. Without a queue, exchange or "
                            "vhost: list the recent events.");
    add_value(command, "--exchange", "[VHOST/]NAME", arguments.exchange,
              "The exchange that was deleted.")
        ->excludes(queue);
    add_value(command, "--vhost", "VHOST", arguments.vhost,
              "The vhost of the queue or exchange. Alone: the vhost that was deleted.");
    add_value(command, "--event", "ID", arguments.event,
              "Undo this event from the list instead of the last one.");
    add_time(command, "--since", arguments.since,
             "Look for events from this time on. Default for the list: the last day.");
    command.add_flag("--dry-run", request.dry_run,
                     "Show what would be restored, and change nothing in the broker.");
    command.add_flag("-y,--yes", arguments.yes, "Do not ask before restoring a guess.");
    add_value(command, "--as", "NAME", request.scope.as,
              "Restore the messages into a queue of this name, without bindings.")
        ->needs(queue);
    command
        .add_flag("--keep-dead-lettering", request.scope.definitions.keep_dead_lettering,
                  "With --as: keep the dead lettering, TTL and length limits.")
        ->needs("--as");
    command.add_flag(
        "--again", arguments.again,
        "Repeat an undo that was already done. Messages that the queue still has are skipped.");
    command.add_flag("--no-backup", arguments.no_backup,
                     "Create no backup, and so find no event after the last one.");
    command.add_flag("--allow-eviction", request.allow_eviction,
                     "Restore even if a queue's limits would then drop live messages.");
    command.add_flag("--hold-links", request.scope.definitions.hold_links,
                     "Do not declare a vhost's shovels and federation upstreams, which start "
                     "consuming after the restore.");
    add_rate_limit(
        command, [&request](std::uint64_t rate) { request.rate_limit = rate; },
        "Maximum message bytes per second, such as 50MB. 0 is unlimited.");
    add_value(command, "-n,--node,--into", "NODE", arguments.target.into,
              "A node of the broker. Default: the local node.");
    add_connection(command, arguments.target.credentials);
    add_repository(command, arguments.repository);
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Another repository that holds parts of a cluster's backups. Can be repeated.")
        ->allow_extra_args(false);
    add_journal_directory(command, arguments.sandbox.scratch);
}

void validate_undo(const CLI::App&, UndoArguments& arguments) {
    for (const auto& name :
         {arguments.queue, arguments.exchange, arguments.vhost, arguments.request.scope.as}) {
        if (name && name->empty()) {
            throw Error(ErrorCode::usage, "the name of a queue, exchange or vhost is empty",
                        "Give a name, or omit it to list the recent events.");
        }
    }
    if (arguments.lists() && (!arguments.event.empty() || arguments.again)) {
        throw Error(ErrorCode::usage, "--event and --again need a queue, --exchange or --vhost",
                    "Name what was purged or deleted, as in `undo orders --event ID`.");
    }
    if (arguments.target.into.find("://") != std::string::npos) {
        throw Error(ErrorCode::usage, "undo needs a node with the plugin, not a URL",
                    "Name the node with --node rabbit@HOST, or use `restore --into URL`.");
    }
}

void back_up_for_undo(const UndoArguments& arguments, Output& output) {
    const auto node = node_access(arguments.target.credentials, arguments.target.node().name);
    const auto& location = arguments.repository.path;
    const std::string alternative = "--no-backup finds the events before the last backup.";
    if (NodeInquiry inquiry(node); !backs_up_into(inquiry, location)) {
        throw Error(ErrorCode::usage,
                    "undo begins with a backup, but " + location + " is not the repository of " +
                        inquiry.name(),
                    "Omit --repository. With it, " + alternative);
    }
    output.note("creating a backup, to see what happened since the last one");
    try {
        back_up_now(node, location, {std::string(undo_tag)}, output);
    } catch (const Error& error) {
        throw_if_interrupted();
        throw Error(error,
                    "cannot create the backup that undo begins with: " + std::string(error.what()),
                    std::string(trimmed(error.hint() + ' ' + alternative)));
    }
}

OrderedJson event_json(const RemovalEvent& event, const std::string& line) {
    return {{"message_type", "event"},
            {"event", event.id()},
            {"kind", name_of(event.kind)},
            {"object", name_of(event.object)},
            {"vhost", replace_invalid_utf8(event.name.vhost)},
            {"name", replace_invalid_utf8(event.name.name)},
            {"from", to_text(event.from)},
            {"to", to_text(event.to)},
            {"recorded", event.is_recorded()},
            {"messages", event.messages ? OrderedJson(*event.messages) : OrderedJson()},
            {"line", line}};
}

std::string event_size(const RemovalEvent& event) {
    return !event.messages ? ""
                           : (event.is_proven() ? ", " : ", about ") +
                                 plural(*event.messages, "message", "messages");
}

// Returns their number.
std::size_t list_events(BackupChain& chain, const Receipts& receipts,
                        const UndoArguments& arguments, Output& output) {
    const auto list =
        list_removals(chain, arguments.recent_start(),
                      arguments.since ? std::chrono::steady_clock::time_point::max()
                                      : std::chrono::steady_clock::now() + event_listing_time,
                      [&](const std::string& text) { output.warning(printable(text)); });
    const auto row = [](const std::string& id, const std::string& time, const std::string& kind,
                        const std::string& messages, const std::string& name) {
        return pad(id, 10) + pad(time, 31) + pad(kind, 10) + pad(messages, 10) + printable(name);
    };
    if (!list.removals.empty()) {
        output.line(row("EVENT", "TIME", "KIND", "MESSAGES", "OF"));
    }
    for (const auto& event : list.removals) {
        const bool is_queue = event.object == RemovalEvent::Object::queue;
        const bool is_undone = is_queue && find_undo(receipts.of(event.name), event);
        const auto line =
            row(event.id(), (event.is_recorded() ? "at " : "by ") + moment_text(event.to),
                name_of(event.kind),
                event.messages ? (event.is_proven() ? "" : "~") + std::to_string(*event.messages)
                : is_queue     ? "?"
                               : "-",
                name_of(event.object) + ' ' +
                    (event.name.name.empty() ? event.name.vhost : queue_argument(event.name)) +
                    (is_undone ? " (undone)" : ""));
        output.line(line);
        auto json = event_json(event, line);
        json["undone"] = is_undone;
        output.message(json);
    }
    const auto total =
        plural(list.removals.size(), "event", "events") + " in the backups from " +
        moment_text(list.from) + " to " + moment_text(list.to) + '.' +
        (std::ranges::count(list.removals, RemovalEvent::Kind::drop, &RemovalEvent::kind) > 0
             ? " A drop may be a purge, or the work of consumers."
             : "");
    output.paragraph(total + " --since looks further back.");
    if (!list.removals.empty()) {
        output.paragraph(
            "To undo one, add its queue, --exchange or --vhost, and for an earlier event --event.");
    }
    output.summary({{"events", list.removals.size()},
                    {"from", to_text(list.from)},
                    {"to", to_text(list.to)},
                    {"line", total},
                    {"warnings", output.warnings()}});
    return list.removals.size();
}

UndoSubject undo_subject(const UndoArguments& arguments) {
    using enum RemovalEvent::Object;
    const auto& name = arguments.queue ? arguments.queue : arguments.exchange;
    return {arguments.queue ? queue
            : name          ? exchange
                            : vhost,
            name ? possible_queue_names(*name, arguments.vhost)
                 : std::vector<QueueName>{{arguments.vhost.value_or(""), ""}},
            arguments.event, arguments.since};
}

UndoAdviceContext advice_context(const UndoArguments& arguments, const Repository& repository,
                                 BackupChain& chain, const Receipts& receipts) {
    const auto& request = arguments.request;
    return {.repository = repository,
            .chain = chain,
            .receipts = receipts,
            .since = arguments.recent_start(),
            .node = arguments.target.node().name,
            .repository_options = repository_options(arguments.repository),
            .cautious_options = (request.scope.as ? " --as " + shell_word(*request.scope.as) : "") +
                                (request.dry_run ? " --dry-run" : ""),
            .undo_limits = (arguments.since ? " --since " + to_text(*arguments.since) : "") +
                           (request.scope.definitions.hold_links ? " --hold-links" : "")};
}

ChosenEvent choose_or_advise(const UndoAdviceContext& context, const UndoSubject& subject) try {
    return choose_event(context.chain, subject, context.receipts);
} catch (const NoSuchEvent& error) {
    auto hints = advise_on_subject(context, subject);
    hints.push_back(error.hint());
    throw Error(error, error.what(), joined(hints, " "));
}

void print_chosen_event(const ChosenEvent& chosen, Output& output) {
    const auto& event = chosen.event;
    const auto line = printable("event " + event.id() + ": " + describe(event) + event_size(event));
    output.line(line);
    output.message(event_json(event, line));
    if (event.is_consumed) {
        output.warning("the broker's counters show that consumers took these messages");
    } else if (event.kind == RemovalEvent::Kind::drop) {
        output.warning(event.object == RemovalEvent::Object::queue
                           ? "nothing proves a purge: consumers may have taken these messages"
                           : "nothing proves a deletion: it has only lost its bindings or queues "
                             "between two backups");
    }
    if (event.object == RemovalEvent::Object::exchange) {
        output.warning(
            "bindings that were added after " + moment_text(event.from) +
            ", and messages that were published while the exchange was missing, are in no backup");
    } else if (event.object == RemovalEvent::Object::vhost) {
        output.warning("definitions that were added after " + moment_text(event.from) +
                       " are in no backup, except for queues that the undo log has recorded");
    }
    if (!chosen.earlier.empty()) {
        const auto& other = chosen.earlier.front();
        output.warning(printable("this leaves " + describe(other) + event_size(other) +
                                 ". To undo that too, add --event " + other.id()));
    }
}

// A copy reaches no consumer, and an event that is already undone delivers nothing.
bool needs_confirmation(const UndoArguments& arguments, const ChosenEvent& chosen,
                        const Receipts& receipts) {
    if (arguments.yes || arguments.request.dry_run || arguments.request.scope.as) {
        return false;
    }
    return std::ranges::any_of(chosen.queues, [&](const RemovalEvent& removal) {
        const bool delivers = arguments.again || !find_undo(receipts.of(removal.name), removal);
        return delivers && is_guess(removal, chosen.doubts);
    });
}

void confirm_guess(const ChosenEvent& chosen, const RestoreResult& dry_run, Output& output) {
    for (const auto& queue : dry_run.queues) {
        output.line(result_line(queue));
    }
    const std::string copy =
        chosen.event.object == RemovalEvent::Object::queue
            ? "--as NAME restores the messages into another queue, where you can inspect them."
            : "`undo QUEUE --as NAME` restores a queue's messages into another queue, where you "
              "can inspect them.";
    output.warning(
        "this is a guess: it may deliver messages that consumers have processed, or that were "
        "removed on purpose. " +
        copy);
    if (!confirm("Restore them anyway?", throw_if_interrupted)) {
        throw Error(ErrorCode::failed, "cancelled: nothing was restored",
                    "Answer y, or add --yes. " + copy);
    }
}

// Whatever deleted a queue may do so again, and only a backup that has seen it can show that.
void back_up_after_undo(const UndoArguments& arguments, const ChosenEvent& chosen,
                        const RestoreResult& result, Output& output) try {
    const bool has_revived_queue = chosen.event.kind == RemovalEvent::Kind::deletion &&
                                   !result.plan.queues.empty() && !arguments.request.dry_run &&
                                   !arguments.request.scope.as;
    if (has_revived_queue && !arguments.no_backup) {
        output.note("creating a backup of what was restored");
        request_configured_backup(
            node_access(arguments.target.credentials, arguments.target.node().name),
            {std::string(undo_tag)},
            [&](std::string_view phase, std::uint64_t done, std::uint64_t total) {
                output.progress("backup: " + std::string(phase), done, total);
            });
    }
} catch (const Error& error) {
    throw_if_interrupted();
    output.warning("cannot back up what was restored: " + printable(error.what()));
}

void print_undo_result(const UndoResult& result, const ChosenEvent& chosen,
                       const NodeIdentity& node, const UndoOptions& options,
                       RestorePrinter& printer) {
    for (const auto& [queue, receipt] : result.earlier) {
        printer.warning(describe(queue) + " gets nothing: this was undone at " +
                        moment_text(receipt.time) + ", with " +
                        plural(receipt.messages.value_or(0), "message", "messages") +
                        ". --again repeats it");
    }
    printer.conclude(
        result.restore,
        {{"node", node.node},
         {"event", chosen.event.id()},
         {"already_undone", result.earlier.size()},
         {"line", options.request.dry_run
                      ? "Nothing was changed"
                      : "Restored " + plural(result.restore.messages, "message", "messages") +
                            " and " +
                            plural(result.restore.declared, "definition", "definitions")}});
}

ExitCode undo_command(const UndoArguments& arguments, Output& output) {
    RestoreEnvironment environment;
    environment.connect = [&] { return connect_to_target(arguments.target); };
    auto target = environment.connect();
    const auto node = target->identity();
    const Receipts receipts(*target->plugin());
    target.reset();
    if (!arguments.no_backup) {
        back_up_for_undo(arguments, output);
    }
    environment.repositories =
        open_cluster_repositories(arguments.repository, {.node = arguments.target.node()}, output);
    environment.boot = [&](const BackupSet& backup, const Poll& poll) {
        return boot_backup(backup, arguments.sandbox, output, poll);
    };
    PeriodArguments history;
    history.is_whole_history = true;
    const auto destination = [&] { return RestoreDestination{node.node, true, node.data}; };
    const auto chain = std::make_shared<BackupChain>(
        environment.repositories,
        choose_period(environment.repositories.front(), history, node.data.id, destination, output)
            .backups,
        [&output, bytes = std::uint64_t{0}](std::uint64_t size) mutable {
            throw_if_interrupted();
            output.progress("search", bytes += size, 0);
        });
    const auto context =
        advice_context(arguments, environment.repositories.front(), *chain, receipts);
    if (arguments.lists()) {
        const auto events = list_events(*chain, receipts, arguments, output);
        if (events == 0 && !output.json()) {
            for (const auto& advice : advise_on_empty_list(context)) {
                output.line(printable(advice));
            }
        }
        return exit_done;
    }
    if (arguments.no_backup) {
        const auto last = chain->open(chain->ids().size() - 1)->set().instant;
        output.note("with --no-backup, no event after " + moment_text(last) + " is found");
    }
    const auto chosen = choose_or_advise(context, undo_subject(arguments));
    print_chosen_event(chosen, output);
    UndoOptions options{arguments.request, node.cluster, arguments.again};
    options.request.scratch = scratch_parent(arguments.sandbox);
    if (needs_confirmation(arguments, chosen, receipts) && is_attended(output)) {
        auto rehearsal = options;
        rehearsal.request.dry_run = true;
        RestorePrinter plan_printer(rehearsal.request, output, true);
        const auto plan = undo_event(chain, chosen, receipts, rehearsal, environment, plan_printer);
        confirm_guess(chosen, plan.restore, output);
    }
    RestorePrinter printer(options.request, output, true);
    const auto result = undo_event(chain, chosen, receipts, options, environment, printer);
    back_up_after_undo(arguments, chosen, result.restore, output);
    print_undo_result(result, chosen, node, options, printer);
    return exit_done;
}

}  // namespace

void define_undo(Commands& commands) {
    commands.add<UndoArguments>({
        .name = "undo",
        .description = "Undo a purge or a deletion, or list the recent ones.",
        .examples = "  sudo rabbitmq-hot-backup undo\n"
                    "  sudo rabbitmq-hot-backup undo orders\n"
                    "  sudo rabbitmq-hot-backup undo --vhost shop\n",
        .bind = bind_undo,
        .validate = validate_undo,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.lists() || arguments.request.dry_run,
                    .node = arguments.target.node()};
        },
        .run = undo_command,
    });
}

}  // namespace hot_backup
