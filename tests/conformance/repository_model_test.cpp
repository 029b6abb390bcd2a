// The repository's model on a real server. Four turns cover both kinds of storage, with and without
// encryption. HOT_BACKUP_SOAK=1 plays more seeds; HOT_BACKUP_SEED=N plays only that one.
#include "tests/conformance/backend.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/soak.hpp"
#include "tests/safety/sharing_model.hpp"

namespace repository_model_cases {

using namespace safety_test;

TEST_CASE("no sequence of commands and faults destroys a backup on the server") {
    auto& backend = conformance::Backend::under_test();
    const Server server = [&]() -> StoreOpener {
        return [&backend, prefix = backend.new_prefix()] { return backend.open(prefix); };
    };
    const char* only = std::getenv("HOT_BACKUP_SEED");
    const auto first =
        static_cast<unsigned>(only != nullptr ? std::stoul(only) : harness::turn() % 4);
    const unsigned seeds = only == nullptr && harness::is_soak() ? 12 : 1;
    Situations coverage;
    for (unsigned seed = first; seed < first + seeds; ++seed) {
        CAPTURE(seed);
        const auto storage = seed / 2 % 2 == 0 ? Storage::cached_objects : Storage::object_storage;
        Model(seed, storage, seed % 2 == 0, coverage, server).play(30);
        SharingModel(seed * 9, storage, seed % 2 == 0, coverage, server).play(8);
    }
    if (only == nullptr) {
        CHECK(coverage["copied"] > 0);
    }
}

}  // namespace repository_model_cases
