// Which backup a standby follows when its source is restored, renamed, cloned or wiped.
#include "sidecar/standby/source_choice.hpp"

#include <catch2/catch.hpp>

namespace source_choice_cases {

using namespace hot_backup;
using Catch::Contains;

namespace {

Timestamp time_of(std::uint64_t sequence) {
    return Timestamp(std::chrono::seconds(sequence));
}

// A timeline is named after the sequence number of its first backup.
BackupOrigin backup(std::uint64_t sequence, std::uint64_t since = 0,
                    const std::string& name = "a") {
    BackupOrigin origin;
    origin.id = std::to_string(sequence);
    origin.instant = time_of(sequence);
    origin.sequence = sequence;
    origin.name = name;
    origin.nodes[name] = {"instance", sequence};
    origin.identity = "data";
    origin.timeline = since == 0 ? "initial" : "t" + std::to_string(since);
    origin.timeline_since = since;
    return origin;
}

struct Standby {
    StandbyState state{.source = "data", .source_name = "a"};

    SourceChoice follow(std::vector<BackupOrigin> backups, std::optional<Timestamp> until = {}) {
        auto choice = choose_source_backup(std::move(backups), state, until);
        REQUIRE(choice.newest);
        state.backup = choice.newest->id;
        state.source_name = choice.newest->name;
        state.timelines = choice.timelines;
        state = standby_state_of(to_text(state));
        return choice;
    }
};

}  // namespace

TEST_CASE_METHOD(Standby, "a new name on the same timeline is followed") {
    CHECK(follow({backup(1), backup(2, 0, "cluster")}).notices().empty());
    CHECK(state.backup == "2");
}

TEST_CASE_METHOD(Standby, "a restored source is followed, with a notice until that is confirmed") {
    CHECK_THAT(follow({backup(1), backup(2, 2, "b")}).notices().at(0), Contains("not confirmed"));
    CHECK(state.backup == "2");
    CHECK(follow({backup(3, 3, "c")}).timelines.size() == 3);
    auto confirming = backup(4, 3, "c");
    confirming.succeeds = {{"initial", 1}, {"t2", 2}};
    CHECK(follow({confirming}).notices().empty());
    CHECK(follow({backup(1), backup(2, 2, "b"), confirming}, time_of(2)).newest->id == "2");
}

TEST_CASE_METHOD(Standby, "a clone is left as soon as the source makes another backup") {
    follow({backup(1), backup(2, 2)});
    CHECK(follow({backup(2, 2), backup(3)}).newest->id == "3");
    CHECK_THAT(follow({backup(3), backup(4, 2)}).notices().at(0), Contains("t2 are not applied"));
    CHECK(state.backup == "3");
    CHECK_FALSE(choose_source_backup({backup(5, 2)}, state, {}).newest);
}

TEST_CASE_METHOD(Standby, "a delayed standby never applies a clone") {
    CHECK(follow({backup(1), backup(2, 2), backup(3)}, time_of(2)).newest->id == "1");
}

TEST_CASE_METHOD(Standby,
                 "backups that are passed over are named, unless they are another broker's") {
    auto wiped = backup(2);
    wiped.identity = "empty";
    auto renamed_by_1_0 = backup(3, 0, "b");
    renamed_by_1_0.nodes["b"] = {};
    auto unrelated = backup(4, 0, "z");
    unrelated.identity = "other";
    const auto choice = follow({backup(1), wiped, renamed_by_1_0, unrelated});
    CHECK(state.backup == "1");
    CHECK(choice.successor.value().id == "2");
    CHECK(choice.clone.value().id == "3");
    CHECK(choice.notices().size() == 2);
}

TEST_CASE_METHOD(Standby, "a minority is followed only while the majority makes no backups") {
    const auto side = [](std::uint64_t sequence, const std::string& nodes) {
        auto origin = backup(sequence);
        origin.of_cluster = true;
        origin.members = {"a", "b", "c"};
        origin.nodes.clear();
        for (const char node : nodes) {
            origin.nodes[{node}] = {"instance", sequence};
        }
        return origin;
    };
    CHECK(follow({side(1, "abc"), side(2, "ab"), side(3, "c"), side(4, "c")}).newest->id == "2");
    CHECK_FALSE(settles_source_choice(side(4, "c"), state));
    CHECK(follow({side(1, "abc"), side(2, "c"), side(3, "ab")}, time_of(2)).newest->id == "1");
    CHECK(follow({side(1, "abc"), side(2, "ab"), side(3, "a")}).newest->id == "3");

    INFO("a majority that was fenced is not followed");
    auto recovered = backup(5);
    recovered.recoveries = {{4, {"b", "c"}}};
    CHECK_FALSE(settles_source_choice(side(6, "bc"), state));
    CHECK(follow({recovered, side(6, "bc")}).newest->id == "5");
}

}  // namespace source_choice_cases
