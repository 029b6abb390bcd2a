// Model-based test of the repository, in memory. HOT_BACKUP_SOAK=1 plays many more seeds;
// HOT_BACKUP_SEED=N plays only that one.
#include "tests/safety/model.hpp"
#include "tests/harness/soak.hpp"
#include "tests/repository/sampling.hpp"
#include "tests/safety/recovery_model.hpp"
#include "tests/safety/sharing_model.hpp"

#include <algorithm>

namespace model_cases {

using namespace safety_test;

// Plays each seed, then requires that all of the situations came about. A sample is too small for
// that, but its stride alternates both the storage and the encryption.
template <class Play>
void play_seeds(unsigned usual_count, std::initializer_list<const char*> situations, Play play) {
    const char* only = std::getenv("HOT_BACKUP_SEED");
    const unsigned first = only != nullptr ? static_cast<unsigned>(std::stoul(only)) : 0;
    // With sanitizers, a hundred times the seeds would take half a day.
    const bool plays_more = harness::is_soak() && !sampling::is_sanitized;
    const unsigned seeds = only != nullptr ? 1 : usual_count * (plays_more ? 100 : 1);
    Situations coverage;
    const unsigned period = std::min(seeds, 5U);  // every sample has a seed
    for (unsigned seed = first + sampling::offset(period); seed < first + seeds;
         seed += sampling::stride(period)) {
        const auto storage = std::array{Storage::disk, Storage::object_storage,
                                        Storage::disk_without_holes, Storage::cached_objects}
                                 .at(seed % 4);
        const bool encrypted = seed / 4 % 2 == 1;
        CAPTURE(seed, seed % 4, encrypted);
        play(seed, storage, encrypted, coverage);
    }
    for (const char* situation : situations) {
        CAPTURE(situation);
        CHECK((only != nullptr || sampling::is_enabled() || coverage[situation] > 0));
    }
}

auto recoveries(const std::set<Recovery>& kinds) {
    return [kinds](unsigned seed, Storage storage, bool encrypted, Situations& coverage) {
        RecoveryModel(seed, storage, encrypted, coverage).play(kinds, 60);
    };
}

TEST_CASE("no sequence of commands and faults destroys a backup or publishes one on known damage") {
    play_seeds(16,
               {"copied", "not copied", "pruned", "repaired", "created beside damage",
                "empty successor", "killed", "failed on a lie"},
               [](unsigned seed, Storage storage, bool encrypted, Situations& coverage) {
                   Model(seed, storage, encrypted, coverage).play(50);
               });
}

TEST_CASE("no sequence of commands and faults breaks a part that shares replicas") {
    play_seeds(16,
               {"claimed by another", "from an earlier backup", "relocated", "member failed",
                "killed", "repaired", "trusted"},
               [](unsigned seed, Storage storage, bool encrypted, Situations& coverage) {
                   SharingModel(seed, storage, encrypted, coverage).play(30);
               });
}

TEST_CASE("damage in a common copy is repaired, whichever member meets it") {
    play_seeds(8, {}, [](unsigned seed, Storage storage, bool encrypted, Situations& coverage) {
        // These seeds give each member its own repository.
        SharingModel(16 * seed + 8, storage, encrypted, coverage).play_unnoticed_damage();
    });
}

TEST_CASE("a pack that is corrupt in both repositories neither stops nor corrupts a copy") {
    Situations coverage;
    Model(36, Storage::disk, true, coverage).play(50);
}

TEST_CASE("a corrupt backup's claim to a pack does not let a copy overwrite it") {
    Situations coverage;
    Model(642, Storage::disk_without_holes, false, coverage).play(50);
}

TEST_CASE("a copy does not rewrite a pack on the evidence of one listing") {
    Situations coverage;
    for (const unsigned seed : {39U, 199U, 1447U}) {
        CAPTURE(seed);
        Model(seed, Storage::cached_objects, true, coverage).play(50);
    }
}

TEST_CASE("rollbacks, clones and renames cost no backup") {
    play_seeds(4, {"fork", "renamed", "pruned after a succession", "ambiguous"},
               recoveries({Recovery::timelines}));
}

TEST_CASE("wrong clocks and old snapshots cost no backup") {
    play_seeds(2, {"lower ID", "old snapshot"}, recoveries({Recovery::order}));
}

TEST_CASE("retention spares what is being read") {
    play_seeds(2, {"pinned"}, recoveries({Recovery::readers}));
}

TEST_CASE("retention spares the last backup of a departed node, for a time") {
    play_seeds(2, {"departed_node", "departure expired"}, recoveries({Recovery::membership}));
}

TEST_CASE("no combination of recoveries costs a backup") {
    play_seeds(8, {"fork", "lower ID", "pinned", "departed_node"},
               recoveries({Recovery::timelines, Recovery::order, Recovery::readers,
                           Recovery::membership}));
}

TEST_CASE("a reverted member does not take its later replacement for a predecessor") {
    Site site(Storage::disk, false);
    auto time = repository_test::sample_time();
    SimulatedBroker cluster("data", {"rabbit@a", "rabbit@b", "rabbit@c"});
    const auto back_up = [&] {
        return cluster.back_up(site.open(), time += std::chrono::hours(1));
    };
    back_up();
    cluster.join("rabbit@d");
    if (GENERATE(false, true)) {
        back_up();
    }
    const NodeState reverted = cluster.members().back();
    cluster.leave(3);
    if (GENERATE(false, true)) {
        cluster.join("rabbit@d");
    }
    const std::set later{back_up(), back_up(), back_up()};
    for (const auto& decision :
         plan_prune(site.open(), {.rules = {.last = 1}, .time = time, .node = reverted})) {
        CHECK((decision.kept() || !later.contains(decision.backup.id)));
    }
}

}  // namespace model_cases
