// `standby`: follows, shows, promotes or resumes a warm standby. docs/standby.md.
#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/standby/standby_output.hpp"
#include "sidecar/cli/standby_arguments.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/standby/follower.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <thread>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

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

void throw_if_problems(const StandbyState& state, const std::string& what,
                       const std::string& hint) {
    if (!state.problems.empty()) {
        throw Error(ErrorCode::failed,
                    what + " does not match the backup: " + state.problems.front(), hint);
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
                printer_.print_retry(error);
            }
            std::this_thread::sleep_for(reconnect_interval);
            throw_if_interrupted();
        }
    }

private:
    void run_session() {
        auto target = connect_to_standby(arguments_);
        Broker& standby = *target.plugin();
        const auto repositories = open_source_repositories(arguments_.repository, standby);
        FollowOptions options{arguments_.quorum, arguments_.delay};
        options.check_interval = arguments_.check_interval.value_or(options.check_interval);
        options.exclusion = arguments_.exclusion;
        options.choose_source = [&] {
            return choose_backup_to_restore(
                repositories.front(), {.source = arguments_.source},
                [] { return RestoreDestination(); }, output_);
        };
        Follower follower(target, repositories, options);
        has_started_ = true;
        // A listing of object storage costs money.
        const auto poll_interval = is_in_store(repositories.front().directory()) ? 3000ms : 500ms;
        for (step(follower, standby); !arguments_.once; step(follower, standby)) {
            standby.wait(poll_interval);
        }
        print_standby_state(arguments_.node.name, follower.state(), {}, output_);
        throw_if_problems(follower.state(), "the standby", "The next round tries again.");
    }

    // The session, and what the follower knows, outlast a failure of the repository.
    void step(Follower& follower, Broker& standby) {
        try {
            if (const auto round = follower.step()) {
                printer_.print(*round, follower.state());
            }
        } catch (const Error& error) {
            if (arguments_.once || ends_following(error) ||
                error.code() == ErrorCode::unreachable) {
                throw;
            }
            printer_.print_retry(error);
            standby.wait(reconnect_interval);
        }
    }

    const StandbyArguments& arguments_;
    Output& output_;
    RoundPrinter printer_;
    bool has_started_ = false;
};

void promote(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    StandbyState state;
    if (arguments.as_is) {
        state = take_over_standby(standby);
        promote_standby_as_is(standby, state);
    } else {
        state_of_standby(standby);
        const auto repositories = [&] {
            try {
                return open_source_repositories(arguments.repository, standby);
            } catch (const Error& error) {
                throw Error(error.code(), error.what(),
                            error.hint() + " `standby promote --as-is` needs no repository.");
            }
        }();
        state = take_over_standby(standby);
        const auto round = promote_standby(target, repositories, state, arguments.at);
        RoundPrinter(output).print(round, state);
    }
    print_standby_state(arguments.node.name, state, {}, output);
    throw_if_problems(
        state, "the promoted broker",
        "It can serve clients. Before consumers connect, `restore --into --missing` adds what a "
        "queue lacks; afterwards it also restores what they have consumed.");
}

void resume(const StandbyArguments& arguments, Output& output) {
    auto target = connect_to_standby(arguments);
    Broker& standby = *target.plugin();
    std::optional<BackupOrigin> source;
    if (arguments.new_source) {
        const auto repositories = open_source_repositories(arguments.repository, standby);
        const auto& repository = repositories.front();
        source = arguments.source.empty()
                     ? SourceBackups(repository).choose(state_of_standby(standby), {}).successor
                     : choose_backup_to_restore(
                           repository, {.source = arguments.source},
                           [] { return RestoreDestination(); }, output);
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
    print_standby_state(arguments.node.name, state, look_at_standby(standby).locked, output);
    if (state.phase == StandbyState::Phase::stopped) {
        throw StandbyStopped(state);
    }
    if (state.phase == StandbyState::Phase::following) {
        activity_on_standby(standby);  // throws if a node is down, since nothing is applied then
    }
}

}  // namespace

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

}  // namespace hot_backup
