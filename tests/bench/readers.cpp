// Measures the queue readers beside --boot, in one run: a node has a million messages of 1 KiB in
// each of a classic queue, a quorum queue and a stream, and a queue of 100 of each type.
//
// Exits with status 1 when a goal is missed.
#include "tests/bench/load.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <filesystem>
#include <functional>
#include <limits>
#include <string>
#include <vector>

namespace readers_bench {

namespace {

struct Options {
    std::size_t messages = 1'000'000;
    int rounds = 5;
    int boot_rounds = 1;
    std::filesystem::path repository;
};

constexpr std::size_t body_size = 1024;
constexpr std::size_t small_queue = 100;
constexpr double no_goal = std::numeric_limits<double>::infinity();

struct Cost {
    double seconds = no_goal;
    double megabytes_read = no_goal;
    double peak_megabytes = 150;
};

struct Task {
    std::string title;
    std::vector<std::string> arguments;
    Cost goal;
    std::function<void()> clean_up = [] {};
    // Takes minutes, so such a task runs once, and not with --boot.
    std::function<void()> prepare = {};
};

// The kernel adds what a child has read to the counter of the shell that waits for it.
Cost run_once(const std::vector<std::string>& arguments, const harness::Broker& target) {
    std::vector<std::string> shell{"-c",
                                   R"("$@" > /dev/null && sed -n 's/^rchar: //p' /proc/$$/io)",
                                   "sh", harness::cli_path()};
    shell.insert(shell.end(), arguments.begin(), arguments.end());
    const auto result = harness::run("sh", shell, target.client_options(), std::chrono::hours(1));
    bench::check(result, arguments.front());
    return {result.wall.count(), std::stod(result.output) / 1e6,
            static_cast<double>(result.peak_rss_kib) * 1024 / 1e6};
}

Cost measure(const Task& task, const std::vector<std::string>& arguments, int rounds,
             const harness::Broker& target) {
    std::vector<double> seconds;
    std::vector<double> read;
    std::vector<double> peak;
    if (task.prepare) {
        task.prepare();
        rounds = 1;
    }
    for (int round = 0; round < rounds; ++round) {
        const auto cost = run_once(arguments, target);
        task.clean_up();
        seconds.push_back(cost.seconds);
        read.push_back(cost.megabytes_read);
        peak.push_back(cost.peak_megabytes);
    }
    return {bench::median(seconds), bench::median(read), bench::median(peak)};
}

void print(const std::string& title, const Cost& cost, const char* verdict) {
    std::printf("%-40s %8.2f s %8.1f MB read %6.0f MB of memory  %s\n", title.c_str(), cost.seconds,
                cost.megabytes_read, cost.peak_megabytes, verdict);
    std::fflush(stdout);
}

void make_backup(const Options& options, const std::filesystem::path& repository) {
    harness::Broker source;
    for (const std::string type : {"classic", "quorum", "stream"}) {
        std::printf("Filling the queues of type %s ...\n", type.c_str());
        std::fflush(stdout);
        bench::fill(source, "large." + type, type, options.messages, body_size);
        bench::fill(source, "small." + type, type, small_queue, body_size);
    }
    bench::check(harness::run_cli(harness::create_arguments(source, repository),
                                  source.client_options(), std::chrono::hours(1)),
                 "the backup");
}

// The queue is complete but for its first ten messages.
Task missing_task(const std::string& type, const harness::Broker& target,
                  const std::filesystem::path& repository) {
    const std::string large = "large." + type;
    const std::vector<std::string> restore{"restore",     "latest",  "--into",
                                           target.node(), "--queue", "//" + large};
    Task task{"--missing, 10 of " + large, restore, {.seconds = 10}};
    task.arguments.emplace_back("--missing");
    task.prepare = [&target, restore, repository] {
        auto all_but_ten = restore;
        all_but_ten.insert(all_but_ten.end(),
                           {"--message", "11-4000000000", "--repository", repository});
        run_once(all_but_ten, target);
    };
    task.clean_up = [&target, large] {
        harness::AmqpClient(target.amqp_port()).delete_queue(large);
    };
    return task;
}

std::vector<Task> tasks_for(const std::string& type, const harness::Broker& target,
                            const std::filesystem::path& repository) {
    const std::string small = "small." + type;
    return {
        {"first message of " + small,
         {"messages", "latest", "--queue", "//" + small, "--count", "1"},
         {.seconds = 0.2, .megabytes_read = 20}},
        {"restore --into of " + small,
         {"restore", "latest", "--into", target.node(), "--queue", "//" + small},
         {.seconds = 1},
         [&target, small] { harness::AmqpClient(target.amqp_port()).delete_queue(small); }},
        {"--grep through large." + type,
         {"messages", "latest", "--queue", "//large." + type, "--grep", "in no message"},
         {.seconds = 5}},
        missing_task(type, target, repository),
    };
}

int run(const Options& options) {
    const harness::Broker target;
    const auto repository = options.repository.empty() ? target.repository() : options.repository;
    if (!std::filesystem::exists(repository)) {
        make_backup(options, repository);
    }
    bool all_met = true;
    for (const std::string type : {"classic", "quorum", "stream"}) {
        for (const auto& task : tasks_for(type, target, repository)) {
            auto arguments = task.arguments;
            arguments.insert(arguments.end(), {"--repository", repository});
            const auto cost = measure(task, arguments, options.rounds, target);
            const bool met = cost.seconds <= task.goal.seconds &&
                             cost.megabytes_read <= task.goal.megabytes_read &&
                             cost.peak_megabytes <= task.goal.peak_megabytes;
            print(task.title, cost, met ? "met" : "MISSED");
            all_met = all_met && met;
            // A boot costs the same for each type.
            if (type == "quorum" && options.boot_rounds > 0 && !task.prepare) {
                arguments.emplace_back("--boot");
                print("  with --boot", measure(task, arguments, options.boot_rounds, target), "");
            }
        }
    }
    return all_met ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the queue readers beside --boot");
    app.add_option("--messages", options.messages, "In each large queue")->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    app.add_option("--boot-rounds", options.boot_rounds)->capture_default_str();
    app.add_option("--repository", options.repository, "Keep the backup there, and reuse it");
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace readers_bench
