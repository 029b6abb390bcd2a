// Which settings a successor takes over, and where its copies go.
#include "sidecar/recover/resumed_settings.hpp"

#include <catch2/catch.hpp>

namespace settings_cases {

using namespace hot_backup;

namespace {

struct Recovery {
    StoredSettings former{.runtime = {{"schedule", "@every 10s"},
                                      {"copy_to", "/mnt/copies"},
                                      {"retention.keep_daily", "7"},
                                      {"copy_to.retention.keep_daily", "30"},
                                      {"required_settings", "encryption.key_file"}}};
    MemberSettings member{.node = "rabbit@new",
                          .repository = "/var/backups/rabbitmq",
                          .chosen = {},
                          .settable = {"schedule", "undo_log", "max_pause"}};
    RecoveryLocation location{"/mnt/copies"};

    ResumedSettings resume() const { return choose_resumed_settings(former, {member}, location); }
};

}  // namespace

TEST_CASE("a new broker gets the schedule and the retention, and copies to the location") {
    Recovery recovery;
    recovery.location.path = "/mounted/elsewhere";
    recovery.former.configured = {
        {"schedule", "@daily"}, {"undo_log", "false"}, {"hook.after", "/bin/report"}};
    const auto resumed = recovery.resume();
    CHECK(resumed.changes == SettingValues{{"schedule", "@every 10s"},
                                           {"undo_log", "false"},
                                           {"copy_to", "/mounted/elsewhere"},
                                           {"retention.keep_daily", "7"},
                                           {"copy_to.retention.keep_daily", "30"}});
    CHECK(resumed.left_out == std::vector<std::string>{"hook.after"});
    CHECK(resumed.had_schedule);
    CHECK(resumed.keeps_retention);
    CHECK(resumed.destination.empty());

    INFO("a repetition changes nothing");
    recovery.member.chosen = resumed.changes;
    CHECK(recovery.resume().changes.empty());
    CHECK(recovery.resume().keeps_retention);
}

TEST_CASE("the old configuration file on the new machine does not undo runtime settings") {
    Recovery recovery;
    recovery.former.configured = {{"schedule", "@daily"}, {"retention.keep_last", "2"}};
    recovery.former.runtime["retention.keep_last"] = "none";
    recovery.member.chosen = recovery.former.configured;
    const auto resumed = recovery.resume();
    CHECK(resumed.changes.at("schedule") == "@every 10s");
    CHECK(resumed.changes.at("retention.keep_last") == "none");
    CHECK(resumed.keeps_retention);
}

TEST_CASE("what was chosen for the new broker stays, and then prunes no old backup") {
    Recovery recovery;
    recovery.member.chosen = {{"schedule", "@hourly"}, {"copy_to.retention.keep_last", "1"}};
    const auto resumed = recovery.resume();
    CHECK(resumed.changes ==
          SettingValues{{"copy_to", "/mnt/copies"}, {"retention.keep_daily", "7"}});
    CHECK_FALSE(resumed.keeps_retention);
}

TEST_CASE("a broker with a destination of its own keeps it, and the location says so") {
    Recovery recovery;
    const bool is_its_repository = GENERATE(false, true);
    (is_its_repository ? recovery.member.repository : recovery.member.chosen["copy_to"]) =
        "s3://backups/site-b";
    CHECK_FALSE(recovery.resume().changes.contains("copy_to"));
    CHECK(recovery.resume().destination == "s3://backups/site-b");
}

TEST_CASE("after a recovery from the old repository, the copies go where they went") {
    Recovery recovery;
    recovery.location = {"/mnt/shared", true};
    CHECK(recovery.resume().changes.at("copy_to") == "/mnt/copies");
    CHECK(recovery.resume().destination == "/mnt/copies");

    INFO("without old copies they go to that repository, under the rules that it had");
    recovery.former.runtime.erase("copy_to");
    CHECK(recovery.resume().changes.at("copy_to") == "/mnt/shared");
    CHECK(recovery.resume().changes.at("copy_to.retention.keep_daily") == "7");

    INFO("unless it is the new broker's repository too");
    recovery.member.repository = "/mnt/shared/";
    CHECK_FALSE(recovery.resume().changes.contains("copy_to"));
    CHECK(recovery.resume().keeps_retention);
}

}  // namespace settings_cases
