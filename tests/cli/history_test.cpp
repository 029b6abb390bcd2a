// `history`, mostly on backups made by hand, which have statistics and no queue files to count;
// tests/ui/history.test.js has those of a broker.
#include "sidecar/contents/history/deleted_queues.hpp"
#include "sidecar/contents/history/queue_history.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "tests/cli/on_terminal.hpp"
#include "tests/cli/released.hpp"
#include "tests/cli/samples.hpp"
#include "tests/definitions/snapshot_builder.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <future>
#include <map>

namespace history_cases {

using namespace hot_backup;
using namespace snapshot_builder;
using Catch::Contains;

namespace {

using Depths = std::map<std::string, std::uint64_t>;

// A repository with a backup for each minute from 07:00 on.
struct Backups {
    harness::TempDir files;
    std::filesystem::path directory = files / "r";
    std::filesystem::path cache = files / "cache";
    std::vector<std::string> ids;
    std::function<void(QueueStatistics&)> adjust = [](QueueStatistics&) {};

    void add(const Depths& depths, const std::string& node = "rabbit@here",
             const std::string& identity = "one") {
        const auto repository = Repository::open_or_create(posix_file_system(), directory);
        const Lock lock(posix_file_system(), directory, "create");
        const auto time =
            parse_timestamp("2026-11-22T07:00:00Z").value() + std::chrono::minutes(ids.size());
        BackupWriter writer(repository, lock, time);
        std::vector<Term> records{in_table("rabbit_vhost", vhost("/"))};
        std::string statistics;
        for (const auto& [name, depth] : depths) {
            QueueStatistics counted;
            counted.vhost = "/";
            counted.name = name;
            counted.ready = depth;
            adjust(counted);
            statistics += to_line(counted);
            records.push_back(in_table("rabbit_durable_queue",
                                       snapshot_builder::queue("/", name, erlang::list({}))));
        }
        const auto add_file = [&](std::string_view path, const char* kind, std::string_view text) {
            auto file = writer.add_file(std::string(path), kind);
            file.append(text);
            file.close();
        };
        add_file(snapshot_path, "metadata", chunk(records));
        add_file(statistics_path, "statistics", statistics);
        Summary summary;
        summary.node = node;
        summary.identity.id = identity;
        summary.rabbitmq_version = "4.0.5";
        summary.instant = time;
        summary.stamp = {random_uuid(), sequence_at(time)};
        summary.counts.queues = depths.size();
        writer.publish(summary);
        ids.push_back(writer.id());
    }

    harness::CliResult run(std::vector<std::string> arguments) const {
        arguments.insert(arguments.begin(), "history");
        arguments.insert(arguments.end(), {"-r", directory});
        return harness::run_cli(
            arguments, {{{"TZ", "UTC0"}, {"RABBITMQ_HOT_BACKUP_CACHE_DIR", cache}}, {}, {}});
    }

    // One field of each JSON line of a type.
    std::vector<std::string> column(std::vector<std::string> arguments, const char* type,
                                    const char* key) const {
        arguments.emplace_back("--json");
        std::vector<std::string> values;
        for (const auto& line : run(arguments).lines) {
            if (line["message_type"] == type) {
                values.push_back(line[key]);
            }
        }
        return values;
    }
};

using Texts = std::vector<std::string>;

std::vector<Path> cache_entries(const Path& cache) {
    return {std::filesystem::directory_iterator(cache / "history"), {}};
}

}  // namespace

TEST_CASE("history points out a purge and a deletion, each with a command") {
    Backups backups;
    backups.add({});
    for (const std::uint64_t depth : {1000U, 900U, 1200U, 0U, 2U, 0U, 40U}) {
        backups.add({{"it's", depth}});
    }
    backups.add({});
    backups.add({});
    const auto& ids = backups.ids;

    const auto result = backups.run({"--queue", "it's"});
    CHECK(result.exit_code == 0);
    CHECK(result.error_output.empty());
    CHECK_THAT(result.output, Contains(ids[4] + "  2026-11-22 07:04:00 +00:00  ~0  <- dropped\n") &&
                                  Contains("Dropped from ~1200 to ~0") &&
                                  Contains("-  <- deleted\n") && !Contains(ids[0]));
    CHECK_THAT(result.output, Contains("rabbitmq-hot-backup restore " + ids[3] +
                                       " --into rabbit@here --queue '//it'\\''s' --missing"));
    for (const Texts& names : {Texts{"--queue", "//it's"}, {"--vhost", "/", "--queue", "it's"}}) {
        CHECK(backups.column(names, "fall", "restore_from") == Texts{ids[3], ids[7]});
    }
    CHECK(backups.column(
              {"--queue", "it's", "--since", "2026-11-22 07:02", "--until", "2026-11-22 07:03"},
              "depth", "backup") == Texts{ids[2], ids[3]});
}

TEST_CASE("history refuses what it cannot answer") {
    Backups backups;
    backups.add({{"orders", 1}});
    const auto typo = backups.run({"--queue", "ordres"});
    CHECK(typo.exit_code == 10);
    CHECK_THAT(typo.error_output, Contains("Did you mean //orders?"));
    CHECK(backups.run({"--queue", "orders", "--vhost", "other"}).exit_code == 10);
    CHECK(backups.run({"--queue", "orders", "--source", "rabbit@other"}).exit_code == 10);
    CHECK(backups.run({}).exit_code == 2);
    CHECK(backups.run({"--deleted", "--since", "1 hour ago", "--until", "2 hours ago"}).exit_code ==
          2);
}

TEST_CASE("history never mixes brokers or identities") {
    Backups backups;
    backups.add({{"orders", 500}, {"old", 7}});
    backups.add({{"orders", 0}}, "rabbit@there", "two");
    backups.add({{"orders", 500}, {"old", 7}});
    backups.add({{"orders", 1}}, "rabbit@here", "three");
    const auto& ids = backups.ids;
    CHECK(backups.column({"--queue", "orders"}, "depth", "backup") == Texts{ids[3]});
    CHECK(backups.column({"--queue", "old"}, "depth", "backup") == Texts{ids[0], ids[2]});
    CHECK(backups.column({"--queue", "orders", "--source", "rabbit@there"}, "depth", "backup") ==
          Texts{ids[1]});
    CHECK(backups.column({"--queue", "orders", "--identity", "one"}, "depth", "backup") ==
          Texts{ids[0], ids[2]});
    CHECK(backups.column({"--deleted"}, "queue", "name").empty());
    CHECK_THAT(backups.run({"--queue", "orders"}).error_output,
               Contains("--source one") && Contains("--source rabbit@there"));
}

TEST_CASE("history names damaged backups and recommends an intact one") {
    Backups backups;
    for (const std::uint64_t depth : {100U, 110U, 120U, 0U}) {
        backups.add({{"orders", depth}});
    }
    const auto& ids = backups.ids;
    const auto repository = Repository::open(posix_file_system(), backups.directory);
    cli_test::flip_last_bit(repository.manifest_path(ids[2]));
    Check check;
    check.when = now();
    check.findings = 1;
    record_check(repository, ids[1], CheckKind::verified, check);

    CHECK(backups.column({"--queue", "orders"}, "passed_over", "backup") == Texts{ids[2]});
    CHECK(backups.column({"--queue", "orders"}, "fall", "restore_from") == Texts{ids[0]});
    CHECK_THAT(backups.run({"--queue", "orders"}).output, Contains("~110  corrupt"));
}

TEST_CASE("history --deleted has each deleted queue with its last backup") {
    Backups backups;
    backups.add({{"early", 1}, {"late", 2}, {"back", 3}});
    backups.add({{"late", 20}});
    backups.add({{"back", 0}});
    const auto& ids = backups.ids;
    CHECK(backups.column({"--deleted"}, "queue", "name") == Texts{"late", "early"});
    CHECK(backups.column({"--deleted"}, "queue", "backup") == Texts{ids[1], ids[0]});
    CHECK(backups.column({"--deleted", "--all"}, "queue", "name") ==
          Texts{"back", "late", "early"});
    CHECK(backups.column({"--deleted", "--vhost", "other"}, "queue", "name").empty());
}

TEST_CASE("history counts a cluster's backups in the queue's files") {
    const cli_test::ReleasedSample cluster("cluster");
    for (const char* queue : {"classic", "quorum"}) {
        const auto result = cluster.run({"history", "--queue", queue});
        REQUIRE(result.lines.size() == 3);
        CHECK(result.lines[0]["messages"] == 10);
        CHECK(result.lines[1]["messages"] == 20);
        CHECK(result.line("summary")["estimated"] == 0);
    }
}

TEST_CASE("the sampler starts with the newest backups and with drops, and counts what it skips") {
    Backups backups;
    for (int minute = 0; minute < 30; ++minute) {
        backups.add(minute <= 10 ? Depths{{"orders", 50}} : Depths{});
    }
    const std::vector repositories{Repository::open(posix_file_system(), backups.directory)};
    const auto origins = read_origins(repositories.front()).readable;
    const BackupSeries series{repositories, lineages_of(origins).front().backups, ReadBudget{}};
    std::vector<std::size_t> read;
    BackupSampler sampler(series,
                          [&](std::size_t index, const auto&, bool) { read.push_back(index); });
    auto order = sampler.order();
    REQUIRE(order.size() == 30);
    order.resize(11);
    CHECK(order == std::vector<std::size_t>{29, 28, 27, 26, 25, 24, 23, 22, 10, 11, 0});

    sampler.sample(ReadDeadline(series.budget));
    CHECK(read == std::vector<std::size_t>{29});
    CHECK(sampler.unread_between(0, 29) == 15U);
    CHECK(read_queue_history(series, {{"/", "orders"}}).unread == 29);
    CHECK(find_deleted_queues(series, false).unread == 29);
}

TEST_CASE("history is the same with an empty, full, corrupt, shared or unusable cache") {
    Backups backups;
    backups.add({{"orders", 500}, {"old", 7}});
    backups.add({{"orders", 600}, {"old", 7}});
    backups.add({{"orders", 0}});
    const auto print = [&] {
        return backups.run({"--queue", "orders"}).output + backups.run({"--deleted"}).output;
    };
    const auto expected = backups.run({"--queue", "orders", "--exact"}).output +
                          backups.run({"--deleted", "--exact"}).output;
    REQUIRE_THAT(expected, Contains("Dropped from ~600") && Contains("//old"));
    CHECK(!std::filesystem::exists(backups.cache));

    auto other = std::async(std::launch::async, print);
    CHECK(print() == expected);
    CHECK(other.get() == expected);
    CHECK(cache_entries(backups.cache).size() == 5);  // three backups and two sets of names
    for (const auto& entry : cache_entries(backups.cache)) {
        const auto intact = harness::read_file(entry);
        cli_test::flip_last_bit(entry);
        CHECK(print() == expected);
        std::filesystem::resize_file(entry, 10);
        CHECK(print() == expected);
        CHECK(harness::read_file(entry) == intact);
    }
    backups.cache = backups.directory / "repository.json";
    CHECK(print() == expected);
}

TEST_CASE("the history cache follows deletions and reused IDs") {
    Backups backups;
    backups.add({{"orders", 500}});
    backups.add({{"orders", 600}});
    CHECK_THAT(backups.run({"--queue", "orders"}).output, Contains("~600"));
    const auto id = backups.ids.back();
    std::filesystem::remove(backups.directory / "manifests" / (id + ".manifest"));
    backups.ids.pop_back();
    CHECK(backups.column({"--queue", "orders"}, "depth", "backup") == backups.ids);
    backups.add({{"orders", 700}});
    REQUIRE(backups.ids.back() == id);
    CHECK_THAT(backups.run({"--queue", "orders"}).output, Contains("~700") && !Contains("~600"));
}

TEST_CASE("a long history reads only the packs that matter, and the cache hides no known damage") {
    Backups backups;
    backups.adjust = [](QueueStatistics& queue) {
        queue.held_persistent = std::exchange(queue.ready, 1);
    };
    for (std::uint64_t minute = 0; minute < 60; ++minute) {
        backups.add({{"orders", minute <= 40 ? 100 + minute : 5}});
    }
    const auto& ids = backups.ids;
    const auto repository = Repository::open(posix_file_system(), backups.directory);
    const auto lose_pack = [&](std::size_t index) {
        std::filesystem::resize_file(repository.pack_path(ids[index] + ".0001"), pack_header_size);
    };
    const Texts query{"--queue", "orders"};
    const auto expected = backups.run(query).output;
    CHECK_THAT(expected, Contains("Dropped from ~140 to ~5"));

    lose_pack(10);
    CHECK(backups.run(query).output == expected);
    CHECK(backups.column({"--queue", "orders", "--exact"}, "passed_over", "backup") ==
          Texts{ids[10]});
    lose_pack(40);
    CHECK(backups.column(query, "fall", "restore_from") == Texts{ids[39]});
    write_damage_record(repository, ids[10] + ".0001", {});
    CHECK(backups.column(query, "passed_over", "backup") == Texts{ids[10], ids[40]});
}

TEST_CASE("the history cache is encrypted if the repository is, and has a size limit") {
    for (const std::string name : {"chain", "encrypted"}) {
        const cli_test::ReleasedSample sample(name, "be909c6");
        const auto print = [&](const char* size) {
            return harness::run_cli(
                       sample.with_key({"history", "--queue", "quorum", "-r", sample.path()}),
                       {{{"RABBITMQ_HOT_BACKUP_CACHE_DIR", sample / "cache"},
                         {"RABBITMQ_HOT_BACKUP_CACHE_SIZE", size}},
                        {},
                        {}})
                .output;
        };
        const auto contents = [&] {
            std::string all;
            for (const auto& entry : cache_entries(sample / "cache")) {
                all += harness::read_file(entry);
            }
            return all;
        };
        const auto expected = print("1KiB");
        CHECK(contents().empty());
        CHECK(print("1MiB") == expected);
        const auto cached = contents();
        REQUIRE(!cached.empty());
        CHECK((cached.find("quorum") == std::string::npos) == (name == "encrypted"));
        CHECK(print("1MiB") == expected);
        CHECK(contents() == cached);  // a miss would be encrypted with a new nonce
    }
}

TEST_CASE("history on a terminal shows progress, and folds a short table too") {
    Backups backups;
    for (const std::uint64_t depth : {5000U, 5000U, 5000U, 5000U, 5000U, 0U}) {
        backups.add({{"q", depth}});
    }
    const auto shown = cli_test::on_terminal(
        cli_test::shell_command({"history", "--queue", "q", "-r", backups.directory}),
        {.environment = {{"RABBITMQ_HOT_BACKUP_CACHE_DIR", backups.cache}}});
    CHECK_THAT(shown.output, Contains("list queues: 1 of 6 backups") &&
                                 Contains("the same in 3 more backups") && Contains("<- dropped") &&
                                 !Contains(backups.ids[2]));
    CHECK_THAT(backups.run({"--queue", "q"}).output, Contains(backups.ids[2]));
    backups.add({});
    CHECK(backups.column({"--exact"}, "queue", "name") == Texts{"q"});
}

}  // namespace history_cases
