// `list`, `check`, `prune` and the plugin's assessment agree on which backups are good.
#include "sidecar/repository/annotations.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace verdict_cases {

using namespace hot_backup;
using namespace cli_test;
using namespace std::chrono_literals;
using Catch::Contains;
using Ids = std::vector<std::string>;

struct Verified {
    std::string add(std::chrono::minutes age, Sample sample = {}) const {
        sample.instant = to_text(now() - age);
        const auto id = make_backup(files / "r", sample);
        REQUIRE(run({"verify", id}).exit_code == 0);
        return id;
    }
    harness::CliResult run(Ids arguments) const {
        arguments.insert(arguments.end(), {"-r", files / "r"});
        return harness::run_cli(arguments);
    }
    Repository open() const { return Repository::open(posix_file_system(), files / "r"); }
    Ids prune(Ids rules) const {
        rules.insert(rules.begin(), "prune");
        REQUIRE(run(rules).exit_code == 0);
        return open().list();
    }
    void check_fails_with(const std::string& text) const {
        const auto result = run({"check", "--offline"});
        CHECK(result.exit_code != 0);
        CHECK_THAT(result.output, Contains(text));
    }

    harness::TempDir files;
};

TEST_CASE_METHOD(Verified, "a backup that failed its drill is bad, and displaces no other") {
    const auto good = add(3min);
    const auto failed = add(2min);
    record_check(open(), failed, CheckKind::booted,
                 finished_check(std::chrono::steady_clock::now(), 1, 1,
                                open().read_manifest(failed).summary().rabbitmq_version));
    CHECK(run({"show", "--json"}).line("summary")["verdict"] == "bad");
    CHECK_THAT(run({"list"}).output, Contains("bad: it failed its restore drill"));
    check_fails_with("failed its restore drill");
    const auto assessment =
        run({"list", "--json", R"(--node-state={"node":"rabbit@here"})"}).line("assessment");
    CHECK(assessment["last_checked"]["backup"] == good);
    CHECK(assessment.contains("failure"));
    CHECK(prune({"--keep-last", "1"}) == Ids{good, failed});
    const auto next = add(1min);
    CHECK(prune({"--keep-last", "1"}) == Ids{next});
}

TEST_CASE_METHOD(Verified, "a failed rehearsal that 1.3.0 has recorded does not count") {
    const auto id = add(2min);
    record_check(open(), id, CheckKind::booted,
                 finished_check(std::chrono::steady_clock::now(), 1, 1, "99.0.0"));
    CHECK(run({"show", "--json"}).line("summary")["verdict"] == "good");
}

TEST_CASE_METHOD(Verified, "check does not approve the backups of a wiped node") {
    add(3min, {.identity = {"real"}});
    add(2min, {.identity = {"empty"}, .queues = 0});
    check_fails_with("identity of this node's data has changed");
    add(1min, {.identity = {"empty", {"real"}}});
    CHECK_THAT(run({"check", "--offline"}).output, !Contains("has changed"));
}

TEST_CASE_METHOD(Verified, "check does not approve a backup that is dated in the future") {
    add(-24h);
    check_fails_with("dated in the future");
    add(0min);
    CHECK_THAT(run({"check", "--offline"}).output, !Contains("future"));
}

TEST_CASE_METHOD(Verified, "backups that lack messages do not displace the last complete one") {
    add(4min);
    const auto complete = add(3min);
    add(2min, {.coverage = Coverage{.unflushed_queues = 1}});
    const auto last = add(1min, {.coverage = Coverage{.unflushed_queues = 1}});
    CHECK_THAT(run({"status"}).output, Contains("degraded: it may lack messages"));
    CHECK(prune({"--keep-last", "1"}) == Ids{complete, last});
}

TEST_CASE_METHOD(Verified, "--keep-tag keeps tagged backups, and those whose tags cannot be read") {
    const Ids ids{add(4min), add(3min), add(2min), add(1min)};
    run({"tag", ids[0], ids[1], "--add", "legal"});
    run({"tag", ids[2], "--add", "other"});
    flip_last_bit(annotation_path(open(), ids[1], "tags"));
    CHECK_THAT(run({"prune", "--dry-run", "--keep-last", "1", "--keep-tag", "legal"}).output,
               Contains(ids[0] + "  keep    tag") && Contains("no rule keeps it"));
    CHECK(prune({"--keep-last", "1", "--keep-tag", "audit,legal"}) == Ids{ids[0], ids[1], ids[3]});
}

TEST_CASE_METHOD(Verified, "an invalid node state deletes nothing") {
    const Ids ids{add(2min), add(1min)};
    for (const char* state : {"{", "[]", R"({"node":"rabbit@here","instance":"1"})"}) {
        CHECK(run({"prune", "--keep-last", "1", "--node-state", state}).exit_code == 2);
    }
    CHECK(open().list() == ids);
}

}  // namespace verdict_cases
