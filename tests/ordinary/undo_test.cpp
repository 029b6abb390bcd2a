// Seeded purges and deletions on the ordinary broker. Each undo must exit with status 0 and leave
// the ledger exact: an honest status 1 is a failure here.
//
// The accidents of a round hit different queues, so that they share its backups and restarts.
#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/soak.hpp"
#include "tests/ordinary/site.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <iostream>
#include <set>

namespace undo_cases {
namespace {

using namespace ordinary;
using Steps = std::vector<Routine>;

enum class Accident { purge, deletion, redeclaration };

// Thirteen cover the two new queues, the migrated one, and each of the site's profiles.
std::size_t accidents_per_round() {
    return harness::is_soak() ? 20 : 13;
}

std::size_t accidents_per_case() {
    if (const auto given = hot_backup::environment_value("HOT_BACKUP_TEST_ACCIDENTS")) {
        return std::stoul(*given);
    }
    return harness::is_soak() ? 100 : accidents_per_round();
}

struct Damage {
    Accident kind = Accident::purge;
    std::size_t processed_too_late = 0;  // prefetched messages, after a deletion
};

struct Plan {
    Steps before_accidents;
    Steps before_undo;
};

Steps random_steps(Dice& dice) {
    using enum Routine;
    auto steps =
        dice.shuffled(Steps{backup, backup, surge, rollover, rollover, leader_change, restart});
    steps.resize(dice.below(steps.size()));
    return steps;
}

// The first two rounds are the short form: each step occurs on both sides of an accident.
Plan plan_of(std::size_t round, Dice& dice) {
    using enum Routine;
    if (round == 0) {
        return {{backup, restart, surge, leader_change, rollover}, {}};
    }
    if (round == 1) {
        return {{backup, rollover}, {rollover, leader_change, restart, backup}};
    }
    return {random_steps(dice), random_steps(dice)};
}

// A classic and a quorum queue that no backup has. Their bindings would be unknown, too, so they
// use the default exchange.
std::vector<Application*> deploy_new_queues(Site& site, std::size_t round) {
    std::vector<Application*> deployed;
    for (const std::string type : {"classic", "quorum"}) {
        auto& application = site.deploy({.vhost = site.dice().one_in(2) ? "/" : "shop",
                                         .queue = "new." + type + '.' + std::to_string(round),
                                         .exchange = "",
                                         .is_quorum = type == "quorum",
                                         .transient_every = 3,
                                         .has_priorities = site.dice().one_in(2)});
        site.vary(application);
        deployed.push_back(&application);
    }
    return deployed;
}

// Both vhosts have the same profiles. Moves one application of each profile to the front.
std::vector<Application*> distinct_profiles_first(const std::vector<Application*>& applications) {
    std::set<std::string> seen;
    std::vector<Application*> ordered;
    for (auto* application : applications) {
        const bool is_first = seen.insert(application->profile().queue).second;
        ordered.insert(is_first ? ordered.begin() : ordered.end(), application);
    }
    return ordered;
}

// The short form takes the kinds in turn, because so few random ones could miss a kind.
Accident choose_accident(std::size_t turn, Dice& dice) {
    constexpr std::array cycle{Accident::purge, Accident::deletion, Accident::purge,
                               Accident::redeclaration};
    return cycle.at(harness::is_soak() ? dice.below(cycle.size()) : turn % cycle.size());
}

std::string describe(Accident accident) {
    return std::array{"purge", "deletion", "deletion and redeclaration"}.at(
        static_cast<std::size_t>(accident));
}

Damage cause_accident(Site& site, Application& victim, Accident accident) {
    const auto& node = site.any_node();
    const auto& profile = victim.profile();
    if (accident == Accident::purge) {
        // What `rabbitmqctl purge_queue` calls.
        const auto purge = harness::lookup_queue(profile.vhost, profile.queue) +
                           "{ok, Count} = rabbit_amqqueue:purge(Q), Count.";
        victim.lose_messages([&] { return node.eval(purge).as_unsigned().value(); });
        return {accident};
    }
    const auto processed = victim.lose_queue([&] {
        harness::AmqpClient(node.amqp_port(), profile.vhost).delete_queue(profile.queue);
        harness::await_metadata_replication(node);
    });
    if (accident == Accident::redeclaration) {
        victim.declare(site.any_node());
        victim.connect(site.any_node());
    }
    return {accident, processed};
}

// Returns the report of a failure, or an empty text.
std::string undo_and_audit(Site& site, Application& victim, const Damage& damage,
                           bool creates_backup) {
    const auto& node = site.any_node();
    const auto command = "undo " + victim.address() + (creates_backup ? "" : " --no-backup");
    site.history().add(command + " on " + node.node(), victim.address());
    const auto result = type_command(node, command);

    std::string problems;
    if (result.exit_code != 0) {
        problems += "exit status " + std::to_string(result.exit_code) + '\n';
    }
    const auto held = "Consumers held " + std::to_string(damage.processed_too_late) + " messages";
    if (damage.processed_too_late > 0 && result.output.find(held) == std::string::npos) {
        problems += "it does not say: " + held + '\n';
    }
    if (damage.kind == Accident::deletion && !victim.profile().is_quorum) {
        victim.expect_redeliveries();
    }
    harness::await_metadata_replication(node);
    if (!victim.queue_exists(node)) {
        problems += "the queue does not exist\n";
        victim.declare(node);
    }
    victim.connect(site.any_node());
    problems += victim.audit();
    // This throws if the broker refuses any of it.
    victim.declare(node);
    if (problems.empty()) {
        return {};
    }
    return problems + "history:\n" + site.history().of(victim.address()) + "output of undo:\n" +
           result.output + result.error_output;
}

// The backups then have its bindings, but not its new type and arguments. If the continuous
// schedule may have seen the queue before it was bound again, another backup has to show the
// binding.
void migrate_between_backups(Site& site, Application& application) {
    const auto& node = site.any_node();
    const auto newest = [&] {
        return lines_of_command(node, "list", "summary").back().at("backup");
    };
    const auto before = newest();
    application.migrate(node);
    const bool is_backing_up = !node.eval("rabbit_hot_backup_jobs:current().").is_atom("none");
    if (is_backing_up || newest() != before) {
        site.perform(Routine::backup);
    }
}

// Returns the number of accidents that were undone exactly.
std::size_t play_round(Site& site, std::size_t round, std::size_t accidents) {
    auto& dice = site.dice();
    const auto plan = plan_of(round, dice);
    auto victims = distinct_profiles_first(dice.shuffled(site.applications()));
    for (auto* application : victims) {
        site.vary(*application);
    }
    auto& migrated = site.deploy({.queue = "migrated." + std::to_string(round),
                                  .is_quorum = dice.one_in(2),
                                  .has_priorities = true});
    site.perform(Routine::backup);
    site.live_through(plan.before_accidents);
    migrate_between_backups(site, migrated);
    auto new_queues = deploy_new_queues(site, round);
    new_queues.push_back(&migrated);
    victims.insert(victims.begin(), new_queues.begin(), new_queues.end());
    victims.resize(accidents);

    std::map<const Application*, Damage> damages;
    std::size_t classic_turn = round;
    std::size_t quorum_turn = round;
    for (auto* victim : victims) {
        auto& turn = victim->profile().is_quorum ? quorum_turn : classic_turn;
        const auto accident =
            victim == &migrated ? Accident::deletion : choose_accident(turn++, dice);
        damages[victim] = cause_accident(site, *victim, accident);
    }
    site.live_through(plan.before_undo);

    std::size_t exact = 0;
    victims = dice.shuffled(victims);
    for (auto* victim : victims) {
        // The first undo's backup has all accidents of the round, so most others save the time.
        const bool creates_backup = victim == victims.front() || dice.one_in(4);
        const auto failure = undo_and_audit(site, *victim, damages.at(victim), creates_backup);
        if (failure.empty()) {
            ++exact;
        } else {
            std::cout << "\nNOT EXACT: HOT_BACKUP_SEED=" << harness::seed() << ", round " << round
                      << ": " << describe(damages.at(victim).kind) << " of the "
                      << (victim->profile().is_quorum ? "quorum" : "classic") << " queue "
                      << victim->address() << '\n'
                      << failure << std::flush;
        }
    }
    // No undo may have touched another queue, or revived one that had ended by itself.
    CHECK(site.audit() == "");
    for (const auto* application : new_queues) {
        site.retire(*application);
    }
    return exact;
}

// One case plays the even rounds, and the other the odd ones.
void play_rounds_from(std::size_t first_round) {
    auto& site = shared_site();
    const auto wanted = accidents_per_case();
    REQUIRE(wanted > 0);
    CAPTURE(harness::seed());
    std::size_t exact = 0;
    for (std::size_t round = first_round, played = 0; played < wanted; round += 2) {
        CAPTURE(round);
        site.history().clear();
        const auto accidents = std::min(accidents_per_round(), wanted - played);
        exact += play_round(site, round, accidents);
        played += accidents;
        std::cout << exact << " of " << played << " accidents were undone exactly\n" << std::flush;
    }
    CHECK(exact == wanted);
}

}  // namespace

TEST_CASE("each purge and deletion after a restart is undone exactly", in_turn(0, 2)) {
    play_rounds_from(0);
}

TEST_CASE("each purge and deletion before a restart is undone exactly", in_turn(1, 2)) {
    play_rounds_from(1);
}

}  // namespace undo_cases
