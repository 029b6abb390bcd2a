// Measures what a repository costs with its size: a backup of a node with many queues while little
// changes, and the commands of those who look after thousands of backups. The node is a directory
// that looks like one, and the plugin a double: no broker could write so much in an evening.
#include "sidecar/backup/backup.hpp"
#include "sidecar/repository/annotations.hpp"
#include "tests/backup/plugin_double.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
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
    std::string repository;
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
    explicit Series(const Node& node, const fs::path& kept = {})
        : directory_(kept.empty() ? files_ / "repository" : fs::absolute(kept)) {
        behaviour_.payloads = engine_test::small_snapshot();
        behaviour_.data_dir = node.directory();
    }

    // Returns the seconds it took.
    double back_up() {
        const auto record = std::make_shared<engine_test::Record>();
        hot_backup::Broker broker(std::make_unique<engine_test::PluginDouble>(behaviour_, record));
        const auto begin = Clock::now();
        const auto made = hot_backup::back_up(broker, hot_backup::posix_file_system(),
                                              {directory(), {}, {}, {}}, {});
        const double seconds = seconds_since(begin);
        // As the schedule leaves it.
        record_check(hot_backup::Repository::open(hot_backup::posix_file_system(), directory()),
                     made.id, hot_backup::CheckKind::verified,
                     {hot_backup::now(), 0, 1, 1, "0.1.0", ""});
        behaviour_.published = {record->published.value()};
        behaviour_.repository_id = record->remembered;
        return seconds;
    }

    const fs::path& directory() const { return directory_; }

private:
    const harness::TempDir files_;
    const fs::path directory_;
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

double run(const Series& series, std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--repository", series.directory().string()});
    const auto result = harness::run_cli(arguments, {}, std::chrono::minutes(10));
    bench::check(result, arguments.front());
    return result.wall.count();
}

double create(const harness::Broker& broker, const fs::path& repository) {
    const auto result = harness::create_backup(broker, repository);
    bench::check(result, "the backup");
    return result.wall.count();
}

void measure_create(const harness::Broker& broker, const Series& series, const Options& options) {
    const harness::TempDir other;
    std::vector<double> among_few;
    std::vector<double> among_all;
    for (std::size_t round = 0; round < 3 * options.rounds; ++round) {
        among_few.push_back(create(broker, other.path()));
        among_all.push_back(create(broker, series.directory()));
    }
    tell("create in a new repository", bench::median(among_few));
    tell("create in this one", bench::median(among_all));
}

// What the page asks for its first view.
void measure_page(const harness::Broker& broker, const Series& series, const Options& options) {
    broker.eval("application:set_env(rabbitmq_hot_backup, repository, \"" +
                series.directory().string() + "\").");
    // What changed within a minute of the last change is read again: by a schedule one backup,
    // here hundreds.
    std::this_thread::sleep_for(std::chrono::minutes(1));
    run(series, {"delete", "latest"});
    const auto view = [&] {
        const auto begin = Clock::now();
        for (const std::string path :
             {"timeline", "status", "jobs", "settings", "backups?page=1&page_size=60",
              "backups?page=2&page_size=60"}) {
            const auto answer = harness::HttpClient(broker.management_port())
                                    .request("GET", "/api/hot-backup/" + path);
            if (answer.status != 200) {
                throw std::runtime_error(answer.body);
            }
        }
        return seconds_since(begin);
    };
    tell("the page, before the node has read the list", view());
    tell("the page", median_of(options.rounds, view));
    tell("the page after a backup", median_of(options.rounds, [&] {
             create(broker, series.directory());
             run(series, {"verify", "latest"});
             return view();
         }));
}

void measure_backups(const Options& options) {
    Node node(10);
    Series series(node, options.repository);
    for (std::size_t backup = 0; backup < options.backups; ++backup) {
        node.write(backup % 10);
        series.back_up();
    }
    tell("list", median_of(options.rounds, [&] { return run(series, {"list"}); }));
    tell("list --json", median_of(options.rounds, [&] { return run(series, {"list", "--json"}); }));
    const harness::Broker broker({.plugins = {"rabbitmq_management"}});
    measure_page(broker, series, options);
    measure_create(broker, series, options);
    tell("delete", median_of(options.rounds, [&] { return run(series, {"delete", "latest"}); }));
    const auto left =
        hot_backup::Repository::open(hot_backup::posix_file_system(), series.directory())
            .list()
            .size();
    tell("prune of a tenth",
         run(series, {"prune", "--keep-last", std::to_string(left - left / 10)}));
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures what many queues and many backups cost");
    app.add_option("--queues", options.queues, "0: leave that out")->capture_default_str();
    app.add_option("--written", options.written, "queues between two backups")
        ->capture_default_str();
    app.add_option("--backups", options.backups, "0: leave that out")->capture_default_str();
    app.add_option("--repository", options.repository,
                   "one that is kept, and added to by the next run");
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
