// `undo`: lists the recent events, or restores what some of them have removed. docs/undo.md.
#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/output/advice.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/undo/replaced_brokers.hpp"
#include "sidecar/cli/undo/undo_list.hpp"
#include "sidecar/cli/undo/undo_report.hpp"
#include "sidecar/repository/tags.hpp"

namespace hot_backup {
namespace {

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
    output.detail("creating a backup, to see what happened since the last one");
    try {
        back_up_now(node, location, {std::string(undo_tag)}, output);
    } catch (const Error& error) {
        throw_if_interrupted();
        throw Error(error,
                    "cannot create the backup that undo begins with: " + std::string(error.what()),
                    std::string(trimmed(error.hint() + ' ' + alternative)));
    }
}

// Whatever removed a definition may do so again, and only a backup that has seen it can show that.
void back_up_after_undo(const UndoArguments& arguments, const UndoResult& result,
                        Output& output) try {
    const bool has_revived =
        result.restore.declared > 0 ||
        std::ranges::contains(result.events, RemovalEvent::Kind::deletion, &RemovalEvent::kind);
    const auto& request = arguments.request;
    if (has_revived && !request.dry_run && !request.scope.as && !arguments.no_backup) {
        output.detail("creating a backup of what was restored");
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

std::shared_ptr<BackupChain> open_undo_chain(const std::vector<Repository>& repositories,
                                             const NodeIdentity& node, const std::string& source,
                                             Output& output) {
    PeriodArguments history;
    history.is_whole_history = true;
    const auto destination = [&] { return RestoreDestination{node.node, true, node.data}; };
    return std::make_shared<BackupChain>(
        repositories,
        choose_period(repositories.front(), history, source, destination, output).backups,
        [&output, bytes = std::uint64_t{0}](std::uint64_t size) mutable {
            throw_if_interrupted();
            output.progress("search", bytes += size, 0);
        });
}

UndoAdviceContext advice_context(const UndoArguments& arguments, const Repository& repository,
                                 const BrokerPast& past) {
    const auto& since = arguments.query.since;
    return {.repository = repository,
            .chain = past.chain,
            .receipts = past.receipts,
            .since = arguments.recent_start(),
            .node = arguments.target.node().name,
            .repository_options = arguments.source_options(),
            .copy_options = arguments.copy_options(),
            .undo_limits = (since ? " --since " + to_text(*since) : "") +
                           (arguments.request.scope.definitions.hold_links ? " --hold-links" : ""),
            .is_dry_run = arguments.request.dry_run,
            .replaced_brokers = [&] {
                return advice_on_replaced_brokers(arguments, repository, past.chain.ids().back());
            }};
}

// "10 minutes ago" is a later time in each attempt. A prompt one still means the first period.
void adopt_interrupted_period(const Journal& journal, UndoQuery& query, Output& output) {
    constexpr std::chrono::hours prompt_attempt{1};
    const auto attempt = journal.context() ? journal.context()->undo : std::nullopt;
    if (!attempt || !attempt->since ||
        (attempt->since == query.since && attempt->until == query.until)) {
        return;
    }
    if (now() - journal.modified() < prompt_attempt || query.since <= journal.modified()) {
        query.since = attempt->since;
        query.until = attempt->until;
        output.note("resuming the undo of the events since " + moment_text(*query.since));
    } else {
        output.warning(
            "an earlier run of this command did not finish. For its events, use --since " +
            to_text(*attempt->since));
    }
}

UndoSelection select_or_advise(const BrokerPast& past, const UndoArguments& arguments,
                               const UndoAdviceContext& advice) try {
    const auto& query = arguments.query;
    auto selection = select_events(past, query);
    if (selection.event_ids().empty() && selection.not_undone.empty() &&
        selection.additions.empty()) {
        auto steps = advice.replaced_brokers();
        steps.push_back({"Nothing was restored. To list the recent events:",
                         arguments.command_line({UndoStep()})});
        throw AdvisedError(
            Error(ErrorCode::failed,
                  "the backups show no event" + (query.vhost ? " in vhost " + *query.vhost : "") +
                      " since " + moment_text(arguments.recent_start()) +
                      (query.until ? " and until " + moment_text(*query.until) : "")),
            steps);
    }
    return selection;
} catch (const NoSuchEvent& error) {
    throw with_undo_advice(advice, subject_of_query(arguments.query), error);
}

bool delivers_guess(const UndoSelection& selection) {
    return std::ranges::any_of(selection.removals, &ChosenEvent::is_guess);
}

constexpr const char* guess_warning =
    "this is a guess: it may deliver messages that consumers have processed, or that were removed "
    "on purpose.";

// Shows the plan and asks, unless it is about one certain event that the user has named.
void confirm_undo(const UndoInput& input, const UndoArguments& arguments, UndoReport& report,
                  Output& output) {
    const auto& selection = input.selection;
    const bool is_named = selection.is_single || arguments.query.events.size() == 1;
    const bool has_guess = delivers_guess(selection);
    if (is_named && !has_guess) {
        return;
    }
    auto rehearsal = input.options;
    rehearsal.request.dry_run = true;
    RestorePrinter printer(rehearsal.request, output, true);
    report.begin();
    const auto plan = undo_events({input.past, selection, rehearsal, input.environment}, printer);
    if (plan.restore.counts.empty() && plan.restore.plan.difference.missing.empty()) {
        return;
    }
    report.print(plan, true);
    std::string copy;
    if (has_guess) {
        copy = selection.is_single && !arguments.query.queues.empty()
                   ? " --as NAME restores the messages into another queue, where you can inspect "
                     "them."
                   : " `undo QUEUE --as NAME` restores a queue's messages into another queue, "
                     "where you can inspect them.";
        output.warning(guess_warning + copy);
    }
    output.print_held_lines();
    if (!confirm(has_guess ? "Restore them anyway?" : "Undo these events?", throw_if_interrupted)) {
        throw Error(ErrorCode::failed, "cancelled: nothing was restored",
                    "Answer y, or add --yes." + copy);
    }
}

void undo_selected(UndoArguments arguments, UndoOptions options, const BrokerPast& past,
                   const RestoreEnvironment& environment, const std::string& node, Output& output) {
    const auto& repository = environment.repositories.front();
    auto& query = arguments.query;
    if (const auto journal = find_undo_journal(options, repository)) {
        adopt_interrupted_period(*journal, query, output);
    }
    const auto& request = options.request;
    // A copy reaches no consumer.
    const bool needs_consent = !arguments.yes && !request.dry_run && !request.scope.as;
    const bool can_ask = is_attended(output);
    query.allows_guesses = !needs_consent || can_ask;
    const auto advice = advice_context(arguments, repository, past);
    const auto selection = select_or_advise(past, arguments, advice);
    auto& undo = options.request.undo.value();
    undo.since = query.since;
    undo.until = query.until;
    // One event has one journal, however it is selected.
    const bool is_one_event = selection.is_single || query.events.size() == 1;
    if (is_one_event && !selection.removals.empty()) {
        const auto& chosen = selection.removals.front();
        undo.id = (chosen.event.discard ? chosen.queues.front() : chosen.event).id();
    }
    const UndoInput input{past, selection, options, environment};
    UndoReport report(arguments, selection, output);
    if (needs_consent && can_ask) {
        confirm_undo(input, arguments, report, output);
    }
    RestorePrinter printer(request, output, true);
    report.begin();
    auto result = undo_events(input, printer);
    report.print(result, request.dry_run);
    if (request.dry_run && !request.scope.as && delivers_guess(selection)) {
        output.warning(guess_warning);
    }
    if (selection.is_single && !query.queues.empty() && query.events.empty()) {
        const auto& chosen = selection.removals.front();
        const bool is_explained =
            std::ranges::any_of(chosen.passed_over, &RemovalEvent::is_by_restart);
        if (!is_explained) {
            advise_on_later_loss(advice, chosen.event, output);
        }
    }
    back_up_after_undo(arguments, result, output);
    report.conclude(std::move(result), node, printer);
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
    const auto& source = arguments.source.empty() ? node.data.id : arguments.source;
    const auto chain = open_undo_chain(environment.repositories, node, source, output);
    const auto read_live = [&](const std::set<std::string>& vhosts) {
        return environment.connect()->read_definitions({vhosts, true}, {}, {});
    };
    const BrokerPast past{*chain, receipts, read_live};
    if (arguments.query.is_empty()) {
        const auto advice = advice_context(arguments, environment.repositories.front(), past);
        list_events(past, arguments, advice, output);
        return exit_done;
    }
    if (arguments.no_backup && arguments.source.empty()) {
        const auto last = chain->open(chain->ids().size() - 1)->set().instant;
        output.note("with --no-backup, no event after " + moment_text(last) + " is found");
    }
    UndoOptions options{arguments.request, node.cluster, arguments.query.again};
    options.request.scratch = scratch_parent(arguments.sandbox);
    options.request.undo = RequestedUndo{arguments.digest(), chain};
    undo_selected(arguments, std::move(options), past, environment, node.node, output);
    return exit_done;
}

}  // namespace

void define_undo(Commands& commands) {
    commands.add<UndoArguments>({
        .name = "undo",
        .description = "Undo a purge, a deletion or a whole accident.",
        .examples = "  sudo rabbitmq-hot-backup undo\n"
                    "  sudo rabbitmq-hot-backup undo orders\n"
                    "  sudo rabbitmq-hot-backup undo --all --since 14:05\n",
        .bind = bind_undo,
        .validate = validate_undo,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.query.is_empty() || arguments.request.dry_run,
                    .node = arguments.target.node(),
                    .scratch = {ScratchUse::at_once, arguments.sandbox.scratch}};
        },
        .run = undo_command,
    });
}

}  // namespace hot_backup
