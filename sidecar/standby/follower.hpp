// Follower: one session with a standby. It guards the standby, chooses the backups to apply, and
// makes the transitions between following, stopped and promoted. docs/standby.md.
#pragma once

#include "sidecar/standby/replica.hpp"
#include "sidecar/standby/source_backups.hpp"
#include "sidecar/standby/standby_operations.hpp"

namespace hot_backup {

// Following has stopped, and goes on only after resume_standby().
class StandbyStopped : public Error {
public:
    explicit StandbyStopped(const StandbyState& state);
};

class StandbyPromoted : public Error {
public:
    explicit StandbyPromoted(const std::string& node);
};

struct FollowOptions {
    bool quorum = false;
    std::optional<std::chrono::milliseconds> delay = {};  // none: as before
    std::chrono::milliseconds check_interval = std::chrono::hours(6);
    // Asked only when the broker becomes a standby: a backup of the source to follow.
    std::function<BackupOrigin()> choose_source = {};
    Exclusion exclusion = {};  // empty: as before
};

class Follower {
public:
    // Takes the lock, and marks an empty broker as a standby. Error locked: another follower has
    // it. Error usage: the broker is not empty, is the source, or was promoted. Throws
    // StandbyStopped. `target` and `repositories` outlive the object.
    Follower(PluginTarget& target, const std::vector<Repository>& repositories,
             const FollowOptions& options);

    // Applies the backup that is due, or else repairs drift if it is time for that. Nothing if
    // there was nothing to do. Throws StandbyStopped; after another Error it can be called again.
    std::optional<Round> step();
    const StandbyState& state() const noexcept { return state_; }

private:
    void stop_if_used();
    [[noreturn]] void stop(std::string reason);

    Broker& standby_;
    const Repository& repository_;
    std::chrono::milliseconds check_interval_;
    StandbyState state_;
    SourceBackups backups_;
    Replica replica_;
    std::optional<std::chrono::steady_clock::time_point> last_round_;
};

// Error usage: the broker is no standby.
StandbyState state_of_standby(Broker& standby);

// Takes the lock from a follower, which gets some time to finish its round. Error usage: the broker
// is no standby, or was promoted.
StandbyState take_over_standby(Broker& standby);

// The others follow take_over_standby().

// Applies the source's last backup that is not after `until`, declares what was held back, and ends
// following for good. Error usage: clients have used the standby. Error not_found: no such backup.
Round promote_standby(PluginTarget& target, const std::vector<Repository>& repositories,
                      StandbyState& state, std::optional<Timestamp> until);
// Only ends following; what is missing is in StandbyState::problems afterwards.
void promote_standby_as_is(Broker& standby, StandbyState& state);
// Lets following go on, which discards what clients have changed. `source`: follow this one.
void resume_standby(Broker& standby, StandbyState& state,
                    const std::optional<BackupOrigin>& source);

}  // namespace hot_backup
