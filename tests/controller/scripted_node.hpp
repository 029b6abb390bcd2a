// A node whose operations succeed at once, unless a test gives them an error or a delay. It records
// each one as a line of text, such as "verify new".
#pragma once

#include "sidecar/controller/controller.hpp"

#include <deque>
#include <map>

namespace controller_tests {

using namespace hot_backup::controller;
using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

// As a backup of that time has it.
std::string id_at(WallTime time);

// Runs the loop as a clock would.
void pass_time(EventLoop& loop, Duration time);

class ScriptedNode : public Plugin, public BackupStorage, public CopyStorage, public Members {
public:
    explicit ScriptedNode(EventLoop& given_loop);

    // Runs the task to its end.
    template <class Value>
    Value complete(Task<Value> task) {
        std::optional<Value> result;
        TaskGroup group(loop);
        group.spawn(store(std::move(task), result));
        for (auto next = loop.run(loop.now()); !result && next != Instant::max();) {
            next = loop.run(next);
        }
        return result.value();
    }
    void schedule(std::chrono::seconds interval);
    WallTime clock() const { return WallTime(loop.now().time_since_epoch() + clock_offset); }
    // The recorded operations that begin with this text.
    Lines lines_of(const std::string& start) const;

    Task<Settings> settings() override;
    Task<SpoolState> spools() override { co_return spool_state; }
    // Intervals count from 1970. The calendar's schedule is daily, at 02:30.
    Task<sys_seconds> next_due(Activity activity, sys_seconds after) override;
    Task<Outcome<NewBackup>> back_up(Duration retry) override;
    // The error code "later" stands for a check that is in the way.
    Task<Outcome<bool>> verify(std::string backup, Duration patience, Actor actor) override;
    Task<Outcome<>> drill(std::string backup) override { return perform("drill " + backup); }
    Task<Outcome<>> run_hook(std::string path, Lines variables, Duration timeout) override;
    Task<Outcome<std::string>> notify(Notification notification, std::string previous) override;
    void log(LogLevel, const std::string& text) override { logged.push_back(text); }
    void log_repeated(const std::string&, const std::string& text) override {
        logged.push_back(text);
    }
    void report_failure(Step step, const StepError& error) override {
        reported.push_back({"", step, error});
    }
    void report_skipped(Activity, const StepError& error) override {
        logged.push_back(error.message);
    }
    void report_success(Step) override {}
    void report_plan(std::optional<sys_seconds>, std::optional<sys_seconds>) override {}
    Task<> conclude_round(bool) override { co_return; }

    Task<Outcome<>> check_space() override;
    Task<Outcome<ListSummary>> list() override;
    Task<bool> has_part(std::string backup, std::string node) override;
    Task<std::string> manifest_path(std::string) override { co_return "path"; }
    Task<std::optional<UnverifiedPart>> unverified_part(std::string backup) override;
    Task<> note(std::string backup, std::string text, WallTime time) override;
    Task<Outcome<std::size_t>> prune() override;
    void invalidate_list() override {}
    Task<> review_list() override;

    Task<bool> probe(std::string destination) override;
    Task<CopyReport> copy(CopyOrder order) override;
    Task<Outcome<>> verify(std::string destination, std::string backup) override;
    Task<Outcome<std::size_t>> prune(std::string destination) override;
    Task<Outcome<Comparison>> compare(std::string parent, std::string covered,
                                      std::string backup) override;
    Task<bool> append(std::string destination, std::string parent, Lines backups,
                      std::string group) override;
    Task<> release_lease() override;
    Task<> record_listing(std::string) override { co_return; }
    Task<> record_copy(std::string destination, std::string backup) override;
    Task<> record_appends(CopyChain chain) override;
    Task<> record_failure() override { co_return; }
    Task<> record_copier(std::string destination, std::string node) override;

    Task<std::string> elect(Activity) override { co_return elected; }
    Task<bool> are_all_running() override { co_return are_members_up; }
    Task<Lines> running() override { co_return members; }
    Task<bool> makes_copies(std::string) override { co_return do_members_copy; }
    Task<Failures> await_part(std::string node, std::string backup) override;
    Task<Failures> copy_again(std::string node, std::string backup) override;
    Task<bool> make_room(std::string node) override;
    Task<std::string> unchanged_since(std::string node, std::string backup) override;
    Task<std::string> instance(std::string node) override { co_return "instance of " + node; }
    void demand_upkeep() override {}
    void announce_stop() override { steps.emplace_back("announce stop"); }

    EventLoop& loop;
    const Node parts;

    Settings configured;
    Duration clock_offset = std::chrono::days(20'000);
    SpoolState spool_state;
    ListSummary listed;
    std::string elected = "a";
    Lines members;
    bool are_members_up = true;
    bool do_members_copy = true;
    bool shares_repository = false;
    bool is_unchanged = false;
    std::string vote_of_members;
    std::optional<UnverifiedPart> unverified;
    std::size_t prunable = 2;
    std::string fixed_id;  // empty: backups are named by their time
    // By the beginning of the operation's line. An error is used once.
    std::map<std::string, std::deque<StepError>> errors;
    std::map<std::string, Duration> delays;

    std::string lease_group;  // empty: the lease is released
    Lines steps;
    Lines logged;
    Lines hook_variables;
    Failures reported;
    std::vector<Notification> notifications;

private:
    template <class Value>
    static Task<> store(Task<Value> task, std::optional<Value>& result) {
        result = co_await task;
    }
    Task<Outcome<>> perform(std::string line);
    Task<Failures> ask_member(std::string line, std::string node);

    std::chrono::seconds interval_{0};
};

// A controller on a scripted node.
struct ControlledNode {
    void start() {
        controller.emplace(node.parts, "test");
        pass(0s);
    }
    void pass(Duration time) { pass_time(loop, time); }
    void run_now() {
        controller->start_round().value();
        pass(1s);
    }

    EventLoop loop;
    ScriptedNode node{loop};
    std::optional<Controller> controller;
};

}  // namespace controller_tests
