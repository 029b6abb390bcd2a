// `standby`: follows, shows, promotes or resumes a warm standby. docs/standby.md.
#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/standby/standby_output.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/standby/follower.hpp"
#include "sidecar/storage/store_settings.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/transfer/source/exclusion.hpp"

#include <thread>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

struct StandbyArguments {
    RepositoryArguments repository;
    NodeArguments node;
    std::string action = "follow";  // or "status", "promote", "resume"
    std::string source;
    std::optional<std::chrono::milliseconds> delay;
    std::optional<std::chrono::milliseconds> check_interval;
    std::optional<Timestamp> at;
    Exclusion exclusion;
    std::string local_copy;
    std::vector<std::string> own_repositories;
    bool dry_run = false;
    bool quorum = false;  // --queue-type quorum
    bool once = false;
    bool as_is = false;
    bool keep_deadlines = false;
    bool new_source = false;
};

void check_standby(const CLI::App& standby, const std::string& action) {
    static const std::vector<std::pair<const char*, std::string>> owners{
        {"--queue-type", "follow"}, {"--delay", "follow"},         {"--check-interval", "follow"},
        {"--once", "follow"},       {"--at", "promote"},           {"--as-is", "promote"},
        {"--new-source", "resume"}, {"--exclude-queue", "follow"}, {"--exclude-vhost", "follow"},
        {"--vhost", "follow"},      {"--dry-run", "promote"},      {"--keep-deadlines", "promote"}};
    for (const auto& [option, owner] : owners) {
        if (standby.count(option) > 0 && owner != action) {
            throw Error(ErrorCode::usage,
                        std::string(option) + " is not an option of `standby " + action + "`",
                        "Use it with `standby " + owner + "`.");
        }
    }
    if (action == "follow" && standby.count("--into") == 0) {
        throw Error(
            ErrorCode::usage, "standby needs --into",
            "Name the empty broker that will follow the backups, such as --into rabbit@HOST.");
    }
}

void bind_standby(CLI::App& command, StandbyArguments& arguments) {
    add_repository(command, arguments.repository);
    command.get_option("--repository")
        ->description(
            "The repository with the primary's backups: a directory or object storage. Default: "
            "the one that the standby follows.");
    command
        .add_option("ACTION", arguments.action,
                    "follow: apply each new backup. status: show the lag. promote: fail over. "
                    "resume: continue following after a stop.")
        ->check(CLI::IsMember({"follow", "status", "promote", "resume"}))
        ->type_name("")
        ->capture_default_str();
    add_value(command, "--into", "NODE", arguments.node.name,
              "A node of the standby. Default, except for follow: the local node.");
    add_value(command, "--source", "NODE", arguments.source,
              "The node, cluster or identity to follow, if the repository has several.");
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Additional repositories with parts of a cluster backup.");
    command
        .add_option_function<std::string>(
            "--queue-type", [&arguments](const std::string&) { arguments.quorum = true; },
            "quorum: classic queues become quorum queues.")
        ->check(CLI::IsMember({"quorum"}))
        ->type_name("quorum");
    add_duration(
        command, "--delay", {1s, 0s, 24h * 30, "0s to 30d", "1h or 90min"},
        [&arguments](std::chrono::milliseconds time) { arguments.delay = time; },
        "Apply a backup only when it is this old. Default: the previous value, initially 0.");
    add_duration(
        command, "--check-interval", {1s, 0s, 24h * 30, "0s to 30d", "1h or 1d"},
        [&arguments](std::chrono::milliseconds time) { arguments.check_interval = time; },
        "How often every message is compared with the backup. Default: 6h.");
    add_value(command, "--vhost", "VHOST", arguments.exclusion.only_vhosts,
              "Follow only this vhost or shell pattern. May be repeated.")
        ->expected(1)
        ->take_all();
    add_exclusion(command, arguments.exclusion);
    add_value(command, "--local-copy", "DIR", arguments.local_copy,
              "The directory for the standby's own copy of the backup. Default: the previous "
              "one, initially beside the node's data directory.");
    // Hidden: the plugin passes it.
    command.add_option("--own-repository", arguments.own_repositories)->group("");
    command.add_flag(
        "--dry-run", arguments.dry_run,
        "promote: only show the point in time, what would be missing, and the expected duration.");
    command.add_flag("--once", arguments.once, "Apply the backup that is due, and exit.");
    auto* at = add_time(command, "--at", arguments.at,
                        "promote: use the last backup at or before this time, such as 14:05.");
    command
        .add_flag("--as-is", arguments.as_is,
                  "promote: apply no newer backup, and keep what clients have changed.")
        ->excludes(at);
    command.add_flag(
        "--keep-deadlines", arguments.keep_deadlines,
        "promote: in queues that dead-letter, messages expire at their original times.");
    command.add_flag(
        "--new-source", arguments.new_source,
        "resume: follow the newest backup's source, which replaces the standby's data.");
    add_connection(command, arguments.node.credentials);
    command.callback([&arguments, &command] { check_standby(command, arguments.action); });
}

constexpr auto reconnect_interval = 1s;

PluginTarget connect_to_standby(const StandbyArguments& arguments) {
    return {std::make_unique<erlang::NodeChannel>(
                node_access(arguments.node.credentials, arguments.node.name)),
            throw_if_interrupted};
}

std::vector<Repository> open_source_repositories(RepositoryArguments repository, Broker& standby) {
    if (!repository.given) {
        repository.path = state_of_standby(standby).repository;
        use_key_of(choose_configured_repository());
    }
    configure_object_storage(repository);
    return open_repositories(repository);
}

AlarmListener alarm_printer(const StandbyArguments& arguments, Output& output) {
    return [&](const std::vector<std::string>& alarms) {
        print_blocked(arguments.node.name, alarms, output);
    };
}

void throw_if_problems(const StandbyState& state, const std::string& what,
                       const std::string& hint) {
    if (!state.problems.empty()) {
        throw Error(ErrorCode::failed, what + ": " + state.problems.front(), hint);
    }
}

// A takeover by `promote` or `resume` cancels the session, which looks like an interrupt too.
bool ends_following(const Error& error) {
    throw_if_interrupted();
    return error.code() == ErrorCode::usage ||
           dynamic_cast<const StandbyStopped*>(&error) != nullptr;
}

class FollowCommand {
public:
    FollowCommand(const StandbyArguments& arguments, Output& output)
        : arguments_(arguments), output_(output), printer_(output) {}

    // Until the standby is promoted. What fails at the very start is a mistake, and not retried.
    void run() {
        for (;;) {
            try {
                return run_session();
            } catch (const StandbyPromoted&) {
                if (!has_started_) {
                    throw;
                }
                auto target = connect_to_standby(arguments_);
                return print_standby_state(arguments_.node.name, state_of_standby(*target.plugin()),
                                           {}, output_);
            } catch (const Error& error) {
                has_started_ |= error.code() == ErrorCode::locked;
                if (!has_started_ || arguments_.once || ends_following(error)) {
                    throw;
                }
                // A takeover closes the session. If the node is gone, the next attempt says so.
                const bool was_closed = std::exchange(is_attached_, false);
                printer_.print_retry(error, was_closed || error.code() == ErrorCode::locked);
            }
            std::this_thread::sleep_for(reconnect_interval);
            throw_if_interrupted();
        }
    }

private:
    void run_session() {
        auto target = connect_to_standby(arguments_);
        Broker& standby = *target.plugin();
        const auto state = look_at_standby(standby).state;
        if (state) {
            throw_if_promoted(standby,
                              *state);  // before the repository, which may be gone for good
        }
        const auto repositories = open_source_repositories(arguments_.repository, standby);
        FollowOptions options{arguments_.quorum, arguments_.delay};
        options.check_interval = arguments_.check_interval.value_or(options.check_interval);
        options.exclusion = arguments_.exclusion;
        options.choose_source = [&] {
            return choose_backup_to_restore(
                repositories.front(), {.source = arguments_.source},
                [] { return RestoreDestination(); }, output_);
        };
        options.own_repositories = arguments_.own_repositories;
        options.blocked = alarm_printer(arguments_, output_);
        LocalCopy copy(standby, arguments_.local_copy, state, LocalCopy::Use::follow);
        // A listing of object storage costs money.
        const auto poll_interval = is_in_store(repositories.front().directory()) ? 3000ms : 500ms;
        if (!arguments_.once) {
            wait_for_turn(standby, repositories, copy, poll_interval);
        }
        Follower follower(target, repositories, copy, options);
        has_started_ = is_attached_ = true;
        for (step(follower, standby); !arguments_.once; step(follower, standby)) {
            standby.wait(poll_interval);
        }
        print_standby_state(arguments_.node.name, follower.state(), {}, output_);
        throw_if_problems(follower.state(), "the standby does not match the backup",
                          "The next round tries again.");
    }

    void wait_for_turn(Broker& standby, const std::vector<Repository>& repositories,
                       LocalCopy& copy, std::chrono::milliseconds poll_interval) {
        BackupFeed feed(repositories, copy);
        for (auto view = look_at_standby(standby); view.locked; view = look_at_standby(standby)) {
            has_started_ = true;
            if (view.state && view.state->phase == StandbyState::Phase::following &&
                view.state->local_copy != copy.directory()) {
                feed.fetch_due(*view.state);
                feed.finish(*view.state);
            }
            printer_.print_retry({ErrorCode::locked, "another follower is running on this standby"},
                                 true);
            standby.wait(poll_interval);
        }
    }

    // The session, and what the follower knows, outlast a failure of the repository.
    void step(Follower& follower, Broker& standby) {
        try {
            if (const auto round = follower.step()) {
                printer_.print(*round, follower.state());
            }
            printer_.print_recovery();
        } catch (const Error& error) {
            const auto& copy = follower.state().local_copy;
            if (arguments_.once || ends_following(error) || !storage_of(copy).status(copy)) {
                throw;
            }
            look_at_standby(standby);  // throws if the session has ended
            printer_.print_retry(error);
            standby.wait(reconnect_interval);
        }
    }

    const StandbyArguments& arguments_;
    Output& output_;
    RoundPrinter printer_;
    bool has_started_ = false;
    bool is_attached_ = false;
};

void restore_delayed_of_promotion(const PromotionSource& source, const StandbyState& state,
                                  const StandbyArguments& arguments, Output& output) {
    output.note("the broker is promoted and can serve clients; restoring its delayed messages");
    const TargetArguments target{
        .into = arguments.node.name, .amqp = {}, .credentials = arguments.node.credentials};
    RestoreEnvironment environment;
    environment.repositories = source.repositories;
    environment.connect = [&] { return connect_to_target(target); };
    environment.choose_backup = [&] {
        return read_origin(source.repositories.front(), source.backup);
    };
    environment.boot = [&](const BackupSet& backup, const Poll& poll) {
        return boot_backup(backup, {}, output, poll);
    };
    RestoreRequest request;
    request.scope.selection.all = true;
    request.scope.delayed_only = true;
    request.scope.exclusion = state.exclusion;
    request.scope.definitions.quorum = state.quorum;
    request.scratch = scratch_parent({});
    RestoreListener silent;
    throw_if_incomplete(restore_queues(request, environment, silent).failures);
}

void promote(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    auto state = state_of_standby(standby);
    const bool is_repeated = state.provisional && !arguments.dry_run;
    if (!is_repeated) {
        throw_if_promoted(standby, state);
    }
    PromotionRequest request{
        arguments.as_is, arguments.dry_run, arguments.at,
        [&] { return open_source_repositories(arguments.repository, standby); },
        arguments.keep_deadlines};
    if (!arguments.repository.given || arguments.as_is) {
        use_key_of(choose_configured_repository());
    } else if (!is_same_location(arguments.repository.path, state.repository)) {
        request.open_sources();  // a mistyped location is no outage
    }
    LocalCopy copy(standby, arguments.local_copy, state, LocalCopy::Use::promote);
    const auto alarms = look_at_standby(standby).alarms;
    if (arguments.dry_run) {
        for (const auto& alarm : alarms) {
            state.add_problem("the standby accepts no messages until its " + alarm +
                              " alarm clears");
        }
        const auto forecast = Promotion(target, state, copy, request, {}).rehearse();
        print_standby_state(arguments.node.name, state, {}, output, forecast);
        return throw_if_problems(state, "a promotion may be incomplete", "Nothing was changed.");
    }
    const auto blocked = alarm_printer(arguments, output);
    if (!alarms.empty() && !state.applying.empty()) {
        blocked(alarms);  // the takeover waits for the follower's round
    }
    if (is_repeated) {
        lock_standby(standby, false);
        state = state_of_standby(standby);
    }
    // Another promotion may have caught up meanwhile.
    if (!state.provisional) {
        state = take_over_standby(standby);
    }
    const auto round =
        Promotion(target, state, copy, request, blocked).run([&](const PromotionSource& source) {
            restore_delayed_of_promotion(source, state, arguments, output);
        });
    if (round) {
        RoundPrinter(output).print(*round, state);
    }
    print_standby_state(arguments.node.name, state, {}, output);
    throw_if_problems(
        state, "the broker is promoted, but may be incomplete",
        std::string(
            state.provisional
                ? "Until clients use it, `standby promote` catches up once the repository is back. "
                : "") +
            "It can serve clients. Before consumers connect, `restore --into --missing` adds what "
            "a "
            "queue lacks; afterwards it also restores what they have consumed.");
}

void resume(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    std::optional<BackupOrigin> source;
    if (arguments.new_source) {
        const auto repositories = open_source_repositories(arguments.repository, standby);
        const auto& repository = repositories.front();
        if (arguments.source.empty()) {
            const auto choice = SourceBackups(repositories).choose(state_of_standby(standby), {});
            source = choice.successor ? choice.successor : choice.clone;
        } else {
            source = choose_backup_to_restore(
                repository, {.source = arguments.source}, [] { return RestoreDestination(); },
                output);
        }
        if (!source) {
            throw Error(ErrorCode::usage, "the standby's source has not changed",
                        "Omit --new-source, or name another one with --source.");
        }
    }
    auto state = take_over_standby(standby);
    resume_standby(standby, state, source);
    print_standby_state(arguments.node.name, state, {}, output);
}

void show_status(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    const auto state = state_of_standby(standby);
    const auto view = look_at_standby(standby);
    print_standby_state(arguments.node.name, state, view.locked, output);
    if (const auto fault = find_standby_fault(standby, view)) {
        throw Error(*fault);
    }
}

ExitCode standby_command(const StandbyArguments& arguments, Output& output) {
    const auto& action = arguments.action;
    if (action == "follow") {
        FollowCommand(arguments, output).run();
    } else if (action == "promote") {
        promote(arguments, output);
    } else if (action == "resume") {
        resume(arguments, output);
    } else {
        show_status(arguments, output);
    }
    return exit_done;
}

}  // namespace

void define_standby(Commands& commands) {
    commands.add<StandbyArguments>({
        .name = "standby",
        .description = "Keep a warm standby in sync with the backups, and fail over to it.",
        .examples =
            "  sudo rabbitmq-hot-backup standby --into rabbit@HOST --repository /mnt/backups\n"
            "  sudo rabbitmq-hot-backup standby status\n"
            "  sudo rabbitmq-hot-backup standby promote --keep-deadlines --at 14:05\n",
        .bind = bind_standby,
        // A standby remembers the repository that it follows, which is not its own.
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.action == "status" || arguments.dry_run,
                    .setup = RepositorySetup::validate,
                    .node = arguments.node,
                    .scratch = {ScratchUse::at_once}};
        },
        .run = standby_command,
    });
}

}  // namespace hot_backup
