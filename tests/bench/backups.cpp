// Measures what a repository costs with its size. For a backup of very many queues, the node is a
// directory that looks like one, and the plugin a double. The commands run on thousands of replayed
// backups of a real broker with quorum queues.
#include "sidecar/backup/backup.hpp"
#include "sidecar/base/text.hpp"
#include "tests/backup/plugin_double.hpp"
#include "tests/bench/load.hpp"
#include "tests/bench/replayed_backups.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace backups_bench {

namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

struct Options {
    std::size_t queues = 20'000;
    std::size_t written = 300;
    std::size_t backups = 10'000;
    std::size_t rounds = 5;
    std::size_t quorum_queues = 300;
    bool skip_periods = false;
};

double seconds_since(Clock::time_point begin) {
    return std::chrono::duration<double>(Clock::now() - begin).count();
}

// The directory of a node with classic queues, each of which has some files.
class Node {
public:
    explicit Node(std::size_t queues) {
        for (std::size_t queue = 0; queue < queues; ++queue) {
            fs::create_directories(directory_of(queue));
            std::ofstream(directory_of(queue) / ".queue_name") << "VHOST: /\nQUEUE: " << queue;
            write(queue);
        }
    }

    void write(std::size_t queue) {
        std::ofstream(directory_of(queue) / "journal.jif", std::ios::app) << "a confirmed message";
    }

    std::string directory() const { return directory_.path().string(); }

private:
    fs::path directory_of(std::size_t queue) const {
        const auto name = std::to_string(queue * 2'654'435'761U % 4'294'967'296U);
        return directory_.path() / "msg_stores" / "vhosts" / "628WB79CIFDYO9LJI6DKMI09L" /
               "queues" / ("3QZ84F9WKD1V2N0J6X" + name);
    }

    harness::TempDir directory_;
};

// One backup after the other, of a node that remembers them.
class Series {
public:
    explicit Series(const Node& node) {
        behaviour_.payloads = engine_test::small_snapshot();
        behaviour_.data_dir = node.directory();
    }

    // Returns the seconds it took.
    double back_up() {
        const auto record = std::make_shared<engine_test::Record>();
        hot_backup::Broker broker(std::make_unique<engine_test::PluginDouble>(behaviour_, record));
        const auto begin = Clock::now();
        hot_backup::back_up(broker, hot_backup::posix_file_system(), {directory(), {}, {}, {}}, {});
        const double seconds = seconds_since(begin);
        behaviour_.published = {record->published.value()};
        behaviour_.repository_id = record->remembered;
        return seconds;
    }

    const fs::path& directory() const { return directory_; }

private:
    const harness::TempDir files_;
    const fs::path directory_ = files_ / "repository";
    engine_test::Behaviour behaviour_;
};

template <class Step>
double median_of(std::size_t rounds, Step step) {
    std::vector<double> times;
    for (std::size_t round = 0; round < rounds; ++round) {
        times.push_back(step());
    }
    return bench::median(std::move(times));
}

void tell(const std::string& what, double seconds) {
    std::printf("%s: %.3f s\n", what.c_str(), seconds);
    std::fflush(stdout);
}

void measure_queues(const Options& options) {
    Node node(options.queues);
    Series series(node);
    tell("the first of " + std::to_string(options.queues) + " queues", series.back_up());
    tell("nothing changed", median_of(options.rounds, [&] { return series.back_up(); }));
    tell(std::to_string(options.written) + " queues written",
         median_of(options.rounds, [&, next = std::size_t{0}]() mutable {
             for (std::size_t count = 0; count < options.written; ++count) {
                 node.write(next++ % options.queues);
             }
             return series.back_up();
         }));
}

double time_command(const fs::path& repository, std::vector<std::string> arguments,
                    const harness::ProcessOptions& options = {}) {
    arguments.insert(arguments.end(), {"--repository", repository.string()});
    const auto result = harness::run_cli(arguments, options, std::chrono::minutes(30));
    bench::check(result, arguments.front());
    return result.wall.count();
}

double create(const harness::Broker& broker, const fs::path& repository) {
    const auto result = harness::create_backup(broker, repository);
    bench::check(result, "the backup");
    return result.wall.count();
}

void measure_create(const harness::Broker& broker, const fs::path& repository,
                    const Options& options) {
    const harness::TempDir other;
    std::vector<double> among_few;
    std::vector<double> among_all;
    for (std::size_t round = 0; round < 3 * options.rounds; ++round) {
        among_few.push_back(create(broker, other.path()));
        among_all.push_back(create(broker, repository));
    }
    tell("create in a new repository", bench::median(among_few));
    tell("create in this one", bench::median(among_all));
}

void write_repository(const harness::Broker& broker, const fs::path& repository,
                      const Options& options) {
    const harness::TempDir source;
    const bench::Replay replay{source.path(), "q1", options.backups};
    bench::fill_in_turns(broker, bench::numbered_queues("q", options.quorum_queues), "quorum", 500,
                         replay.body_size);
    create(broker, replay.source);
    bench::fill(broker, replay.queue, "quorum", replay.backups * replay.messages_per_backup,
                replay.body_size);
    create(broker, replay.source);
    bench::replay_backups(replay, repository);
}

void measure_queries(const fs::path& repository, const Options& options) {
    const harness::TempDir cache;
    const harness::ProcessOptions cached{
        {{"RABBITMQ_HOT_BACKUP_CACHE_DIR", cache.path().string()}}, {}, {}};
    tell("history with an empty cache",
         time_command(repository, {"history", "--queue", "q1"}, cached));
    const std::vector<std::vector<std::string>> commands{
        {"history", "--queue", "q1"}, {"history", "--queue", "q2"},
        {"history", "--deleted"},     {"list"},
        {"list", "--json"},           {"prune", "--keep-last", "1", "--dry-run"}};
    for (const auto& command : commands) {
        tell(hot_backup::joined(command, " "),
             median_of(options.rounds, [&] { return time_command(repository, command, cached); }));
    }
}

void measure_periods(const harness::Broker& broker, const fs::path& repository) {
    for (const std::string queue : {"q1", "q2"}) {
        tell("search in " + queue,
             time_command(repository, {"search", "not in any message", "--queue", queue}));
        tell("restore --since --dry-run of " + queue,
             time_command(repository,
                          {"restore", "--since", "2020-01-01 00:00", "--queue", queue, "--dry-run",
                           "--into", broker.node()},
                          broker.client_options()));
    }
}

void measure_backups(const Options& options) {
    // The replay needs a single write-ahead log. Ra ends its first one at 50 to 100 % of this size.
    const harness::Broker broker({.plugins = {"rabbitmq_management"},
                                  .configuration = "raft.wal_max_size_bytes = 2000000000\n"});
    const harness::TempDir files;
    const auto repository = files / "repository";
    write_repository(broker, repository, options);
    measure_queries(repository, options);
    if (!options.skip_periods) {
        measure_periods(broker, repository);
    }
    measure_create(broker, repository, options);
    tell("delete", median_of(options.rounds, [&] {
             return time_command(repository, {"delete", "latest"});
         }));
    const auto left =
        hot_backup::Repository::open(hot_backup::posix_file_system(), repository).list().size();
    tell("prune of a tenth",
         time_command(repository, {"prune", "--keep-last", std::to_string(left - left / 10)}));
    tell("prune of the rest", time_command(repository, {"prune", "--keep-last", "1"}));
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures what many queues and many backups cost");
    app.add_option("--queues", options.queues, "0: leave that out")->capture_default_str();
    app.add_option("--written", options.written, "queues between two backups")
        ->capture_default_str();
    app.add_option("--backups", options.backups, "0: leave that out")->capture_default_str();
    app.add_option("--quorum-queues", options.quorum_queues, "in those backups")
        ->capture_default_str();
    app.add_flag("--skip-periods", options.skip_periods, "leave out search and restore --since");
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    if (options.queues > 0) {
        measure_queues(options);
    }
    if (options.backups > 0) {
        measure_backups(options);
    }
    return 0;
}

}  // namespace backups_bench
