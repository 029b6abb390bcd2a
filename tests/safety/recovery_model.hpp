// The recovery model: brokers share a repository while their schedules run and operators restore,
// clone and repair them. The model knows who really made each backup, and when.
#pragma once

#include "sidecar/repository/maintenance/assessment.hpp"
#include "sidecar/repository/pins.hpp"
#include "tests/safety/model.hpp"
#include "tests/safety/simulated_broker.hpp"

namespace safety_test {

enum class Recovery { timelines, order, readers, membership };

class RecoveryModel {
public:
    RecoveryModel(unsigned seed, Storage storage, bool encrypted, Situations& coverage)
        : random_(seed), site_(storage, encrypted), coverage_(coverage) {}

    void play(const std::set<Recovery>& kinds, int steps) {
        using Action = void (RecoveryModel::*)(Machine&);
        const std::multimap<Recovery, Action> recoveries{
            {Recovery::timelines, &RecoveryModel::restore},
            {Recovery::timelines, &RecoveryModel::clone},
            {Recovery::timelines, &RecoveryModel::revert},
            {Recovery::timelines, &RecoveryModel::confirm},
            {Recovery::order, &RecoveryModel::set_clock},
            {Recovery::order, &RecoveryModel::back_up_snapshot},
            {Recovery::readers, &RecoveryModel::read},
            {Recovery::membership, &RecoveryModel::change_members}};
        std::vector<Action> actions;
        for (const auto& [kind, action] : recoveries) {
            actions.insert(actions.end(), kinds.count(kind), action);
        }
        for (; steps > 0; --steps) {
            const auto passed = std::chrono::minutes(1 + pick(pick(6) == 0 ? 30'000 : 300)) +
                                std::chrono::seconds(1);
            time_ += passed;
            site_.pass(passed);
            const auto index = pick(machines_.size());
            history_ += "\nmachine " + std::to_string(index) + " on " +
                        machines_[index].broker.data().timeline + ": ";
            try {
                (this->*(pick(5) < 2 ? actions[pick(actions.size())]
                                     : &RecoveryModel::run_schedule))(machines_[index]);
            } catch (const Error& error) {
                FAIL(history_ << error.what());
            }
        }
    }

private:
    struct Machine {
        SimulatedBroker broker;
        std::chrono::hours skew{0};
        std::vector<std::string> made = {};  // since its last restore or fork, oldest first
        std::set<std::string> adopted = {};  // by a confirmed succession
        std::map<std::string, Timestamp> departures = {};  // by the departed node's last backup
        std::set<std::string> backed_up = {};              // the members in its last backup
        std::shared_ptr<const Machine> snapshot = {};
        Timestamp last_backup = {};

        void forget_history() { *this = {broker, skew, {}, {}, {}, {}, snapshot}; }
    };

    std::size_t pick(std::size_t count) { return random_() % count; }
    NodeState any_member(const Machine& machine) {
        return machine.broker.members()[pick(machine.broker.members().size())];
    }
    Assessment assessment_for(const NodeState& node) {
        const Repository& repository = site_.open();
        return assess(repository, read_origins(repository, few_samples, node), node,
                      BackupJudge(repository));
    }

    void run_schedule(Machine& machine) {
        // The page and a full disk apply retention without a backup before it.
        if (pick(5) > 0) {
            back_up(machine);
        }
        if (pick(4) > 0) {
            apply_retention(machine);
        }
    }

    void back_up(Machine& machine) {
        const auto timeline = machine.broker.data().timeline;
        const auto id = machine.broker.back_up(site_.open(), time_ + machine.skew);
        history_ += "create " + id + ' ';
        if (machine.broker.data().timeline != timeline) {
            INFO(history_ << "it found a foreign backup, but was neither cloned nor reverted");
            REQUIRE(duplicated_.contains(timeline));
            ++coverage_["fork"];
            machine.forget_history();
        }
        coverage_["lower ID"] += !machine.made.empty() && id < machine.made.back() ? 1U : 0U;
        machine.made.push_back(id);
        machine.last_backup = time_ + machine.skew;
        for (const NodeState& member : machine.broker.members()) {
            machine.backed_up.insert(member.instance);
        }
        live_[id] = machine.broker.data();
        check_latest(machine);
        if (!machine.snapshot || pick(4) == 0) {
            machine.snapshot = std::make_shared<Machine>(machine);
        }
    }

    // The machine has made the newest backup of all.
    void check_latest(const Machine& machine) {
        INFO(history_ << "latest is not " << machine.made.back());
        const NodeState node = any_member(machine);
        const auto origins = read_origins(site_.open()).readable;
        const auto is_right = [&](const BackupChoice& choice) {
            return choice.chosen != nullptr && choice.chosen->id == machine.made.back();
        };
        REQUIRE(
            is_right(choose_for_restore(origins, {.destination = {node.node, true, node.data}})));
        REQUIRE(is_right(choose_to_change(origins, {}, node)));
        const auto for_directory = choose_for_restore(origins, {.source = node.data.id});
        REQUIRE((is_right(for_directory) || for_directory.candidates.size() > 1));
        coverage_["ambiguous"] += for_directory.chosen == nullptr ? 1U : 0U;
    }

    void apply_retention(const Machine& machine) {
        const unsigned count = 1 + static_cast<unsigned>(pick(2));
        const auto rules =
            pick(3) == 0 ? RetentionRules{.daily = count} : RetentionRules{.last = count};
        const NodeState node = any_member(machine);
        history_ += "prune on " + node.node + ", last " + std::to_string(rules.last) + ':';
        const Repository& repository = site_.open();
        auto own = machine.made;
        std::erase_if(own, [&](const std::string& id) { return !repository.has_backup(id); });
        const Lock lock(repository.file_system(), repository.directory(), "prune");
        const auto plan = plan_prune(
            repository, {.rules = rules, .utc = true, .time = time_ + machine.skew, .node = node});
        for (const PruneDecision& decision : plan) {
            for (const RetentionReason reason : decision.reasons) {
                ++coverage_[std::string(name_of(reason))];
            }
        }
        for (const std::string& id : prune(repository, lock, plan).removed) {
            history_ += ' ' + id;
            check_deletion(machine, id, !own.empty() && id == own.back());
        }
    }

    void check_deletion(const Machine& machine, const std::string& id, bool is_newest) {
        INFO(history_);
        const bool is_pinned = pins_.contains(id) && time_ < pins_.at(id);
        REQUIRE_FALSE(is_pinned);
        // A clone may have backed up a later snapshot of their common history.
        REQUIRE((!is_newest || snapshots_of_.contains(id)));
        const bool is_foreign = live_.contains(id) && std::ranges::count(machine.made, id) == 0 &&
                                !machine.adopted.contains(id);
        REQUIRE_FALSE(is_foreign);
        coverage_["pruned after a succession"] += machine.adopted.contains(id) ? 1U : 0U;
        if (const auto departure = machine.departures.find(id);
            departure != machine.departures.end()) {
            const bool has_departed_node =
                time_ < departure->second + std::chrono::days(30) - 2 * most_skew;
            REQUIRE_FALSE(has_departed_node);
            ++coverage_["departure expired"];
        }
    }

    // The original machines keep running.
    void add_machine(Machine machine) {
        if (machines_.size() < 4) {
            machines_.push_back(std::move(machine));
        } else {
            machines_[2 + pick(2)] = std::move(machine);
        }
    }

    void restore(Machine& machine) {
        const bool renames = machine.broker.members().size() == 1 && pick(3) == 0;
        const bool in_place = pick(2) == 0;
        history_ += std::string(in_place ? "rollback" : "staging restore") +
                    (renames ? " as another node" : "");
        coverage_["renamed"] += renames ? 1U : 0U;
        Machine restored = machine;
        restored.broker.restore(renames ? new_name() : "");
        restored.forget_history();
        if (in_place) {
            machine = std::move(restored);
        } else {
            add_machine(std::move(restored));
        }
    }

    void clone(Machine& machine) {
        history_ += "clone";
        duplicated_.insert(machine.broker.data().timeline);
        add_machine(machine);
    }

    void revert(Machine& machine) {
        if (const auto snapshot = machine.snapshot) {
            history_ += "revert to " + snapshot->made.back();
            machine = *snapshot;
            duplicated_.insert(machine.broker.data().timeline);
        }
    }

    // Sometimes by mistake, for a timeline that continues.
    void confirm(Machine& machine) {
        const bool all = pick(3) == 0;
        for (const OtherHistory& other : assessment_for(any_member(machine)).other_timelines) {
            const BackupOrigin& last = other.newest;
            if (all || !other.concurrent) {
                history_ += "succeed " + last.timeline + ' ';
                machine.broker.succeed({last.timeline, last.sequence, other.former_name});
                for (const auto& [id, data] : live_) {
                    if (data.id == last.identity && data.timeline == last.timeline) {
                        machine.adopted.insert(id);
                    }
                }
            }
        }
    }

    void set_clock(Machine& machine) {
        back_up(machine);
        time_ += std::chrono::seconds(1);
        machine.skew = most_skew * (static_cast<int>(pick(3)) - 1);
        history_ += "clock " + std::to_string(machine.skew.count()) + ' ';
        run_schedule(machine);
    }

    // The snapshot may have been copied without its modification times.
    void back_up_snapshot(Machine& machine) {
        const auto snapshot = machine.snapshot;
        if (!snapshot || machine.broker.members().size() > 1) {
            return;
        }
        back_up(machine);
        if (machine.broker.data().timeline == snapshot->broker.data().timeline) {
            history_ += "from-directory " +
                        snapshot->broker.back_up_offline(
                            site_.open(), time_,
                            pick(2) == 0 ? snapshot->last_backup : time_ + 2 * most_skew);
            snapshots_of_.insert(snapshot->made.begin(), snapshot->made.end());
            ++coverage_["old snapshot"];
            check_latest(machine);
        }
    }

    // A restore that is still running, or was interrupted.
    void read(Machine& machine) {
        if (!machine.made.empty()) {
            const std::string& id = machine.made.back();
            history_ += "read " + id;
            BackupPin(site_.open(), {id}, restore_pin_command).persist(to_text(time_));
            pins_[id] = time_ + std::chrono::days(6);
        }
    }

    // A member leaves, joins, or is replaced by an empty node under the same name.
    void change_members(Machine& machine) {
        const auto members = machine.broker.members();
        if (members.size() == 2 && pick(2) == 0) {
            history_ += "join";
            machine.broker.join(new_name());
        } else if (members.size() > 1) {
            const auto index = pick(members.size());
            history_ += "lose " + members[index].node;
            if (machine.backed_up.contains(members[index].instance)) {
                machine.departures[machine.made.back()] = time_;
            }
            machine.broker.leave(index);
            if (members.size() == 2 || pick(2) == 0) {
                machine.broker.join(members[index].node);
            }
        }
    }

    std::string new_name() { return "rabbit@n" + std::to_string(++names_); }

    static constexpr std::chrono::hours most_skew{30};

    std::mt19937 random_;
    Site site_;
    Situations& coverage_;
    std::vector<Machine> machines_{{{"single", {"rabbit@s"}}},
                                   {{"cluster", {"rabbit@a", "rabbit@b", "rabbit@c"}}}};
    std::map<std::string, DataIdentity> live_;  // all backups of running brokers
    std::map<std::string, Timestamp> pins_;     // until when
    std::set<std::string> duplicated_;          // timelines of cloned and reverted machines
    std::set<std::string> snapshots_of_;        // backups that precede an offline one
    unsigned names_ = 0;
    Timestamp time_ = repository_test::sample_time();
    std::string history_;
};

}  // namespace safety_test
