// Coordinator: runs the rounds that this node starts, waits for their copies on all members,
// notifies their results, and retries those that have failed.
#pragma once

#include "sidecar/controller/round.hpp"
#include "sidecar/controller/round_log.hpp"

namespace hot_backup::controller {

enum class Occasion {
    due,        // by the schedule, if this node is elected
    missed,     // it was due while the node was down
    requested,  // by a user, a spool or a retry
    last,       // before the plugin stops
};

// The last run of an activity since the controller has started.
struct LastRun {
    WallTime finished;
    bool has_failed = false;
};

class Coordinator {
public:
    // Round IDs begin with `instance`, so that one from before a restart is never taken for a later
    // one. `next_backup` says when the schedule is due.
    Coordinator(const Node& node, Copier& copier, Notifier& notifier, RoundMemory& memory,
                std::string instance, std::function<std::optional<sys_seconds>()> next_backup);

    // Returns the round's ID. No round may be running.
    std::string start(Occasion occasion);
    // Another member has made a scheduled backup, or the plugin stops.
    void cancel_retry() { retries_.reset(); }
    // Repeats this node's copy of a round.
    Task<Failures> copy_again(std::string backup);

    // Whether a round is at its steps.
    bool is_running() const { return is_running_; }
    bool has_started_any() const { return latest_ > 0; }
    // A frequent schedule waits until then, unless the copies of the last round end earlier.
    Instant copies_awaited_until() const { return awaited_until_; }
    const std::optional<LastRun>& last_run() const { return last_run_; }
    RoundLog& rounds() { return rounds_; }

private:
    Task<> run(std::uint64_t number, Occasion occasion);
    Task<bool> is_elected(const Settings& settings);
    Task<> await_copies(const Round& round, const Settings& settings, RoundResult& result);
    Task<> retry_if_failed(std::uint64_t number, RoundResult result, const Settings& settings);
    std::string id_of(std::uint64_t number) const;

    const Node& node_;
    Copier& copier_;
    Notifier& notifier_;
    RoundMemory& memory_;
    const std::string instance_;
    const std::function<std::optional<sys_seconds>()> next_backup_;

    RoundLog rounds_;
    std::uint64_t latest_ = 0;  // rounds are numbered from 1
    bool is_running_ = false;
    std::uint64_t awaited_ = 0;
    Instant awaited_until_;
    std::optional<LastRun> last_run_;
    // So far. Nothing: the latest round was not due, nor has it taken the place of one that was.
    std::optional<std::size_t> retries_;
    TaskGroup tasks_;
};

}  // namespace hot_backup::controller
