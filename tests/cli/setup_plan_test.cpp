// What setup decides about the schedule, retention and the undo log, and what `check` says about
// that log; setup's estimate.
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/setup/setup_encryption.hpp"
#include "sidecar/setup/setup_estimate.hpp"
#include "sidecar/setup/setup_settings.hpp"
#include "sidecar/setup/setup_undo_log.hpp"

#include <catch2/catch.hpp>

namespace setup_plan_cases {

using namespace hot_backup;
using Catch::Contains;

constexpr std::uint64_t mib = 1U << 20U;

MemberSettings member_with(const SettingValues& settings) {
    MemberSettings member;
    member.repository = "/backups";
    member.chosen = settings;
    return member;
}

// Without the settings of drills and of the undo log.
SettingValues changes_of(const SettingValues& existing, const SetupWishes& wishes) {
    auto changes = choose_settings({member_with(existing)}, wishes).changes;
    std::erase_if(changes, [](const auto& setting) {
        return setting.first.starts_with("undo_log") || setting.first == "drill.schedule";
    });
    return changes;
}

SetupWishes wishing(std::optional<bool> continuous, bool replaces = false) {
    SetupWishes wishes;
    wishes.continuous = continuous;
    wishes.replaces = replaces;
    return wishes;
}

TEST_CASE("a plain setup is continuous, and keeps a stored schedule with its retention") {
    const SettingValues hourly{
        {"schedule", "@hourly"}, {"retention.keep_within", "1d"}, {"retention.keep_daily", "7"}};
    const SettingValues continuous{{"schedule", "@every 10s"},
                                   {"retention.keep_within", "15min"},
                                   {"retention.keep_minutely", "120"},
                                   {"retention.keep_hourly", "25"},
                                   {"retention.keep_daily", "7"}};
    auto continuous_of_1_4 = continuous;
    continuous_of_1_4.erase("retention.keep_minutely");
    const SettingValues own{{"schedule", "0 2 * * *"}, {"retention.keep_last", "9"}};

    CHECK(changes_of({}, {}) == continuous);
    CHECK(changes_of({}, wishing(true)) == continuous);
    CHECK(changes_of({}, wishing(false)) == hourly);
    for (const auto& stored : {hourly, continuous, continuous_of_1_4, own}) {
        CHECK(changes_of(stored, {}).empty());
        CHECK(changes_of(stored, wishing(std::nullopt, true)).empty());
    }
    CHECK(changes_of(own, wishing(false, true)).empty());
    CHECK_THROWS_WITH(changes_of(hourly, wishing(true)), Contains("already set to @hourly"));
    CHECK_THROWS_WITH(changes_of(continuous, wishing(false)), Contains("already set to @every"));
    CHECK(changes_of(hourly, wishing(true, true)) == continuous);
    CHECK(changes_of(own, wishing(true, true)) == SettingValues{{"schedule", "@every 10s"}});
    CHECK(changes_of(continuous, wishing(false, true)) == SettingValues{{"schedule", "@hourly"}});
    CHECK(changes_of(continuous_of_1_4, wishing(true, true)) ==
          SettingValues{{"retention.keep_minutely", "120"}});

    SetupWishes copying;
    copying.copy_to = "/copies";
    CHECK(changes_of(hourly, copying).at("copy_to.retention.keep_within") == "1d");
    CHECK(changes_of(continuous, copying).at("copy_to.retention.keep_minutely") == "120");
}

TEST_CASE("setup sets transient_messages only to depart from its value") {
    const auto changed_to = [](const char* stored, std::optional<bool> wish, bool replaces) {
        auto wishes = wishing(std::nullopt, replaces);
        wishes.transient = wish;
        const auto existing =
            stored != nullptr ? SettingValues{{"transient_messages", stored}} : SettingValues{};
        return changes_of(existing, wishes)["transient_messages"];
    };
    CHECK(changed_to(nullptr, std::nullopt, false).empty());
    CHECK(changed_to(nullptr, true, false).empty());
    CHECK(changed_to(nullptr, false, false) == "false");
    CHECK(changed_to("false", std::nullopt, true).empty());
    CHECK(changed_to("false", true, true) == "true");
    CHECK_THROWS_WITH(changed_to("false", true, false), Contains("already set to false"));
    CHECK_THROWS_WITH(changed_to("true", false, false), Contains("already set to true"));
}

TEST_CASE("continuous backups under object lock need a choice") {
    const auto check = [](const SettingValues& existing, std::optional<bool> continuous,
                          const StoreVariables& variables = {}) {
        auto wishes = wishing(continuous);
        wishes.copy_to = "s3://bucket";
        const auto member = member_with(existing);
        const auto plan = choose_settings({member}, wishes);
        require_choice_under_lock(plan, wishes, plan.applied_to(member), variables);
    };
    const std::pair<std::string, std::string> lock{"copy_to.s3.lock", "30d"};
    const auto refusal = Contains("s3://bucket has an object lock of 30d");
    CHECK_THROWS_WITH(check({lock}, std::nullopt), refusal);
    CHECK_THROWS_WITH(check({{"s3.lock", "30d"}}, std::nullopt), refusal);
    CHECK_THROWS_WITH(check({}, std::nullopt, {{"HOT_BACKUP_COPY_S3_LOCK", "30d"}}), refusal);
    CHECK_THROWS_WITH(check({lock, {"schedule", "@every 10s"}}, std::nullopt), refusal);
    CHECK_NOTHROW(check({}, std::nullopt));
    CHECK_NOTHROW(check({lock}, true));
    CHECK_NOTHROW(check({lock}, false));
    CHECK_NOTHROW(check({lock, {"schedule", "@hourly"}}, std::nullopt));
    CHECK_NOTHROW(check({lock, {"schedule", "@every 10s"}, {"copy_to", "s3://bucket"}}, {}));
    CHECK_NOTHROW(check({{"s3.lock", "30d"}}, {}, {{"HOT_BACKUP_COPY_S3_LOCK", "none"}}));
}

TEST_CASE("the choice of no encryption does not pass to a new location") {
    auto member = member_with({{"unencrypted", "true"}, {"copy_to", "s3://old"}});
    auto wishes = wishing(std::nullopt, true);
    const auto outcome = [&] {
        auto plan = choose_settings({member}, wishes);
        const bool asks_again = choose_unencrypted({plan.applied_to(member)}, wishes, plan);
        return plan.value("unencrypted") + (asks_again ? ", asks again" : "");
    };
    CHECK(outcome() == "true");
    wishes.copy_to = "s3://old/";
    CHECK(outcome() == "true");
    wishes.repository = "s3://repository";
    CHECK(outcome() == "true, asks again");
    wishes.repository.clear();
    wishes.copy_to = "s3://new";
    CHECK(outcome() == "false, asks again");
    member.repository = "s3://repository";
    CHECK(outcome() == "true, asks again");
    wishes.unencrypted = true;
    CHECK(outcome() == "true");
}

TEST_CASE("a key that any member has or requires counts as the broker's key") {
    const auto with = [](const SettingValues& settings) {
        return existing_key_setting({member_with({}), member_with(settings)});
    };
    CHECK(with({}).empty());
    CHECK(with({{copy_key_name, "/key"}}) == copy_key_name);
    CHECK(with({{"required_settings", "copy_to.encryption.key_file,notify.url"}}) == copy_key_name);
    CHECK(with({{local_key_name, "/key"}, {copy_key_name, "/other"}}) == local_key_name);
}

TEST_CASE("setup turns on the undo log only if every member can run it") {
    struct Row {
        void (*change)(MemberSettings&);
        SettingValues changes;
        const char* note;
    };
    const SettingValues on{{"undo_log", "true"}};
    const std::vector<Row> rows{
        {[](auto&) {}, on, "Purged messages stay in the backups"},
        {[](auto& b) { b.undo_spool_limit = 5'000'000'000; }, on, "up to 5.0 GB"},
        {[](auto& b) { b.chosen["undo_log"] = "true"; }, on, "CPU"},
        {[](auto& b) { b.chosen["undo_log"] = "false"; }, {}, "set to false on b"},
        {[](auto& b) { b.is_before_3_13 = true; }, {}, "older than 3.13. Without it, undo may"},
        {[](auto& b) { b.can_capture = false; }, {}, "cannot capture"}};
    MemberSettings roomy;
    roomy.undo_spool_limit = 1'000'000'000;
    for (const auto& row : rows) {
        std::vector members(3, roomy);
        members[1].node = "b";
        row.change(members[1]);
        const auto plan = plan_undo_log(members, true);
        INFO(row.note);
        CHECK(plan.changes == row.changes);
        CHECK_THAT(plan.note, Contains(row.note));
    }
    CHECK(plan_undo_log({roomy}, false).changes == SettingValues{{"undo_log", "false"}});
    roomy.chosen = {{"undo_log", "false"}};
    CHECK(plan_undo_log({roomy}, false).changes.empty());
    roomy.chosen = on;
    CHECK(plan_undo_log({roomy}, true).changes.empty());
    CHECK(plan_undo_log({roomy}, true).spool_bytes == 1'000'000'000);
    CHECK_THROWS_WITH(plan_undo_log({roomy}, false), Contains("already set to true"));
}

TEST_CASE("the undo log affects the verdict only if it is on and loses records") {
    const auto verdict_with = [](const std::optional<SpoolStatus>& spool) {
        ProtectionVerdict verdict;
        verdict.add("undo_log", check_undo_log(spool));
        return std::string(verdict.name());
    };
    CHECK(verdict_with(std::nullopt) == "protected");
    CHECK(verdict_with(SpoolStatus{"^metrics", 1, mib}) == "protected");
    CHECK(verdict_with(SpoolStatus{"", mib, mib, true}) == "warning");
    CHECK(verdict_with(SpoolStatus{"", 0, mib, false, "stalled"}) == "warning");
}

TEST_CASE("the verdict relies on the undo log only while it has no gap") {
    CHECK(undo_coverage_of(std::nullopt) == UndoCoverage::none);
    CHECK(undo_coverage_of(SpoolStatus{}) == UndoCoverage::all);
    CHECK(undo_coverage_of(SpoolStatus{.pattern = "^tmp"}) == UndoCoverage::unless_excluded);
    CHECK(undo_coverage_of(SpoolStatus{.pattern = "", .dropping = true}) == UndoCoverage::none);
    CHECK(undo_coverage_of(SpoolStatus{.pattern = "", .problem = "x"}) == UndoCoverage::none);
    CHECK(undo_coverage_of(SpoolStatus{.pattern = "", .has_gap = true}) == UndoCoverage::none);
}

TEST_CASE("setup estimates from a full write-ahead log, and includes the copy and the undo log") {
    constexpr std::uint64_t mb = 1'000'000;
    const NodeDataSize classic{10 * mb, 0, 0};
    const NodeDataSize young_log{10 * mb, 0, 490 * mb};
    const NodeDataSize old_log{410 * mb, 400 * mb, 490 * mb};
    const NodeDataSize two_logs{610 * mb, 600 * mb, 490 * mb};
    struct Row {
        NodeDataSize data;
        void (*change)(SetupPlan&);
        const char* ending;
    };
    const auto unchanged = [](SetupPlan&) {};
    const auto copied = [](SetupPlan& plan) {
        plan.members = 3;
        plan.changes["copy_to.retention.keep_within"] = "1d";
        plan.changes["copy_to.retention.keep_daily"] = "30";
    };
    const std::vector<Row> rows{
        {{}, unchanged, "cannot be read from here."},
        {classic, unchanged, "310.0 MB (31 backups of this node)."},
        {young_log, unchanged, "15.5 GB (31 backups of this node)."},
        {old_log, unchanged, "15.5 GB (31 backups of this node)."},
        {two_logs, unchanged, "18.9 GB (31 backups of this node)."},
        {young_log, copied, "node), and the copy grows to 81.0 GB (54 backups of 3 such nodes)."},
        {classic, [](auto& plan) { plan.undo_spool_bytes = 400'000'000; },
         "710.0 MB (31 backups of this node). That includes 400.0 MB per node for one purge that "
         "fills the undo log."},
        {classic, [](auto& plan) { plan.kept.swap(plan.changes); }, "(31 backups of this node)."},
        {classic,
         [](auto& plan) {
             plan.changes = {{"retention.keep_last", "5"}};
         },
         "50.0 MB (5 backups of this node)."},
        {classic,
         [](auto& plan) {
             plan.changes["schedule"] = continuous_schedule;
             plan.changes["retention.keep_within"] = "15min";
         },
         "every hour, the repository grows to 80.0 MB."},
        {classic,
         [](auto& plan) {
             plan.changes["schedule"] = continuous_schedule;
             plan.changes["retention.keep_within"] = "15min";
             plan.changes["retention.keep_minutely"] = "120";
         },
         "every hour, the repository grows to 100.0 MB."},
        {classic, [](auto& plan) { plan.changes["retention.keep_minutely"] = "9"; },
         "400.0 MB (40 backups of this node)."},
        {classic, [](auto& plan) { plan.changes["message_log.queues"] = "."; }, "only new data."},
        {young_log, [](auto& plan) { plan.changes["schedule"] = "*/5 * * * *"; },
         "up to 500.0 MB each, because the write-ahead log of quorum queues also holds consumed "
         "messages."}};
    for (const auto& row : rows) {
        SetupPlan plan;
        plan.changes = {{"schedule", "@hourly"},
                        {"retention.keep_within", "1d"},
                        {"retention.keep_daily", "7"}};
        row.change(plan);
        CHECK_THAT(describe_disk_use(plan, row.data), Catch::EndsWith(row.ending));
    }
}

TEST_CASE("setup estimates the uploads of continuous copies, and their requests to a bucket") {
    SetupPlan plan;
    plan.members = 3;
    plan.changes = {{"schedule", "@hourly"}, {"copy_to", "s3://bucket/prefix"}};
    CHECK(describe_monthly_copies(plan).empty());
    plan.changes["schedule"] = continuous_schedule;
    CHECK_THAT(describe_monthly_copies(plan),
               Contains("25.9 GB for each 10.0 kB/s") && Contains("6.2 million of them PUT"));
    CHECK(summarize_monthly_copies(plan) ==
          "Copies upload about 77.8 GB a month plus the messages, in 17.1 million requests.");
    plan.changes["copy_to"] = "/mnt/offsite";
    CHECK_THAT(describe_monthly_copies(plan), Contains("upload") && !Contains("requests"));

    plan.changes["retention.keep_within"] = "15min";
    CHECK(describe_unthinned_backups(plan).empty());
    plan.kept["copy_to.retention.keep_within"] = "7d";
    CHECK_THAT(describe_unthinned_backups(plan), Contains("keeps 60480"));
}

TEST_CASE("setup starts no continuous schedule without its retention") {
    SetupPlan plan;
    plan.changes = {{"schedule", continuous_schedule}, {"retention.keep_within", "15min"}};
    plan.effects = {{"a", "/backups", "retention.", {}, 1}};
    CHECK_THROWS_WITH(plan.withhold_retention(), Contains("/backups"));
    plan.changes["schedule"] = "@hourly";
    plan.withhold_retention();
    CHECK(plan.changes == SettingValues{{"schedule", "@hourly"}});
}

}  // namespace setup_plan_cases
