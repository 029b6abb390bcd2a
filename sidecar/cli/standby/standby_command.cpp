// `standby`: follows, shows, promotes or resumes a warm standby. docs/standby.md.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/recovery_file_option.hpp"
#include "sidecar/cli/standby/promote_command.hpp"
#include "sidecar/cli/standby/standby_access.hpp"
#include "sidecar/cli/standby/standby_output.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/standby/follower.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <thread>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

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
            "The repository with the primary's backups, or its recovery file. Default: "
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
    command.add_flag("--keep-deadlines,!--no-keep-deadlines", arguments.keep_deadlines,
                     "promote: messages expire at their original times. This is the default; with "
                     "--no-keep-deadlines, a TTL counts from the arrival at the standby.");
    command.add_flag(
        "--new-source", arguments.new_source,
        "resume: follow the newest backup's source, which replaces the standby's data.");
    add_connection(command, arguments.node.credentials);
    command.callback([&arguments, &command] { check_standby(command, arguments.action); });
}

constexpr auto reconnect_interval = 1s;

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
                return output_.summary(print_standby_state(
                    arguments_.node.name, state_of_standby(*target.plugin()), {}, output_));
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
        const auto location = source_location(arguments_.repository, standby, output_);
        const auto repositories = open_source_repositories(location);
        FollowOptions options{arguments_.quorum, arguments_.delay};
        options.check_interval = arguments_.check_interval.value_or(options.check_interval);
        options.exclusion = arguments_.exclusion;
        options.choose_source = [&] {
            const auto& source = arguments_.source;
            return choose_backup_to_restore(
                repositories.front(),
                {.source = source.empty() ? broker_of_recovery_file(location) : source},
                [] { return RestoreDestination(); }, output_);
        };
        if (!location.recovery_file.empty()) {
            options.recovery_file = std::filesystem::absolute(location.recovery_file);
        }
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
        output_.summary(print_standby_state(arguments_.node.name, follower.state(), {}, output_));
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

void resume(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    std::optional<BackupOrigin> source;
    if (arguments.new_source) {
        const auto repositories =
            open_source_repositories(source_location(arguments.repository, standby, output));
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
    output.summary(print_standby_state(arguments.node.name, state, {}, output));
}

void show_status(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    const auto state = state_of_standby(standby);
    const auto view = look_at_standby(standby);
    output.summary(print_standby_state(arguments.node.name, state, view.locked, output));
    if (const auto fault = find_standby_fault(standby, view)) {
        throw Error(*fault);
    }
}

ExitCode standby_command(const StandbyArguments& arguments, Output& output) {
    const auto& action = arguments.action;
    if (action == "follow") {
        FollowCommand(arguments, output).run();
    } else if (action == "promote") {
        promote_standby(arguments, output);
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
            "  sudo rabbitmq-hot-backup standby promote --at 14:05\n",
        .bind = bind_standby,
        // A standby remembers the repository that it follows, which is not its own.
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.action == "status" || arguments.dry_run,
                    .setup = RepositorySetup::validate,
                    .node = arguments.node,
                    .scratch = {ScratchUse::at_once},
                    .follows_repository = true};
        },
        .run = standby_command,
    });
}

}  // namespace hot_backup
