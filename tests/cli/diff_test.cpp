// What came and went between two backups. They are made by hand.
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/cli/samples.hpp"
#include "tests/definitions/snapshot_builder.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace diff_cases {

using namespace hot_backup;
using namespace snapshot_builder;
using Catch::Contains;
using erlang::list;
using harness::run_cli;

namespace {

QueueStatistics counted(const std::string& name, std::uint64_t ready, std::uint64_t bytes) {
    QueueStatistics queue;
    queue.vhost = "/";
    queue.name = name;
    queue.ready = ready;
    queue.unacknowledged = 0;
    queue.bytes = bytes;
    return queue;
}

QueueStatistics stream(const std::string& name, std::uint64_t first, std::uint64_t last) {
    QueueStatistics queue;
    queue.vhost = "/";
    queue.name = name;
    queue.first_offset = first;
    queue.last_offset = last;
    return queue;
}

void add_file(BackupWriter& writer, std::string_view path, const char* kind,
              std::string_view content) {
    auto file = writer.add_file(std::string(path), kind);
    file.append(content);
    file.close();
}

std::string make(const std::filesystem::path& directory, const std::string& instant,
                 std::vector<Term> records, const std::vector<QueueStatistics>& queues) {
    const auto repository = Repository::open_or_create(posix_file_system(), directory);
    const Lock lock(posix_file_system(), directory, "create");
    const auto time = parse_timestamp(instant).value();
    BackupWriter writer(repository, lock, time);
    std::string statistics;
    for (const auto& queue : queues) {
        statistics += to_line(queue);
        records.push_back(
            in_table("rabbit_durable_queue", snapshot_builder::queue("/", queue.name, list({}))));
    }
    records.insert(records.begin(), in_table("rabbit_vhost", vhost("/")));
    add_file(writer, snapshot_path, "metadata", chunk(records));
    add_file(writer, statistics_path, "statistics", statistics);
    Summary summary;
    summary.node = "rabbit@here";
    summary.rabbitmq_version = "4.0.5";
    summary.instant = time;
    writer.publish(summary);
    return writer.id();
}

std::vector<nlohmann::json> lines_of(const harness::CliResult& result, const char* type) {
    auto lines = result.lines;
    std::erase_if(lines, [&](const auto& line) { return line["message_type"] != type; });
    return lines;
}

struct TwoBackups {
    harness::TempDir files;
    std::filesystem::path repository = files / "r";
    std::string first = make(repository, "2026-11-22T07:00:00Z",
                             {in_table("rabbit_user", user("ann")),
                              in_table("rabbit_durable_exchange", exchange("/", "old", list({})))},
                             {counted("orders", 1200, 34'000), counted("same", 5, 50),
                              counted("retired", 7, 70), stream("events", 0, 99)});
    std::string second =
        make(repository, "2026-11-22T08:30:00Z",
             {in_table("rabbit_user", user("ann", {erlang::atom("administrator")})),
              in_table("rabbit_durable_exchange", exchange("/", "new", list({})))},
             {counted("orders", 0, 0), counted("same", 5, 50), counted("young", 1, 10),
              stream("events", 40, 149)});

    harness::CliResult run(std::vector<std::string> arguments) const {
        arguments.insert(arguments.begin(), "diff");
        arguments.insert(arguments.end(), {"-r", repository});
        return run_cli(arguments, {{{"TZ", "UTC0"}}, {}, {}});
    }
};

}  // namespace

TEST_CASE("diff says what came and went, and what became of the messages") {
    const TwoBackups backups;
    const auto result = backups.run({backups.first, backups.second});
    CHECK(result.exit_code == 0);
    CHECK(result.error_output.empty());
    CHECK(result.output == "from " + backups.first +
                               ", 2026-11-22 07:00:00 +00:00\n"
                               "to   " +
                               backups.second +
                               ", 2026-11-22 08:30:00 +00:00: 1 h 30 min later\n"
                               "+ exchange new in /\n"
                               "- exchange old in /\n"
                               "- queue retired in /\n"
                               "+ queue young in /\n"
                               "~ user ann: {\"tags\":[]} -> {\"tags\":[\"administrator\"]}\n"
                               "queue events in /: ~50 messages written, ~40 expired\n"
                               "queue orders in /: ~1200 -> ~0 ready, ~34.0 kB -> ~0 B\n"
                               "queue retired in /: deleted, with ~7 messages\n"
                               "queue young in /: new, with ~1 message\n"
                               "estimated   8 counts are from the broker's statistics (~)\n"
                               "  8 queues: its definition does not name its node\n"
                               "5 definitions and 4 queues differ\n");
}

TEST_CASE("diff --json has both sides of each difference") {
    const TwoBackups backups;
    const auto result = backups.run({backups.first, "--json"});  // the second one is the latest
    CHECK(result.exit_code == 0);
    const auto summary = result.line("summary");
    CHECK(summary["from"] == backups.first);
    CHECK(summary["to"] == backups.second);
    CHECK(summary["from_instant"] == "2026-11-22T07:00:00.000000Z");
    CHECK(summary["added"] == 2);
    CHECK(summary["removed"] == 2);
    CHECK(summary["changed"] == 1);
    CHECK(summary["queues"] == 4);
    CHECK(summary["estimated_counts"] == 8);
    const auto definitions = lines_of(result, "definition");
    REQUIRE(definitions.size() == 5);
    CHECK(definitions[0]["change"] == "added");
    CHECK(definitions[0]["kind"] == "exchange");
    CHECK(definitions[0]["before"].is_null());
    CHECK(definitions[0]["after"]["name"] == "new");
    const auto queues = lines_of(result, "queue");
    REQUIRE(queues.size() == 4);
    CHECK(queues[1]["name"] == "orders");
    CHECK(queues[1]["before"]["messages"] == 1200);
    CHECK(queues[1]["before"]["estimated"] == true);
    CHECK(queues[1]["after"]["ready"] == 0);
    CHECK(queues[2]["after"].is_null());
}

TEST_CASE("diff of the same backup finds nothing, and no password is ever shown") {
    const TwoBackups backups;
    const auto same = backups.run({"latest", "latest"});
    CHECK(same.exit_code == 0);
    CHECK_THAT(same.output, Contains("0 definitions and 0 queues differ"));
    const auto empty = make(backups.repository, "2026-11-22T09:00:00Z", {}, {});
    const auto gone = backups.run({backups.second, empty, "--json"});
    for (const auto& line : lines_of(gone, "definition")) {
        if (line["kind"] == "user") {
            CHECK(line["before"]["password_hash"] == "***");
        }
    }
}

TEST_CASE("diff takes moments, and says what it needs") {
    const TwoBackups backups;
    const auto then = backups.run({"--at", "2026-11-22 07:45", "--json"});
    CHECK(then.exit_code == 0);
    CHECK(then.line("summary")["from"] == backups.first);
    CHECK(then.line("summary")["to"] == backups.second);
    CHECK(backups.run({}).exit_code == 2);
    CHECK(backups.run({"a", "b", "c"}).exit_code == 2);
    CHECK(backups.run({"a", "b", "--at", "07:45"}).exit_code == 2);
    CHECK(backups.run({"20200101"}).exit_code == 10);
}

TEST_CASE("of many queues people see those that changed most") {
    const harness::TempDir files;
    std::vector<QueueStatistics> before;
    std::vector<QueueStatistics> after;
    for (std::uint64_t i = 100; i < 160; ++i) {
        before.push_back(counted("q" + std::to_string(i), 0, 0));
        after.push_back(counted("q" + std::to_string(i), i, 0));
    }
    make(files / "r", "2026-11-22T07:00:00Z", {}, before);
    const auto second = make(files / "r", "2026-11-22T08:00:00Z", {}, after);
    const auto diff = run_cli({"diff", "--at", "2026-11-22T07:30:00Z", second, "-r", files / "r"});
    CHECK_THAT(diff.output, Contains("queue q159 in /") && !Contains("queue q109 in /") &&
                                Contains("10 more queues with smaller or equal changes"));
    const auto all =
        run_cli({"diff", "--at", "2026-11-22T07:30:00Z", second, "--all", "-r", files / "r"});
    CHECK_THAT(all.output, Contains("queue q109 in /"));
}

TEST_CASE("backups of a cluster are compared by the part with the metadata") {
    using namespace cli_test;
    const harness::TempDir files;
    const std::string cid = "20261122T073241.512Z";
    const auto a = make_part(files / "r", cid, "rabbit@a", true);
    const auto b = make_part(files / "r", cid, "rabbit@b", false);
    publish_parts(files / "r", cid, {a, b});
    const auto diff = run_cli({"diff", cid, "latest", "-r", files / "r", "--json"});
    CHECK(diff.exit_code == 0);
    CHECK(diff.line("summary")["from"] == cid);
}

}  // namespace diff_cases
