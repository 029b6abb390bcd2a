// What is copied when, and what the node then records as copied.
#include "tests/controller/scripted_node.hpp"

#include <catch2/catch.hpp>

namespace copies_cases {
namespace {

using namespace controller_tests;

const StepError unreachable{"failed", "it is unreachable"};
const StepError corrupt{"damaged", "it is corrupt"};

struct Copying : ControlledNode {
    Copying() {
        node.configured.destination = "/copies";
        node.configured.verifies = true;
    }

    // The steps at the destination that the next `time` has, without the IDs.
    Lines next_copies(Duration time) {
        node.steps.clear();
        pass(time);
        Lines copies;
        for (const auto& line : node.steps) {
            for (const std::string start : {"copy all", "copy one", "copy upkeep", "check copy",
                                            "append", "record", "delete copies"}) {
                if (line.starts_with(start)) {
                    copies.push_back(start);
                }
            }
        }
        return copies;
    }
    void start_chain() {
        node.schedule(10s);
        start();
        REQUIRE(next_copies(11s) ==
                Lines{"copy one", "record", "copy upkeep", "check copy", "delete copies"});
    }
    void finish_users_backup(FinishedBackup backup = {}) {
        backup.id = id_at(node.clock());
        controller->backup_finished(backup);
        users_backup = backup.id;
    }

    std::string users_backup;
};

}  // namespace

TEST_CASE_METHOD(Copying, "a copy is verified and recorded before older ones are deleted") {
    node.schedule(1h);
    start();
    SECTION("intact") {
        CHECK(next_copies(1h) == Lines{"copy all", "check copy", "record", "delete copies"});
    }
    SECTION("corrupt") {
        node.errors["check copy"] = {corrupt};
        CHECK(next_copies(1h) == Lines{"copy all", "check copy"});
        CHECK(node.reported.at(0).error.message.ends_with("in /copies is corrupt"));
    }
    SECTION("on a full disk, the retention comes first") {
        node.errors["copy"] = {{.message = "full", .cause = "no_space"}};
        CHECK(next_copies(1h) == Lines{"copy all", "delete copies", "copy all", "check copy",
                                       "record", "delete copies"});
    }
    SECTION("a silent directory is not touched") {
        node.errors["probe"] = {unreachable};
        CHECK(next_copies(1h).empty());
        CHECK(node.reported.at(0).error.code == "stalled");
    }
}

TEST_CASE_METHOD(Copying, "no backup waits for a copy that hangs, and one run copies them all") {
    node.delays["copy"] = 1h;
    start();
    for (int round = 0; round < 3; ++round) {
        run_now();
    }
    CHECK(node.lines_of("back up").size() == 3);
    CHECK(controller->is_busy());
    pass(3h);
    CHECK(node.lines_of("copy").size() == 2);
    CHECK_FALSE(controller->is_busy());
}

TEST_CASE_METHOD(Copying, "a frequent schedule appends, and has upkeep every five minutes") {
    start_chain();
    CHECK(next_copies(10s) == Lines{"append", "record"});
    CHECK(std::ranges::count(next_copies(10min), "copy upkeep") == 2);

    node.errors["append"] = {unreachable};
    CHECK(next_copies(10s) ==
          Lines{"append", "copy one", "record", "copy upkeep", "check copy", "delete copies"});
}

TEST_CASE_METHOD(Copying, "the lease is kept only between the appends of the schedule") {
    start_chain();
    pass(10s);
    REQUIRE(node.lease_group == "test");
    SECTION("all members name it after the first") {
        node.members = {"b", "0", "c"};
        pass(10s);
        CHECK(node.lease_group == "instance of 0");
        node.members = {"b", "c"};
        pass(10s);
        CHECK(node.lease_group == "test");
    }
    SECTION("the node's own upkeep need not ask for it") {
        node.delays["copy"] = 1h;
        run_now();
        CHECK(node.lease_group.empty());
    }
    SECTION("after a user's backup, a standby may take over") {
        finish_users_backup();
        pass(1s);
        CHECK(node.lease_group.empty());
    }
}

TEST_CASE_METHOD(Copying, "appends go on beside the upkeep, and do not hide its failure") {
    node.schedule(10s);
    node.delays["delete copies"] = 35s;
    node.errors["delete copies"] = {unreachable};
    start();
    CHECK(std::ranges::count(next_copies(41s), "append") == 3);
    pass(20s);
    CHECK(node.notifications.back().error.ends_with("it is unreachable."));
}

TEST_CASE_METHOD(Copying, "after a long verification, the deletions wait for the next append") {
    node.schedule(10s);
    node.delays["check copy"] = 7s;
    start();
    REQUIRE(next_copies(19s) == Lines{"copy one", "record", "copy upkeep", "check copy"});
    SECTION("which they then do not delay") {
        CHECK(next_copies(2s) == Lines{"append", "record", "delete copies"});
    }
    SECTION("but a copy that waits for the upkeep ends the wait") {
        node.errors["append"] = {unreachable};
        const auto copies = next_copies(2s);
        REQUIRE(copies.size() >= 3);
        CHECK(Lines(copies.begin(), copies.begin() + 3) ==
              Lines{"append", "delete copies", "copy one"});
    }
    SECTION("and for a minute at most") {
        node.schedule(24h);
        CHECK(next_copies(1min) == Lines{"delete copies"});
    }
}

TEST_CASE_METHOD(Copying, "nothing is appended to a corrupt copy") {
    node.schedule(10s);
    node.errors["check copy"] = {corrupt};
    start();
    pass(11s);
    CHECK(next_copies(10s) == Lines{"copy all", "check copy", "record", "delete copies", "record"});
}

TEST_CASE_METHOD(Copying, "an unchanged backup is skipped if all members agree, for five minutes") {
    start_chain();
    const auto parent = node.lines_of("record").at(0).substr(std::string("record ").size());
    node.is_unchanged = true;
    node.members = {"b"};
    SECTION("they agree") {
        node.vote_of_members = parent;
        CHECK(next_copies(10s) == Lines{"record"});
        CHECK(node.complete(controller->unchanged_since(id_at(node.clock() - 1s))) == parent);
        CHECK(std::ranges::count(next_copies(280s), "append") == 1);
    }
    SECTION("a member that is late learns that this one has uploaded") {
        CHECK(next_copies(10s) == Lines{"append", "record"});
        CHECK(node.complete(controller->unchanged_since(id_at(node.clock() - 1s))).empty());
    }
}

TEST_CASE_METHOD(Copying,
                 "a backup whose ID is taken is not recorded, and the next one is copied") {
    node.schedule(10s);
    node.errors["copy"] = {{.message = "", .cause = "id_taken"}};
    start();
    CHECK(next_copies(11s) == Lines{"copy one"});
    CHECK(node.reported.empty());
    CHECK(next_copies(10s).at(1) == "record");
}

TEST_CASE_METHOD(Copying, "an append that waits for a minute is logged before it fails") {
    const auto warnings = [&] {
        return std::ranges::count_if(node.logged, [](const std::string& line) {
            return line.contains("the copy to /copies is delayed");
        });
    };
    start_chain();
    pass(100s);
    CHECK(warnings() == 0);
    node.delays["append"] = 300s;
    pass(100s);
    CHECK(warnings() == 1);
}

TEST_CASE_METHOD(Copying, "a user's backup is copied at once, and deletes nothing") {
    SECTION("without a frequent schedule") {
        start();
        node.delays["probe"] = 1ms;
        finish_users_backup({.id = "", .actor = {"admin"}});
        CHECK(next_copies(1s) == Lines{"copy all", "check copy", "record"});
    }
    SECTION("with one") {
        start_chain();
        finish_users_backup();
        CHECK(next_copies(1s) == Lines{"append", "record"});
    }
    SECTION("that of one member does not make the cluster's copy current") {
        start_chain();
        node.delays["probe"] = 1ms;
        finish_users_backup({.id = "", .has_scheduled_scope = false});
        CHECK(next_copies(1s) == Lines{"copy one"});
        CHECK(next_copies(10s) == Lines{"append", "record"});
    }
    SECTION("by the coordinator, if it shares the repository") {
        node.shares_repository = true;
        start();
        finish_users_backup({.id = "", .coordinator = "b"});
        CHECK(next_copies(1s).empty());
    }
    CHECK(node.complete(controller->await_part(users_backup)).empty());
}

TEST_CASE_METHOD(Copying,
                 "a user's backup is verified in that user's name, and its copy can fail") {
    start();
    node.errors["copy"] = {unreachable};
    finish_users_backup({.id = "", .actor = {"admin"}});
    CHECK(node.complete(controller->await_part(users_backup)).at(0).error == unreachable);
    CHECK(node.lines_of("verify") == Lines{"verify " + users_backup + " for admin"});
    CHECK(node.lines_of("prune").empty());
}

}  // namespace copies_cases
