#include "sidecar/standby/follower.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/standby/admission.hpp"

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

// Without a new backup, the queues are counted this often.
constexpr auto count_interval = 10s;
// How long a promotion waits for the follower's round to end.
constexpr auto takeover_patience = 30s;

void follow_source(StandbyState& state, const BackupOrigin& source, const StandbyView& view) {
    if (source.identity.empty()) {
        throw Error(ErrorCode::usage,
                    "backup " + source.id + " does not record the identity of its data",
                    "Create a new backup of the primary.");
    }
    if (source.identity == view.identity) {
        throw Error(ErrorCode::usage,
                    "this broker is the source of backup " + source.id +
                        ", or was restored from it, so it cannot be its standby",
                    "Name a new, empty broker with --into.");
    }
    state.source = source.identity;
    state.source_name = source.name;
    state.timelines = {{source.timeline, source.timeline_since, source.sequence}};
}

// An empty pattern matches nothing, and serves to end an exclusion.
void replace_exclusion(StandbyState& state, Exclusion exclusion) {
    std::erase(exclusion.queues, "");
    std::erase(exclusion.vhosts, "");
    if (std::ranges::contains(exclusion.only_vhosts, "*")) {
        exclusion.only_vhosts.clear();
    }
    exclusion.probes = state.exclusion.probes;
    if (std::exchange(state.exclusion, exclusion) != exclusion) {
        // Queues that are no longer excluded are not equal to the applied backup.
        state.applying = state.applying.empty() ? state.backup : state.applying;
    }
}

OwnDefinitions admit_as_standby(PluginTarget& target, const std::vector<Repository>& repositories,
                                const LocalCopy& copy, const BackupOrigin& source,
                                const FollowOptions& options) {
    if (!options.own_repositories.empty()) {
        std::vector followed{repositories.front()};
        followed.append_range(copy.repositories());
        throw_if_formerly_promoted(target.identity(), source, followed, options.own_repositories);
    }
    const auto backup = find_backup_set(repositories, source.id);
    BackupQueues queues(backup, [&](std::uint64_t) { target.poll(); });
    auto metadata = queues.metadata();
    return survey_empty_broker(target, read_all_definitions(metadata, backup.rabbitmq_version));
}

StandbyState attach_to_standby(PluginTarget& target, const std::vector<Repository>& repositories,
                               LocalCopy& copy, const FollowOptions& options) {
    Broker& standby = *target.plugin();
    lock_standby(standby, false);
    const auto view = look_at_standby(standby);
    auto state = view.state.value_or(StandbyState{.quorum = options.quorum});
    throw_if_promoted(standby, state);
    if (state.phase == StandbyState::Phase::stopped) {
        throw StandbyStopped(state);
    }
    if (options.quorum && !state.quorum) {
        throw Error(ErrorCode::usage, "this standby was set up without --queue-type quorum",
                    "Omit the option, or reset the broker and start again.");
    }
    if (!view.state) {
        const auto source = options.choose_source();
        follow_source(state, source, view);
        state.own = admit_as_standby(target, repositories, copy, source, options);
    }
    copy.prepare(repositories.front());
    state.repository = repositories.front().directory();
    state.recovery_file = options.recovery_file;
    state.local_copy = copy.directory();
    if (options.delay) {
        state.delay_ms = static_cast<std::uint64_t>(options.delay->count());
    }
    if (!options.exclusion.empty()) {
        replace_exclusion(state, options.exclusion);
    }
    write_standby_state(standby, state, !view.state);
    return state;
}

}  // namespace

StandbyStopped::StandbyStopped(const StandbyState& state)
    : Error(ErrorCode::failed, "the standby has stopped following: " + state.reason,
            state.used_by_clients
                ? "Keep what it has with `rabbitmq-hot-backup standby promote --as-is`, or discard "
                  "the clients' changes with `rabbitmq-hot-backup standby resume`."
                : "Fail over with `rabbitmq-hot-backup standby promote`. If the new data is the "
                  "right one, `rabbitmq-hot-backup standby resume --new-source` replaces the "
                  "standby's with it.") {}

StandbyPromoted::StandbyPromoted(const std::string& node)
    : Error(ErrorCode::usage, node + " was promoted and is no longer a standby",
            "To use it as a standby again, reset it first.") {}

void throw_if_promoted(Broker& standby, const StandbyState& state) {
    if (state.phase == StandbyState::Phase::promoted) {
        throw StandbyPromoted(standby.identity().node);
    }
}

Follower::Follower(PluginTarget& target, const std::vector<Repository>& repositories,
                   LocalCopy& copy, const FollowOptions& options)
    : standby_(*target.plugin()),
      sources_(repositories),
      copy_(copy),
      check_interval_(options.check_interval),
      state_(attach_to_standby(target, repositories, copy, options)),
      feed_(repositories, copy),
      replica_(target, copy.repositories(), state_, options.blocked) {}

std::optional<Round> Follower::step() {
    stop_if_used();
    try {
        auto round = advance();
        record_failure({});
        return round;
    } catch (const StandbyStopped&) {
        throw;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::interrupted) {
            stop_if_used();
            record_failure(error.what());
        }
        throw;
    }
}

std::optional<Round> Follower::advance() {
    const auto choice = feed_.fetch_due(state_);
    const auto& successor = choice.successor;
    const bool is_new = choice.newest && is_after_applied(*choice.newest, state_);
    if (successor && !is_new && is_after_applied(*successor, state_)) {
        stop("backup " + successor->id + " is from " + successor->name + " with the identity " +
             successor->identity + ", and the standby follows " + state_.source_name + " with " +
             state_.source);
    }
    if (!is_new && last_round_ &&
        std::chrono::steady_clock::now() - *last_round_ <
            std::min<std::chrono::milliseconds>(count_interval, check_interval_)) {
        return std::nullopt;
    }
    std::optional<Round> round;
    if (const auto backup = is_new ? choice.newest->id : state_.backup; copy_.has(backup)) {
        const bool compare = !state_.checked || now() - *state_.checked >= check_interval_;
        if (compare && state_.checked) {
            copy_.verify(sources_, backup);
        }
        round = replica_.apply(backup, compare, choice);
        // Without the cause, which names another file in each round.
        if (!feed_.can_pin()) {
            round->definitions.notices.emplace_back(
                "cannot pin backups, which needs write access to the repository: retention may "
                "delete "
                "one while it is copied");
        }
    }
    feed_.finish(state_);
    last_round_ = std::chrono::steady_clock::now();
    return round;
}

void Follower::record_failure(const std::string& failure) {
    if (std::exchange(state_.failure, failure) != failure) {
        write_standby_state(standby_, state_);
    }
}

void Follower::stop_if_used() {
    const auto probes = state_.exclusion.probes.size();
    if (auto activity = replica_.client_activity(); !activity.empty()) {
        state_.used_by_clients = true;
        stop(std::move(activity));
    }
    if (state_.exclusion.probes.size() != probes) {
        write_standby_state(standby_, state_);
    }
}

void Follower::stop(std::string reason) {
    state_.phase = StandbyState::Phase::stopped;
    state_.reason = std::move(reason);
    write_standby_state(standby_, state_);
    throw StandbyStopped(state_);
}

StandbyState state_of_standby(Broker& standby) {
    auto view = look_at_standby(standby);
    if (!view.state && view.is_active) {
        throw Error(ErrorCode::usage,
                    standby.identity().node + " has not started following" +
                        (view.error ? std::string(": ") + view.error->what() : " yet"),
                    view.error ? view.error->hint() : "Try again in a few seconds.");
    }
    if (!view.state) {
        throw Error(ErrorCode::usage, standby.identity().node + " is not a standby",
                    "Name the standby with --into, or set one up with `standby --into NODE "
                    "--repository DIR`.");
    }
    return std::move(*view.state);
}

StandbyState state_of_unpromoted(Broker& standby) {
    auto state = state_of_standby(standby);
    throw_if_promoted(standby, state);
    return state;
}

std::optional<Error> find_standby_fault(Broker& standby, const StandbyView& view) {
    if (view.state && view.state->phase == StandbyState::Phase::promoted) {
        return std::nullopt;
    }
    if (view.state && view.state->phase == StandbyState::Phase::stopped) {
        const StandbyStopped stopped(*view.state);
        return Error(stopped);
    }
    try {
        activity_on_standby(standby);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed) {
            throw;
        }
        return error;
    }
    if (!view.alarms.empty()) {
        return Error(ErrorCode::failed,
                     "the standby accepts no messages (alarm: " + joined(view.alarms, ", ") + ')',
                     "Clear the alarm; a promotion would wait for that too.");
    }
    if (view.error) {
        return Error(ErrorCode::failed,
                     std::string("the standby cannot follow: ") + view.error->what(),
                     view.error->hint());
    }
    return std::nullopt;
}

StandbyState take_over_standby(Broker& standby) {
    state_of_unpromoted(standby);
    const auto deadline = std::chrono::steady_clock::now() + takeover_patience;
    for (auto view = look_at_standby(standby);
         view.locked && view.state && !view.state->applying.empty() &&
         std::chrono::steady_clock::now() < deadline;
         view = look_at_standby(standby)) {
        standby.wait(20ms);
    }
    lock_standby(standby, true);
    return state_of_unpromoted(standby);
}

void resume_standby(Broker& standby, StandbyState& state,
                    const std::optional<BackupOrigin>& source) {
    if (source) {
        follow_source(state, *source, look_at_standby(standby));
    }
    state.phase = StandbyState::Phase::following;
    state.reason.clear();
    state.used_by_clients = false;
    state.exclusion.probes.clear();
    state.boots.clear();  // so every queue is compared by content
    write_standby_state(standby, state, true);
}

}  // namespace hot_backup
