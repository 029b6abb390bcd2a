// Model-based test of the repository, in memory. HOT_BACKUP_SOAK=1 plays many more seeds;
// HOT_BACKUP_SEED=N plays only that one.
#include "tests/safety/model.hpp"

namespace model_cases {

using namespace safety_test;

TEST_CASE("no sequence of commands and faults destroys a backup or publishes one on known damage") {
    const char* only = std::getenv("HOT_BACKUP_SEED");
    const unsigned first = only != nullptr ? static_cast<unsigned>(std::stoul(only)) : 0;
    const unsigned seeds = only != nullptr                             ? 1
                           : std::getenv("HOT_BACKUP_SOAK") != nullptr ? 1600
                                                                       : 16;
    Situations coverage;
    for (unsigned seed = first; seed < first + seeds; ++seed) {
        const auto storage = std::array{Storage::disk, Storage::object_storage,
                                        Storage::disk_without_holes, Storage::cached_objects}
                                 .at(seed % 4);
        const bool encrypted = seed / 4 % 2 == 1;
        CAPTURE(seed, seed % 4, encrypted);
        Model(seed, storage, encrypted, coverage).play(50);
    }
    if (only == nullptr) {
        for (const char* situation :
             {"copied", "not copied", "pruned", "repaired", "created beside damage",
              "empty successor", "killed", "failed on a lie"}) {
            CAPTURE(situation);
            CHECK(coverage[situation] > 0);
        }
    }
}

}  // namespace model_cases
