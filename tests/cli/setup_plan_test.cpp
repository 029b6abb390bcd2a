// What setup decides about the undo log, and what `check` says about it; setup's estimate.
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/setup/setup_estimate.hpp"
#include "sidecar/setup/setup_undo_log.hpp"

#include <catch2/catch.hpp>

namespace setup_plan_cases {

using namespace hot_backup;
using Catch::Contains;

constexpr std::uint64_t mib = 1U << 20U;

TEST_CASE("the undo log's spool fits the disk") {
    const std::vector<std::pair<std::optional<std::uint64_t>, std::uint64_t>> limits{
        {0, 0},
        {256 * mib, 0},
        {320 * mib - 1, 0},
        {320 * mib, 16 * mib},
        {950'000'000, 160 * mib},
        {1'950'000'000, 400 * mib},  // 2 GB, less the default disk_free_limit
        {8448 * mib - 1, 2032 * mib},
        {8448 * mib, 2048 * mib},
        {UINT64_MAX, 2048 * mib},
        {std::nullopt, 256 * mib}};
    for (const auto& [headroom, limit] : limits) {
        INFO(headroom.value_or(0));
        CHECK(undo_spool_limit(headroom) == limit);
    }
}

TEST_CASE("setup turns on the undo log only if every member can run it") {
    struct Row {
        void (*change)(MemberSettings&);
        SettingValues changes;
        const char* note;
    };
    const auto on_with = [](const char* spool) {
        return SettingValues{{"undo_log", "true"}, {"undo_log.max_spool", spool}};
    };
    const std::vector<Row> rows{
        {[](auto&) {}, on_with("2048MiB"), "Purged messages stay in the backups"},
        {[](auto& b) { b.disk_headroom = 1'950'000'000; }, on_with("400MiB"), "up to 400MiB"},
        {[](auto& b) { b.chosen["undo_log"] = "true"; }, on_with("2048MiB"), "CPU"},
        {[](auto& b) { b.chosen["undo_log.max_spool"] = "5GB"; }, {{"undo_log", "true"}}, "5GB"},
        {[](auto& b) {
             b.disk_headroom = 320 * mib;
             b.undo_spool_bytes = 17 * mib;
         },
         {{"undo_log", "true"}},
         "2048MiB"},
        {[](auto& b) { b.chosen["undo_log"] = "false"; }, {}, "set to false on b"},
        {[](auto& b) { b.is_before_3_13 = true; }, {}, "older than 3.13. Without it, undo may"},
        {[](auto& b) { b.can_capture = false; }, {}, "cannot capture"},
        {[](auto& b) { b.disk_headroom = 300 * mib; }, {}, "too little free space"}};
    MemberSettings roomy;
    roomy.disk_headroom = 100'000 * mib;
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
    roomy.chosen = on_with("1GB");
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
               Contains("25.9 GB for each 10.0 kB/s") && Contains("7.8 million of them PUT"));
    CHECK(summarize_monthly_copies(plan) ==
          "Copies upload about 77.8 GB a month plus the messages, in 44.3 million requests.");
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
