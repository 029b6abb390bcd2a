// Copier: copies backups to the destination, and applies retention there.
//
// No round waits for a request, so a hung network cannot stop the backups. One copy runs at a time.
// Requests that arrive meanwhile share the next run, which copies all that is missing.
//
// With a frequent schedule, a run only appends to the last copy, or else copies the newest backup.
// A backup that is unchanged on all members is not copied, and the copy then counts as current.
// Everything else is upkeep, which runs beside the appends every few minutes.
#pragma once

#include "sidecar/controller/notifier.hpp"

namespace hot_backup::controller {

// Only the schedule's own rounds delete.
enum class Retention { apply, skip };

class Copier {
public:
    // `instance` is unique to this controller's life.
    Copier(const Node& node, Notifier& notifier, std::string instance);

    void request(const std::string& backup, Retention retention);
    // Waits for the run that serves the latest request.
    Task<Outcome<>> result();
    // For a backup that has less than a scheduled one, and so does not make the copy current.
    Task<Outcome<>> copy_aside(std::string backup);
    // The copies are now made by a member that shares this node's repository.
    Task<> leave_to(std::string member);
    // The next run includes verification and retention, whatever the schedule.
    void demand_upkeep() { is_upkeep_demanded_ = true; }

    // For the other members: the copied backup that this one equals here. Empty: it has changed.
    Task<std::string> unchanged_since(std::string backup);
    const std::string& instance() const { return instance_; }
    bool is_busy() const { return served_ < requested_ || is_job_running_; }

private:
    struct Vote {
        std::string backup;
        std::string unchanged_since = {};
    };

    // Of all requests that have waited together.
    struct Request {
        std::string backup;  // the newest
        bool prunes = false;

        void add(const Request& other);
    };

    Task<> serve_requests();
    Request take_request();
    Task<Outcome<>> copy(Request request);
    Task<bool> append(const std::string& backup, const Settings& settings);
    Task<> warn_of_slow_append(std::string destination, std::uint64_t number);
    Task<bool> may_skip(const std::string& backup, const CopyChain& chain,
                        const Comparison& comparison);
    Task<std::string> lease_group(const Comparison& comparison, const Settings& settings);
    Task<Outcome<>> copy_in_full(const Request& request, const Settings& settings);
    Task<Outcome<bool>> run_job(const CopyOrder& order, const Settings& settings);
    void start_upkeep_if_due(const Settings& settings);
    Task<> run_upkeep(CopyOrder order, Settings settings);
    Task<> await_gap_between_appends();
    void plan_upkeep(const Outcome<>& result, const Settings& settings);

    const Node& node_;
    Notifier& notifier_;
    const std::string instance_;

    Request waiting_;
    // Requests are numbered.
    std::uint64_t requested_ = 0;
    std::uint64_t taken_ = 0;
    std::uint64_t served_ = 0;
    Outcome<> last_result_;

    std::optional<CopyChain> chain_;
    Vote vote_;
    bool is_job_running_ = false;
    std::uint64_t ended_appends_ = 0;

    Instant gap_began_;  // the last time from which no append was to be expected for a whole round
    Instant upkeep_at_;
    int copies_until_upkeep_ = 0;
    bool is_upkeep_demanded_ = false;
    Outcome<> upkeep_result_;
    TaskGroup tasks_;
};

}  // namespace hot_backup::controller
