#include "sidecar/standby/follower.hpp"

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

// Without a new backup, the queues are counted this often.
constexpr auto drift_interval = 10s;
// How long a promotion waits for the follower's round to end.
constexpr auto takeover_patience = 30s;

void throw_if_promoted(Broker& standby, const StandbyState& state) {
    if (state.phase == StandbyState::Phase::promoted) {
        throw StandbyPromoted(standby.identity().node);
    }
}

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
}

// An empty pattern matches nothing, and serves to end an exclusion.
void replace_exclusion(StandbyState& state, Exclusion exclusion) {
    std::erase(exclusion.queues, "");
    std::erase(exclusion.vhosts, "");
    if (std::exchange(state.exclusion, exclusion) != exclusion) {
        // Queues that are no longer excluded are not equal to the applied backup.
        state.applying = state.applying.empty() ? state.backup : state.applying;
    }
}

StandbyState attach_to_standby(PluginTarget& target, const Repository& repository,
                               const FollowOptions& options) {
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
        follow_source(state, options.choose_source(), view);
        state.own = survey_empty_broker(target);
    }
    state.repository = repository.directory();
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
                ? "Keep what it has with `standby promote --as-is`, or discard the clients' "
                  "changes with `standby resume`."
                : "Fail over with `standby promote`. If the new data is the right one, `standby "
                  "resume --new-source` replaces the standby's with it.") {}

StandbyPromoted::StandbyPromoted(const std::string& node)
    : Error(ErrorCode::usage, node + " was promoted and is no longer a standby",
            "To use it as a standby again, reset it first.") {}

Follower::Follower(PluginTarget& target, const std::vector<Repository>& repositories,
                   const FollowOptions& options)
    : standby_(*target.plugin()),
      repository_(repositories.front()),
      check_interval_(options.check_interval),
      state_(attach_to_standby(target, repository_, options)),
      backups_(repository_),
      replica_(target, repositories, state_) {}

std::optional<Round> Follower::step() {
    stop_if_used();
    const auto [newest, successor, damaged] = backups_.choose(
        state_, state_.delay_ms == 0
                    ? std::nullopt
                    : std::optional(now() - std::chrono::milliseconds(state_.delay_ms)));
    const bool is_new = newest && is_after_applied(*newest, state_);
    if (successor && !is_new && is_after_applied(*successor, state_)) {
        stop("backup " + successor->id + " is from " + successor->name + " with the identity " +
             successor->identity + ", and the standby follows " + state_.source_name + " with " +
             state_.source);
    }
    const auto time = std::chrono::steady_clock::now();
    const bool is_repair_due =
        !last_round_ ||
        time - *last_round_ >= std::min<std::chrono::milliseconds>(drift_interval, check_interval_);
    if (!is_new &&
        (!is_repair_due || state_.backup.empty() || !repository_.has_backup(state_.backup))) {
        return std::nullopt;
    }
    const bool compare = !state_.checked || now() - *state_.checked >= check_interval_;
    try {
        if (is_new) {
            state_.source_name = newest->name;
        }
        const std::string backup = is_new ? newest->id : state_.backup;
        // A check for drift is short and frequent, and not worth the requests of a pin.
        auto round = is_new || compare ? replica_.apply_pinned(backup, compare)
                                       : replica_.apply(backup, false);
        last_round_ = std::chrono::steady_clock::now();
        return round;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::failed) {
            stop_if_used();
        }
        throw;
    }
}

void Follower::stop_if_used() {
    if (auto activity = activity_on_standby(standby_).clients; !activity.empty()) {
        state_.used_by_clients = true;
        stop(std::move(activity));
    }
}

void Follower::stop(std::string reason) {
    state_.phase = StandbyState::Phase::stopped;
    state_.reason = std::move(reason);
    write_standby_state(standby_, state_);
    throw StandbyStopped(state_);
}

StandbyState state_of_standby(Broker& standby) {
    auto state = look_at_standby(standby).state;
    if (!state) {
        throw Error(ErrorCode::usage, standby.identity().node + " is not a standby",
                    "Name the standby with --into, or set one up with `standby --into NODE "
                    "--repository DIR`.");
    }
    return std::move(*state);
}

StandbyState take_over_standby(Broker& standby) {
    throw_if_promoted(standby, state_of_standby(standby));
    const auto deadline = std::chrono::steady_clock::now() + takeover_patience;
    for (auto view = look_at_standby(standby);
         view.locked && view.state && !view.state->applying.empty() &&
         std::chrono::steady_clock::now() < deadline;
         view = look_at_standby(standby)) {
        standby.wait(20ms);
    }
    lock_standby(standby, true);
    auto state = state_of_standby(standby);
    throw_if_promoted(standby, state);
    return state;
}

Round promote_standby(PluginTarget& target, const std::vector<Repository>& repositories,
                      StandbyState& state, std::optional<Timestamp> until) {
    Broker& standby = *target.plugin();
    const auto activity =
        state.used_by_clients ? state.reason : activity_on_standby(standby).clients;
    if (!activity.empty()) {
        throw Error(ErrorCode::usage,
                    "applying a backup would discard changes on the standby: " + activity,
                    "Keep them with `standby promote --as-is`, or discard them with `standby "
                    "resume` first.");
    }
    const auto [backup, successor, damaged] =
        SourceBackups(repositories.front()).choose(state, until);
    // Without --at, an earlier backup would take messages away.
    if (!backup || (!until && backup->id != state.backup && !is_after_applied(*backup, state))) {
        throw Error(ErrorCode::not_found,
                    "the repository has no backup of " + state.source_name +
                        (until ? " at or before " + to_text(*until) : " as new as the standby"),
                    "`list` shows the backups. `standby promote --as-is` needs none.");
    }
    Replica replica(target, repositories, state);
    // A failover to the newest backup must not wait for a lock that the failed primary holds.
    auto round = until ? replica.apply_pinned(backup->id, false) : replica.apply(backup->id, false);
    replica.release_held_back();
    if (!until && !damaged.empty()) {
        state.problems.push_back("the later backup " + damaged.front() + " is corrupt");
    }
    state.phase = StandbyState::Phase::promoted;
    state.reason.clear();
    write_standby_state(standby, state);
    return round;
}

void promote_standby_as_is(Broker& standby, StandbyState& state) {
    if (!state.applying.empty()) {
        state.problems.push_back("backup " + state.applying +
                                 " was only partly applied, so queues may lack messages");
    } else if (state.backup.empty()) {
        state.problems.emplace_back("no backup was applied");
    }
    try {
        activity_on_standby(standby);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed) {
            throw;
        }
        state.problems.push_back(
            std::string("queues that depend on one node may be unavailable: ") + error.what());
    }
    if (state.held_back > 0) {
        state.problems.push_back(
            std::to_string(state.held_back) +
            " shovel or federation definitions were held back and are missing; `definitions " +
            state.backup + "` has them");
    }
    state.phase = StandbyState::Phase::promoted;
    state.reason.clear();
    write_standby_state(standby, state);
}

void resume_standby(Broker& standby, StandbyState& state,
                    const std::optional<BackupOrigin>& source) {
    if (source) {
        follow_source(state, *source, look_at_standby(standby));
    }
    state.phase = StandbyState::Phase::following;
    state.reason.clear();
    state.used_by_clients = false;
    state.boots.clear();  // so every queue is compared by content
    write_standby_state(standby, state, true);
}

}  // namespace hot_backup
