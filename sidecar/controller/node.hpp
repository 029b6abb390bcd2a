// Node: everything that the controller depends on. port/ implements it with requests to the plugin,
// and the tests with a simulation. The controller itself touches no storage, which may hang.
#pragma once

#include "sidecar/controller/event_loop.hpp"
#include "sidecar/controller/round_result.hpp"

#include <optional>

namespace hot_backup::controller {

using WallTime = std::chrono::sys_time<Duration>;
using std::chrono::sys_seconds;

// What has a schedule.
enum class Activity { backup, drill };

struct Schedule {
    std::string text;  // empty: there is none, or the node is a standby
    std::string time_zone = {};
    bool is_interval = false;

    bool operator==(const Schedule&) const = default;
};

// The node's settings and state at one moment.
struct Settings {
    std::string node;
    Instant read_at = {};
    WallTime time = {};          // by the node's clock
    Duration clock_offset = {};  // it changes when that clock is set
    bool is_booted = false;
    Schedule backups = {};
    Schedule drills = {};
    bool is_frequent = false;  // backups are scheduled more often than once a minute
    bool is_paused = false;    // the schedule was turned off at run time
    bool verifies = true;
    bool is_drilling = false;
    bool has_retention = false;
    std::string repository = {};
    std::string destination = {};  // empty: no copies are made
    Duration copy_upkeep_interval = {};
    std::string before_hook = {};
    std::string after_hook = {};
    Duration hook_timeout = {};
    bool notifies = false;

    WallTime time_at(Instant instant) const { return time + (instant - read_at); }
};

// Of the message log and the undo log.
struct SpoolState {
    bool is_half_full = false;
    bool has_gap = false;
    bool is_backing_up = false;
    int earlier_nodes = 0;  // the connected members whose names sort before this node's
};

struct NewBackup {
    std::string id;
    bool is_of_cluster = false;
    std::vector<std::string> other_members = {};
};

// The user whose job it is. Without a name, it is the schedule's.
struct Actor {
    std::string user;
    std::string address = {};
};

enum class LogLevel { debug, info, warning };

struct Notification {
    Step kind = Step::backup;  // or `drill` or `copy`
    std::string backup = {};
    std::string error = {};  // empty: it has succeeded
    WallTime time = {};
};

// Jobs, facts and reports: what needs the VM.
class Plugin {
public:
    virtual ~Plugin() = default;

    virtual Task<Settings> settings() = 0;
    virtual Task<SpoolState> spools() = 0;
    virtual Task<sys_seconds> next_due(Activity activity, sys_seconds after) = 0;

    // Each job waits until no other is in its way. A backup that is refused, because another
    // member has begun one, is requested again after `retry`.
    virtual Task<Outcome<NewBackup>> back_up(Duration retry) = 0;
    // False if it could not begin within `patience`.
    virtual Task<Outcome<bool>> verify(std::string backup, Duration patience, Actor actor) = 0;
    virtual Task<Outcome<>> drill(std::string backup) = 0;
    // `variables` are NAME=value.
    virtual Task<Outcome<>> run_hook(std::string path, std::vector<std::string> variables,
                                     Duration timeout) = 0;
    // Returns the state that it has reported, or an empty one if the settings ask for none.
    virtual Task<Outcome<std::string>> notify(Notification notification, std::string previous) = 0;

    virtual void log(LogLevel level, const std::string& text) = 0;
    // At the first time, and then once an hour.
    virtual void log_repeated(const std::string& topic, const std::string& text) = 0;
    virtual void report_failure(Step step, const StepError& error) = 0;
    virtual void report_skipped(Activity activity, const StepError& error) = 0;
    virtual void report_success(Step step) = 0;
    virtual void report_plan(std::optional<sys_seconds> backup,
                             std::optional<sys_seconds> drill) = 0;
    // Returns when the verdict reflects all reports.
    virtual Task<> conclude_round(bool steps_have_passed) = 0;
};

struct ListSummary {
    std::optional<sys_seconds> newest_start;  // of this node's backups
    std::string last_verified = {};
    std::string to_drill = {};
};

struct UnverifiedPart {
    enum class Reason { later, corrupt, stopped };
    std::string node;
    Reason reason = Reason::later;
};

// The node's repository.
class BackupStorage {
public:
    virtual ~BackupStorage() = default;

    virtual Task<Outcome<>> check_space() = 0;
    // As it is now.
    virtual Task<Outcome<ListSummary>> list() = 0;
    virtual Task<bool> has_part(std::string backup, std::string node) = 0;
    // Empty if the backup is not listed.
    virtual Task<std::string> manifest_path(std::string backup) = 0;
    // Among the parts in other repositories, which their nodes verify.
    virtual Task<std::optional<UnverifiedPart>> unverified_part(std::string backup) = 0;
    virtual Task<> note(std::string backup, std::string text, WallTime time) = 0;
    // Returns the number of deleted backups.
    virtual Task<Outcome<std::size_t>> prune() = 0;

    virtual void invalidate_list() = 0;
    // Reads the list again, for the metrics and the verdict.
    virtual Task<> review_list() = 0;
};

// Each backup from `since` to `covered` was copied, or is among the `unchanged` ones. `parent` is
// the last one that was copied.
struct CopyChain {
    std::string destination;
    std::string since;
    std::string parent;
    std::string covered;
    std::vector<std::string> unchanged = {};
};

struct Comparison {
    std::vector<std::string> pending;             // the backups after `covered`
    bool is_unchanged = false;                    // there is one, and it equals `parent`
    std::vector<std::string> other_members = {};  // that copy their own parts
};

struct CopyOrder {
    enum class Scope {
        all,     // every backup that was not copied yet, except the `unchanged` ones
        one,     // only `backup`, without verification and retention
        upkeep,  // as `all`, beside appends. Recent routine backups wait for a later run
    };
    std::string destination;
    std::string backup;  // the newest
    Scope scope = Scope::all;
    bool prunes = true;
    std::vector<std::string> unchanged = {};
};

// A job that has failed may still have copied some backups.
struct CopyReport {
    std::optional<StepError> error;
    std::vector<std::string> copied = {};
    std::vector<std::string> taken_ids = {};  // by another broker's backups
    std::int64_t job = 0;
};

// The destination of the off-site copies, and the node's record of them.
class CopyStorage {
public:
    virtual ~CopyStorage() = default;

    // False if it is a directory that does not respond. Object storage has its own timeouts.
    virtual Task<bool> probe(std::string destination) = 0;
    virtual Task<CopyReport> copy(CopyOrder order) = 0;
    virtual Task<Outcome<>> verify(std::string destination, std::string backup) = 0;
    // Returns the number of deleted backups.
    virtual Task<Outcome<std::size_t>> prune(std::string destination) = 0;
    virtual Task<Outcome<Comparison>> compare(std::string parent, std::string covered,
                                              std::string backup) = 0;
    // False if the backups need a run of `copy`, which also reports any error. It may keep a lease
    // on the destination, together with the members that name the same `group`.
    virtual Task<bool> append(std::string destination, std::string parent,
                              std::vector<std::string> backups, std::string group) = 0;
    // Otherwise the next writer has to ask for it, and waits until the next append.
    virtual Task<> release_lease() = 0;

    // The stated loss is derived from these records.
    virtual Task<> record_listing(std::string destination) = 0;
    virtual Task<> record_copy(std::string destination, std::string backup) = 0;
    virtual Task<> record_appends(CopyChain chain) = 0;
    virtual Task<> record_failure() = 0;
    // Who makes the copies: this node, or a member that shares its repository.
    virtual Task<> record_copier(std::string destination, std::string node) = 0;
};

// The other members, and their controllers.
class Members {
public:
    virtual ~Members() = default;

    // The node that runs the activity for the cluster. It may be this one.
    virtual Task<std::string> elect(Activity activity) = 0;
    virtual Task<bool> are_all_running() = 0;
    // Those that take part in this node's scheduled backups.
    virtual Task<std::vector<std::string>> running() = 0;
    virtual Task<bool> makes_copies(std::string node) = 0;

    // These call the functions of Controller with the same names.
    virtual Task<Failures> await_part(std::string node, std::string backup) = 0;
    virtual Task<Failures> copy_again(std::string node, std::string backup) = 0;
    virtual Task<bool> make_room(std::string node) = 0;
    virtual Task<std::string> unchanged_since(std::string node, std::string backup) = 0;
    virtual Task<std::string> instance(std::string node) = 0;  // empty: no answer
    // These are sent to all members, and have no answer.
    virtual void demand_upkeep() = 0;
    virtual void announce_stop() = 0;
};

struct Node {
    EventLoop& loop;
    Plugin& plugin;
    BackupStorage& backups;
    CopyStorage& copies;
    Members& members;
};

}  // namespace hot_backup::controller
