// Simulated cluster: real controllers, on members whose clocks, disks and destination are models.
//
// The models' retention is naive: it keeps the newest backups, whatever their state. So only the
// controllers keep it from deleting the last good one. Each operation takes time, and the
// controller may be killed just before or after its effect.
#pragma once

#include "tests/controller/scripted_node.hpp"

#include <memory>
#include <random>

namespace controller_tests {

class SimulatedCluster;

struct SimulatedBackup {
    std::uint64_t content = 0;  // equal in backups that are unchanged
    Instant time;
    Lines nodes;
    bool is_manual = false;
};

struct SimulatedPart {
    bool is_corrupt = false;
    bool is_verified = false;
};

using SimulatedParts = std::map<std::string, SimulatedPart>;  // by backup

// What is wrong with a member at the moment.
struct Faults {
    bool is_down = false;
    bool is_slow = false;
    bool corrupts_backups = false;
    bool corrupts_copies = false;
    bool is_full = false;
    bool cannot_reach_destination = false;
    bool has_hung_mount = false;
};

class SimulatedMember final : public ScriptedNode {
public:
    SimulatedMember(SimulatedCluster& cluster, const std::string& name);

    // Replaces a controller that was killed or is missing, unless the member is down.
    void supervise();
    void stop_controller();

    Task<Outcome<NewBackup>> back_up(Duration retry) override;
    Task<Outcome<bool>> verify(std::string backup, Duration patience, Actor actor) override;
    Task<Outcome<std::string>> notify(Notification notification, std::string previous) override;
    void log(LogLevel, const std::string&) override {}
    void log_repeated(const std::string&, const std::string&) override {}
    void report_failure(Step, const StepError&) override {}
    void report_skipped(Activity, const StepError&) override {}

    Task<Outcome<>> check_space() override;
    Task<Outcome<ListSummary>> list() override;
    Task<bool> has_part(std::string, std::string) override { co_return false; }
    Task<std::optional<UnverifiedPart>> unverified_part(std::string backup) override;
    Task<Outcome<std::size_t>> prune() override;
    Task<> review_list() override { return work("list"); }

    Task<bool> probe(std::string destination) override;
    Task<CopyReport> copy(CopyOrder order) override;
    Task<Outcome<>> verify(std::string destination, std::string backup) override;
    Task<Outcome<std::size_t>> prune(std::string destination) override;
    Task<Outcome<Comparison>> compare(std::string parent, std::string covered,
                                      std::string backup) override;
    Task<bool> append(std::string destination, std::string parent, Lines backups,
                      std::string group) override;
    Task<> record_copy(std::string destination, std::string backup) override;
    Task<> record_appends(CopyChain chain) override;

    Task<std::string> elect(Activity activity) override;
    Task<bool> are_all_running() override;
    Task<Lines> running() override;
    Task<Failures> await_part(std::string node, std::string backup) override;
    Task<Failures> copy_again(std::string node, std::string backup) override;
    Task<bool> make_room(std::string node) override;
    Task<std::string> unchanged_since(std::string node, std::string backup) override;
    void demand_upkeep() override;
    void announce_stop() override {}

    Faults faults;
    SimulatedParts repository;
    SimulatedParts copies;  // this member's parts in the destination
    Instant stated_point;   // the record of the copies claims everything up to this time
    std::optional<Controller> controller;

private:
    // Takes some time, and may be the controller's end.
    Task<> work(const char* operation);
    Task<> record(std::string backup);
    // A request that runs in the other member's controller, and fails if that ends.
    template <class Value>
    Task<std::optional<Value>> ask(SimulatedMember& other, Task<Value> request);
    std::size_t delete_oldest(SimulatedParts& parts, const char* place);
    bool has_good_backup(const SimulatedParts& parts) const;

    SimulatedCluster& cluster_;
    bool is_killed_ = false;
    std::uint64_t life_ = 0;
    std::string last_copied_;
    std::optional<TaskGroup> served_;
};

class SimulatedCluster {
public:
    SimulatedCluster(std::size_t size, std::uint64_t seed);

    void pass(Duration time);
    bool by_chance(double probability) { return std::bernoulli_distribution(probability)(dice); }
    std::int64_t below(std::int64_t limit) {
        return std::uniform_int_distribution<std::int64_t>(0, limit - 1)(dice);
    }
    SimulatedMember& member(const std::string& name) {
        return *members.at(static_cast<std::size_t>(name.at(0) - 'a'));
    }
    // Of the members that are up.
    Outcome<NewBackup> create_backup(SimulatedMember& coordinator, bool is_manual);

    EventLoop loop;
    std::mt19937_64 dice;
    std::map<std::string, SimulatedBackup> backups;
    bool has_traffic = true;
    double kill_chance = 0;  // before and after each operation
    bool needs_supervision = true;

    Lines violations;
    std::map<std::string, int> kills;  // by operation
    std::map<std::string, int> events;
    std::string last_notified_error;
    std::vector<std::unique_ptr<SimulatedMember>> members;

private:
    std::uint64_t content_ = 0;
};

}  // namespace controller_tests
