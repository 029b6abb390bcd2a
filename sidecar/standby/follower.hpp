// Follower: one session with a standby. It guards the standby, chooses the backups to apply, and
// makes the transitions between following and stopped. docs/standby.md.
#pragma once

#include "sidecar/standby/backup_feed.hpp"
#include "sidecar/standby/replica.hpp"
#include "sidecar/standby/standby_operations.hpp"

namespace hot_backup {

// Thrown when following has stopped. Only resume_standby() restarts it.
class StandbyStopped : public Error {
public:
    explicit StandbyStopped(const StandbyState& state);
};

class StandbyPromoted : public Error {
public:
    explicit StandbyPromoted(const std::string& node);
};

void throw_if_promoted(Broker& standby, const StandbyState& state);

struct FollowOptions {
    bool quorum = false;
    std::optional<std::chrono::milliseconds> delay = {};  // none: as before
    std::chrono::milliseconds check_interval = std::chrono::hours(6);
    // Returns a backup of the source to follow. Called only when the broker becomes a standby.
    std::function<BackupOrigin()> choose_source = {};
    Exclusion exclusion = {};  // empty: as before
    // The node's repositories, if the plugin starts the follower: see throw_if_formerly_promoted().
    std::vector<std::string> own_repositories = {};
    AlarmListener blocked = {};
    std::string recovery_file = {};  // if one names the repository
};

class Follower {
public:
    // Takes the lock, and marks an empty broker as a standby. Error locked: another follower has
    // it. Error usage: the broker is not empty, is the source, or was promoted. Throws
    // StandbyStopped. All but `options` outlive the object.
    Follower(PluginTarget& target, const std::vector<Repository>& repositories, LocalCopy& copy,
             const FollowOptions& options);

    // Applies the backup that is due, or else checks the queues' lengths if it is time for that.
    // Nothing if there was nothing to do. Throws StandbyStopped; after another Error it can be
    // called again.
    std::optional<Round> step();
    const StandbyState& state() const noexcept { return state_; }

private:
    std::optional<Round> advance();
    void record_failure(const std::string& failure);
    void stop_if_used();
    [[noreturn]] void stop(std::string reason);

    Broker& standby_;
    const std::vector<Repository>& sources_;
    LocalCopy& copy_;
    std::chrono::milliseconds check_interval_;
    StandbyState state_;
    BackupFeed feed_;
    Replica replica_;
    std::optional<std::chrono::steady_clock::time_point> last_round_;
};

// Error usage: the broker is not a standby.
StandbyState state_of_standby(Broker& standby);

// Error usage: the broker is not a standby, or was promoted.
StandbyState state_of_unpromoted(Broker& standby);

// Why the standby cannot follow now: a stop, a follower error, an alarm, or a node that is down.
std::optional<Error> find_standby_fault(Broker& standby, const StandbyView& view);

// Takes the lock from a follower, after a grace period to finish its round. Error usage: the broker
// is not a standby, or was promoted.
StandbyState take_over_standby(Broker& standby);

// Resumes following, which discards the changes of clients. Call take_over_standby() first.
// `source`, if set, is the source to follow.
void resume_standby(Broker& standby, StandbyState& state,
                    const std::optional<BackupOrigin>& source);

}  // namespace hot_backup
