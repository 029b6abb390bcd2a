// Whatever a compaction leaves between messages, the recovery of every release finds each message
// in the restored file.
#include "sidecar/restore/message_store_repair.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/restore/message_store_double.hpp"

#include <catch2/catch.hpp>

namespace message_store_holes_cases {

using namespace hot_backup;
using namespace message_store_double;

namespace {

// Some lives of a file: messages come and go, and some compactions.
StoreFile lived(std::uint32_t seed, bool blank) {
    StoreFile file(seed);
    for (std::uint32_t round = 0; round < 1 + seed % 4; ++round) {
        for (int n = 0; n < 24; ++n) {
            file.write();
        }
        for (int n = 0; n < 18; ++n) {
            file.remove_any();
        }
        file.compact(blank, (seed + round) % 3 != 0);
    }
    for (std::uint32_t n = 0; n < seed % 5; ++n) {
        file.remove_any();
    }
    return file;
}

std::string restored(const std::string& content) {
    const harness::TempDir files;
    harness::write_file(files / "0.rdq", content);
    close_holes(files / "0.rdq");
    add_missing_zeros(files / "0.rdq");
    return harness::read_file(files / "0.rdq");
}

}  // namespace

TEST_CASE("every release finds every message behind the holes that 3.13.0 and later leave") {
    const bool blank = GENERATE(false, true);
    int lost_by_3_13_0 = 0;
    int lost_by_3_13_7 = 0;
    for (std::uint32_t seed = 0; seed < 200; ++seed) {
        INFO("seed " << seed << (blank ? ", zeros in holes" : ", rests in holes"));
        const StoreFile file = lived(seed, blank);
        const Messages all = file.referred();
        REQUIRE(all.size() == file.count());
        lost_by_3_13_0 += found_by_3_13_0(file.content(), all) != all;
        lost_by_3_13_7 += found_by_3_13_7(file.content(), all) != all;
        const std::string repaired = restored(file.content());
        REQUIRE(found_by_3_13_0(repaired, all) == all);
        REQUIRE(found_by_3_13_7(repaired, all) == all);
        REQUIRE(found_by_4_0_5(repaired, all) == all);
        REQUIRE(restored(repaired) == repaired);
    }
    // Without the repair they would not. A rest ends with a mark, and no length that begins with
    // one is small.
    CHECK(lost_by_3_13_0 > 0);
    CHECK((lost_by_3_13_7 > 0) == blank);
}

TEST_CASE("the last message that was not written whole goes, the others stay") {
    const std::string first = message(std::string(16, 'a'), std::string(5000, 'b'));
    const std::string second = message(std::string(16, 'c'), std::string(5000, 'd'));
    CHECK(restored(first + second.substr(0, 4000)) == first);
    CHECK(restored(first + second) == first + second);
}

TEST_CASE("a file without any message that is known here stays as it is") {
    for (const std::string& content :
         {std::string(), std::string("?"), std::string(5000, '\x83')}) {
        CHECK(restored(content) == content);
    }
}

}  // namespace message_store_holes_cases
