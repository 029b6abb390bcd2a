// How commands report the messages that a backup lacks or may lack.
#include "sidecar/backup/queue_statistics_file.hpp"
#include "tests/cli/check_items.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace coverage_cases {

using Catch::Contains;
using Catch::StartsWith;
using hot_backup::Coverage;

namespace {

// A backup whose broker held 1,234 messages.
class Covered {
public:
    explicit Covered(const std::optional<Coverage>& coverage) {
        cli_test::make_backup(files_ / "repository", {.coverage = coverage});
    }

    harness::CliResult run(std::vector<std::string> arguments) const {
        arguments.insert(arguments.end(), {"--repository", files_ / "repository"});
        return harness::run_cli(arguments, {.environment = {{"SYS_PREFIX", files_.path()}}});
    }
    nlohmann::json json(const std::string& command) const {
        return run({command, "--json"}).line("summary")["coverage"];
    }
    std::string check() const {
        return cli_test::check_item(run({"check", "--offline", "--json"}), "messages");
    }
    std::string target() const { return files_ / "rabbit@here"; }

private:
    harness::TempDir files_;
};

}  // namespace

TEST_CASE("omitted transient messages are reported with their largest queues") {
    Coverage coverage;
    for (int queue = 0; queue < 10; ++queue) {
        coverage.add_omitted({"/", "small" + std::to_string(queue), 1});
    }
    coverage.add_omitted({"shop", "mail\n", 24});
    coverage.add_omitted({"/", "orders", 200});
    const Covered backup(coverage);
    const auto omits =
        Contains("omits 234 transient messages of 12 durable queues: orders (200), ");
    CHECK_THAT(backup.run({"show"}).output, omits && Contains("mail\\x0a in vhost shop (24)") &&
                                                Contains("2 more queues") &&
                                                Contains("--transient"));
    CHECK_THAT(backup.check(), StartsWith("warning") && omits);
    CHECK_THAT(backup.run({"list"}).output, Contains("~1000 "));
    CHECK(backup.json("list")["transient_omitted"] == 234);
    CHECK_FALSE(backup.json("list").contains("largest_omitted"));
    CHECK(backup.json("show")["largest_omitted"][0]["name"] == "orders");
    CHECK(backup.json("show")["notices"][0]["kind"] == "transient_omitted");

    CHECK_THAT(backup.run({"restore", "latest", "--target-dir", backup.target(), "--dry-run"})
                   .error_output,
               omits);
    const auto restored = backup.run({"restore", "latest", "--target-dir", backup.target()});
    CHECK(restored.exit_code == 0);
    CHECK_THAT(restored.error_output, omits);
    CHECK_THAT(restored.output, Contains("~1000 messages") && !Contains("--missing"));
}

TEST_CASE("a backup has the count of its queues everywhere, although the statistics lag") {
    const Covered backup(Coverage{.included = 195});
    CHECK_THAT(backup.run({"list"}).output, Contains("~195 "));
    CHECK_THAT(backup.run({"check", "--offline"}).output, Contains("about 195 of 195 messages"));
    CHECK_THAT(backup.run({"restore", "latest", "--target-dir", backup.target()}).output,
               Contains("~195 messages"));
}

TEST_CASE("a stream is counted by its offsets, which do not lag") {
    hot_backup::QueueStatistics stream;
    stream.ready = 0;
    stream.first_offset = 5;
    stream.last_offset = 14;
    hot_backup::QueueStatisticsFile statistics;
    statistics.add(stream);
    CHECK(statistics.total_with({}) == 10);
}

TEST_CASE("--transient is not recommended for a backup that was created with it") {
    Coverage coverage{.transient_requested = true};
    coverage.add_omitted({"/", "orders", 5000});
    const Covered backup(coverage);
    CHECK_THAT(backup.run({"show"}).output, Contains("were requested") && !Contains("--transient"));
    // The statistics are older than the queue's own count.
    CHECK_THAT(backup.run({"list"}).output, Contains("~0 "));
}

TEST_CASE(
    "unflushed queues are a warning; dead letters are notes, and so are uncounted queues except in "
    "check") {
    const Covered unflushed(Coverage{.unflushed_queues = 1});
    CHECK_THAT(unflushed.run({"show"}).output, Contains("WARNING") && Contains("1 queue that"));
    CHECK_THAT(unflushed.check(), StartsWith("warning") && Contains("flush"));

    const Covered noted(Coverage{.uncounted_queues = 2, .dead_letters_at_risk = 3});
    CHECK_THAT(noted.run({"show"}).output, Contains("2 idle queues") &&
                                               Contains("collect_statistics") &&
                                               Contains("3 messages dead-lettered") &&
                                               Contains("at-least-once") && !Contains("WARNING"));
    CHECK_THAT(noted.check(), StartsWith("warning: 2 idle queues"));
}

TEST_CASE("only a backlog in non-durable queues is a warning") {
    CHECK_THAT(Covered(Coverage{.non_durable = 2, .in_transit = 2}).check(),
               StartsWith("ok") && Contains("2 messages"));
    CHECK_THAT(Covered(Coverage{.non_durable = 3, .in_transit = 2}).check(), StartsWith("warning"));
}

TEST_CASE("the verdict prefers the queues' own counts to the statistics") {
    CHECK_THAT(Covered(Coverage{.included = 7}).run({"check", "--offline"}).output,
               Contains("7 of 7 messages"));
    Coverage cluster{.included = 7};
    cluster.add({.included = 1});
    CHECK(cluster.included == 8U);
    cluster.add({});
    CHECK_FALSE(cluster.included);
}

TEST_CASE("a node restore fails if requested messages are omitted, and names a backup with them") {
    const harness::TempDir files;
    const auto repository = files / "repository";
    const auto complete = cli_test::make_backup(repository, {.coverage = Coverage{}});
    Coverage coverage{.transient_requested = true};
    // A queue that was not counted has 0.
    coverage.add_omitted({"/", "jobs", GENERATE(0U, 30U)});
    cli_test::make_backup(repository, {.coverage = coverage});
    cli_test::make_backup(repository, {.coverage = coverage});
    const auto restored = harness::run_cli(
        {"restore", "latest", "--target-dir", files / "rabbit@here", "--repository", repository},
        {.environment = {{"SYS_PREFIX", files.path()}}});
    CHECK(restored.exit_code == 1);
    CHECK_THAT(restored.error_output,
               Contains("of 1 durable queue: jobs (") && Contains("omits nothing is " + complete));
    CHECK(std::filesystem::exists(files / "rabbit@here"));
}

TEST_CASE("a backup is as old as the start of its transient export") {
    using std::chrono::seconds;
    const auto started = hot_backup::now();
    hot_backup::BackupSummary summary;
    summary.started = started;
    summary.instant = started + seconds(9);
    CHECK(oldest_read(summary) == summary.instant);
    summary.coverage = Coverage{};
    CHECK(oldest_read(summary) == summary.instant);
    summary.coverage->transient_requested = true;
    CHECK(oldest_read(summary) == started);
    for (const int second : {5, 3, 4}) {
        summary.coverage->add({.transient_read = started + seconds(second)});
    }
    summary.coverage->add({});
    CHECK(oldest_read(summary) == started + seconds(3));
    CHECK(Covered(summary.coverage).json("list")["transient_read"] ==
          hot_backup::to_text(started + seconds(3)));
}

TEST_CASE("a complete backup has no notices, and an older one claims nothing") {
    const Covered complete(Coverage{});
    CHECK(complete.json("show").at("notices").empty());
    CHECK_THAT(complete.check(), StartsWith("ok"));

    const Covered older(std::nullopt);
    CHECK(older.json("show").is_null());
    CHECK_THAT(older.check(), StartsWith("skipped"));
    CHECK_THAT(older.run({"list"}).output, Contains("~1234 "));
}

TEST_CASE("a stopped node has no transient messages to back up") {
    const Covered backup(std::nullopt);
    const auto result = backup.run({"create", "--from-directory", backup.target(), "--transient"});
    CHECK(result.exit_code == 2);
    CHECK_THAT(result.error_output, Contains("--transient"));
}

}  // namespace coverage_cases
