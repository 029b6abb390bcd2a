// How the reports of a cluster's members become one verdict.
#include "sidecar/diagnostics/cluster_verdict.hpp"
#include "sidecar/diagnostics/backup_places.hpp"
#include "sidecar/diagnostics/cached_check.hpp"
#include "sidecar/diagnostics/check_copy.hpp"

#include <catch2/catch.hpp>

namespace cluster_verdict_cases {
namespace {

using namespace hot_backup;

BackupSketch numbered(int number) {
    return {std::to_string(number), Timestamp(std::chrono::hours(number))};
}

RecoveryPoint point_of(int number) {
    return {numbered(number).id, numbered(number).instant};
}

// A member that has copied backup `own`, and then found `complete` with the parts of `nodes`.
MemberFacts having_seen(int own, int complete, const std::string& nodes = "abc") {
    MemberFacts facts;
    facts.backups.last_good = numbered(own);
    facts.own_copy = numbered(own).id;
    for (const char node : nodes) {
        facts.copied[std::string(1, node)] = point_of(complete);
        facts.backups.part_points[std::string(1, node)] = point_of(own);
    }
    facts.off_site = facts.copied;
    return facts;
}

Json report_of(const MemberFacts& facts, const CheckResult& problem = {}) {
    ProtectionReport report;
    report.verdict.add("copies", problem);
    Json json = protection_json(report);
    json["member"] = encode_member_facts(facts);
    return json;
}

struct ThreeMembers {
    Json merged() const { return protection_json(ClusterVerdict(reports).report()); }

    // b was the last to copy.
    Json reports{{"a", report_of(having_seen(5, 4))},
                 {"b", report_of(having_seen(5, 5))},
                 {"c", report_of(having_seen(5, 4))}};
};

}  // namespace

TEST_CASE_METHOD(ThreeMembers, "a cluster's copy is as old as its newest complete backup") {
    std::string expected = "4";
    SECTION("all have copied") {
        expected = "5";
    }
    SECTION("one is still copying") {
        reports["b"] = report_of(having_seen(4, 3));
    }
    SECTION("each has its own destination") {
        reports = {{"a", report_of(having_seen(5, 5, "a"))},
                   {"b", report_of(having_seen(4, 4, "b"))},
                   {"c", report_of(having_seen(5, 5, "c"))}};
    }
    CHECK(merged()["verdict"] == "protected");
    CHECK(merged()["last_copy"]["id"] == expected);
    CHECK(merged()["outcome"]["machine_loss_seconds"].is_number());
}

TEST_CASE_METHOD(ThreeMembers, "a member of another release counts as absent") {
    reports["c"] = "0.9.0";
    const auto report = merged();
    CHECK(report["verdict"] == "warning");
    CHECK(report["problems"][0]["code"] == "member_down");
    CHECK_THAT(report["problems"][0]["message"].get<std::string>(),
               Catch::StartsWith("c counts as absent, because it runs version 0.9.0"));
}

TEST_CASE_METHOD(ThreeMembers,
                 "a purge loses recent messages unless every member has an undo log") {
    const auto outcome_with = [&](const char* node, UndoCoverage coverage) {
        auto facts = having_seen(5, 5);
        facts.undo_coverage = coverage;
        reports[node] = report_of(facts);
        return merged()["outcome"]["lines"].dump();
    };
    outcome_with("a", UndoCoverage::all);
    CHECK_THAT(outcome_with("b", UndoCoverage::all), Catch::Contains("Losing a queue now loses"));
    CHECK_THAT(outcome_with("c", UndoCoverage::all),
               Catch::Contains("loses no recent messages, unless it is a stream.") &&
                   !Catch::Contains("Losing a queue"));
    CHECK_THAT(outcome_with("c", UndoCoverage::unless_excluded), Catch::Contains("or excluded"));
}

TEST_CASE_METHOD(ThreeMembers, "no copy survives all machines unless it does for each member") {
    SECTION("one has never copied") {
        reports["a"] = reports["b"] = report_of(having_seen(5, 5, "ab"));
        reports["c"] = report_of({});
        CHECK(merged()["last_copy"].is_null());
    }
    SECTION("the destination is on the disk of one") {
        auto server = having_seen(5, 5);
        server.is_exposed = true;
        reports["c"] = report_of(server);
    }
    CHECK(merged()["outcome"]["machine_loss_seconds"].is_null());
}

TEST_CASE_METHOD(ThreeMembers, "a member without a report is a warning, and holds back the copy") {
    auto survivor = having_seen(7, 7);
    survivor.copied["c"] = point_of(5);
    reports["a"] = report_of(survivor);
    reports["c"] = "down";
    CHECK(merged()["verdict"] == "warning");
    CHECK(merged()["problems"][0]["code"] == "member_down");
    CHECK(merged()["last_copy"]["id"] == "5");

    survivor.accepted_warnings = "member_down";
    reports["a"] = report_of(survivor);
    CHECK(merged()["verdict"] == "protected");
    reports["c"] = "timeout";
    CHECK(merged()["problems"][0]["code"] == "member_unchecked");
}

TEST_CASE_METHOD(ThreeMembers, "the loss counts from what a dead member has last copied") {
    // Only c has seen the first backup complete, and nobody has listed the destination since.
    auto survivor = having_seen(1, 1, "ab");
    survivor.appended = {point_of(7), "1"};
    survivor.of_peers["c"] = {point_of(6), "1"};
    survivor.accepted_warnings = "member_down";
    reports = {{"a", report_of(survivor)}, {"b", report_of(survivor)}, {"c", "down"}};
    CHECK(merged()["last_copy"]["id"] == "6");
    CHECK(merged()["outcome"]["machine_loss_seconds"] >=
          (now() - point_of(6).time) / std::chrono::seconds(1));

    // A member that answers speaks for itself.
    reports["c"] = report_of({});
    CHECK(merged()["last_copy"].is_null());
}

TEST_CASE_METHOD(ThreeMembers, "backups of single members do not reduce the cluster's loss") {
    auto facts = having_seen(5, 5);
    facts.backups.last_good = {"9", now()};
    facts.backups.recovery_point = {"9", now()};
    reports["a"] = reports["b"] = reports["c"] = report_of(facts);
    CHECK(merged()["outcome"]["queue_loss_seconds"] > 3600);
}

TEST_CASE_METHOD(ThreeMembers, "a member's failure fails the check on every node") {
    const CheckResult failure{CheckResult::failed, "too old", "Copy.", "copy_too_old"};
    reports["c"] = report_of(having_seen(5, 5), failure);
    CHECK(merged()["verdict"] == "unprotected");
    CHECK(merged()["problems"][0]["message"] == "on c: too old");

    const auto item = ClusterVerdict(reports).check_others("a");
    CHECK(item.status == CheckResult::failed);
    ProtectionVerdict of_check;
    of_check.add("members", item);
    CHECK(std::string(of_check.name()) == "unprotected");
    CHECK(ClusterVerdict(reports).check_others("c").status == CheckResult::ok);

    reports["a"] = reports["b"] = reports["c"];
    REQUIRE(merged()["problems"].size() == 1);
    CHECK(merged()["problems"][0]["message"] == "too old");
    CHECK(merged()["problems"][0]["nodes"] == Json::array({"a", "b", "c"}));
}

TEST_CASE_METHOD(ThreeMembers, "check finds a part that was deleted after all had copied") {
    ClusterVerdict cluster(reports);
    cluster.refresh("a", having_seen(5, 4), true);
    CHECK(cluster.report().last_copy.id == "4");
    CHECK(cluster.check_others("a").findings.at(0).code == "copy_incomplete");
}

TEST_CASE_METHOD(ThreeMembers, "a destination that check cannot read has not lost a part") {
    ClusterVerdict cluster(reports);
    cluster.refresh("a", {}, false);
    CHECK(cluster.report().last_copy.id == "5");
    CHECK(cluster.check_others("a").findings.empty());
}

TEST_CASE_METHOD(ThreeMembers, "an accepted outage is resolved when no member has it") {
    const auto resolved = [&] {
        const Json request{{"accepted", "no_drill,copy_failing,member_down"}, {"members", reports}};
        return review_acceptance(request).at("resolved").dump();
    };
    CHECK(resolved() == R"(["copy_failing","member_down"])");
    reports["c"] = "down";
    CHECK(resolved() == R"(["copy_failing"])");
    CheckResult failing{CheckResult::warning, "failed", "Copy.", "copy_failing"};
    failing.is_accepted = true;
    reports["b"] = report_of(having_seen(5, 5), failing);
    CHECK(resolved() == "[]");
}

TEST_CASE("a remote copy counts before a shared volume, which may be on this machine") {
    BackupPlaces places{{{}, "/shared", true, false}, {{}, "s3://bucket", true, true}};
    places.repository.facts.last_good = numbered(5);
    places.repository.facts.recovery_point = point_of(5);
    CHECK(find_offsite_backup(places).value().volume == "/shared");
    places.copy.facts.last_good = numbered(4);
    places.copy.facts.recovery_point = places.copy.facts.part_points["a"] = point_of(4);
    CHECK(find_offsite_backup(places).value().volume.empty());
    CHECK(gather_member_facts("a", places).off_site.at("a").id == "4");
    places.repository.is_remote = true;
    CHECK(find_offsite_backup(places).value().point.id == "5");
}

TEST_CASE("the age limit of a copy applies to its newest complete backup") {
    using namespace std::chrono_literals;
    BackupFacts facts;
    facts.last_good = {"new", now()};
    facts.parts.absent = {"c"};
    facts.parts.last_complete = {"old", now() - 2h};
    CHECK(check_absent_parts("/copy", facts, {3h}).status == CheckResult::warning);
    CHECK(check_absent_parts("/copy", facts, {1h}).status == CheckResult::failed);
}

TEST_CASE("the stated loss is rounded up") {
    using namespace std::chrono_literals;
    CHECK(loss_since({"1", now() - 4001ms}, {}) >= 5s);
    CHECK(format_loss(59s) == "59 s");
    CHECK(format_loss(60s) == "1 min");
    CHECK(format_loss(61s) == "2 min");
    CHECK(format_loss(59min + 1s) == "1 h");
    CHECK(format_loss(1h + 1s) == "2 h");
    CHECK(format_loss(48h + 1s) == "3 d");
}

TEST_CASE("a clock that was set back makes no backup younger") {
    using namespace std::chrono_literals;
    const ClockSteps steps{{"", 240'000}, {"6", 0}};
    CHECK(loss_since({"5", now() + 200s}, steps) >= 40s);
    CHECK(loss_since({"5", now() - 10s}, steps) >= 250s);
    CHECK(loss_since({"6", now() - 10s}, steps) < 240s);
    CHECK(largest_steps({{"", 0}, {"7", 5}}, steps) ==
          ClockSteps{{"", 240'000}, {"6", 0}, {"7", 5}});

    OutcomeFacts facts;
    facts.backups.last_good = {"5", now() + 200s};
    facts.backups.oldest = now() + 200s;
    facts.backups.recovery_point = {"5", now() + 200s};
    facts.elsewhere = {facts.backups.recovery_point, ""};
    const auto unexplained = describe_protection(facts);
    CHECK(unexplained["queue_loss_seconds"].is_null());
    CHECK(unexplained["machine_loss_seconds"].is_null());
    CHECK_THAT(unexplained["lines"].dump(),
               Catch::Contains("dated in the future") && !Catch::Contains(" 0 s"));
}

}  // namespace cluster_verdict_cases
