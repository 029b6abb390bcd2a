// Measures a warm standby beside `restore --target-dir` plus a boot, in one run. The primary has
// the schedule `@every 10s`, and a backlog in a classic queue, a quorum queue and a stream.
//
// Exits with status 1 when a goal is missed.
#include "tests/bench/load.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <CLI/CLI.hpp>

#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <thread>

namespace standby_bench {

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

struct Options {
    std::size_t messages = 1'000'000;
    int seconds = 50;
    std::uint64_t ttl_seconds = 0;
};

constexpr std::size_t backlog_body_size = 500;
const std::vector<std::string> backlog_types{"classic", "quorum", "stream"};

double seconds_since(Clock::time_point begin) {
    return std::chrono::duration<double>(Clock::now() - begin).count();
}

std::vector<std::string> standby_command(const harness::Broker& standby,
                                         const std::string& action) {
    return {"standby", action, "--into", standby.node(), "--json"};
}

nlohmann::json status_of(const harness::Broker& standby) {
    return harness::run_cli(standby_command(standby, "status"), standby.client_options())
        .line("summary");
}

// Returns the ID of the next backup that the standby applies.
std::string await_round(const harness::Broker& standby, const std::string& last) {
    for (;; std::this_thread::sleep_for(500ms)) {
        if (const auto status = status_of(standby);
            !status.is_null() && !status.at("backup").is_null() && status.at("backup") != last) {
            return status.at("backup");
        }
    }
}

// Until a consumer has the first message of each queue.
void serve(const harness::Broker& broker) {
    for (const auto& type : backlog_types) {
        harness::AmqpClient client(broker.amqp_port());
        harness::AmqpTable arguments;
        if (type == "stream") {
            arguments.push_back({"x-stream-offset", {std::string("first")}});
        }
        client.consume(type, 1, {.arguments = arguments});
        client.next_delivery(10min).value();
    }
}

bool report(const char* title, double value, double goal) {
    std::printf("%-52s %7.2f s  %s\n", title, value,
                goal == 0       ? ""
                : value <= goal ? "met"
                                : "MISSED");
    std::fflush(stdout);
    return goal == 0 || value <= goal;
}

bool measure_idle_round(const harness::Broker& standby, const harness::Process& follower,
                        std::string backup) {
    std::vector<double> costs;
    backup = await_round(standby, backup);
    for (int round = 0; round < 3; ++round) {
        const auto before = bench::cpu_seconds(follower.pid());
        backup = await_round(standby, backup);
        costs.push_back(bench::cpu_seconds(follower.pid()) - before);
    }
    return report("CPU time of a round with nothing changed", bench::median(costs), 0.5);
}

bool measure_lag(const harness::Broker& primary, const harness::Broker& standby, int seconds) {
    bench::Load load(primary, {.bytes_per_second = 2e6});
    std::vector<double> lags;
    for (const auto begin = Clock::now(); seconds_since(begin) < seconds;
         std::this_thread::sleep_for(250ms)) {
        lags.push_back(status_of(standby).at("lag_seconds"));
    }
    load.finish();
    report("lag at 2 MB/s, median", bench::median(lags), 0);
    return report("lag at 2 MB/s, maximum", std::ranges::max(lags), 20);
}

void measure_restore(const harness::Broker& primary) {
    const harness::TempDir files;
    const auto begin = Clock::now();
    bench::check(harness::run_cli({"restore", "latest", "-r", primary.repository(), "--target-dir",
                                   files / primary.node()},
                                  {}, 1h),
                 "the restore");
    serve(harness::Broker({.data = files.path(), .node = primary.node()}));
    report("restore --target-dir and boot, until it serves", seconds_since(begin), 0);
}

int run(const Options& options) {
    harness::Broker primary({.configuration = "hot_backup.schedule = @every 10s\n"});
    harness::Broker standby;
    if (options.ttl_seconds > 0) {
        // Without a route for dead letters, the promotion would have no due times to keep.
        harness::AmqpClient client(primary.amqp_port());
        client.declare_queue("dead");
        client.bind_queue("dead", "amq.fanout", "");
        harness::set_policy(
            primary, {.name = "ttl",
                      .pattern = "^(classic|quorum)$",
                      .definition = nlohmann::json{{"message-ttl", options.ttl_seconds * 1000},
                                                   {"dead-letter-exchange", "amq.fanout"}}
                                        .dump()});
    }
    for (const auto& type : backlog_types) {
        bench::fill(primary, type, type, options.messages, backlog_body_size);
    }
    // A scheduled backup may be running.
    harness::wait_for("a backup of the whole backlog", 10min, [&] {
        return harness::create_backup(primary, primary.repository()).exit_code == 0;
    });

    auto follow = standby_command(standby, "follow");
    follow.insert(follow.end(), {"--repository", primary.repository()});
    auto begin = Clock::now();
    const harness::Process follower(harness::cli_path(), follow, standby.client_options());
    const auto first = await_round(standby, "");
    report("first round, which copies the backlog", seconds_since(begin), 0);
    bool all_met = measure_idle_round(standby, follower, first);
    all_met = measure_lag(primary, standby, options.seconds) && all_met;

    // The command of docs/standby.md.
    auto promote = standby_command(standby, "promote");
    promote.emplace_back("--keep-deadlines");
    auto rehearse = promote;
    rehearse.emplace_back("--dry-run");
    report("duration that --dry-run expects",
           harness::run_cli(rehearse, standby.client_options(), 1h)
               .line("summary")
               .at("expected_seconds"),
           0);
    primary.kill9();
    begin = Clock::now();
    bench::check(harness::run_cli(promote, standby.client_options(), 1h), "the promotion");
    serve(standby);
    // A refill has no goal, because its time grows with the backlog.
    const double goal = options.ttl_seconds > 0 ? 0 : 2;
    all_met =
        report("standby promote --keep-deadlines, until it serves", seconds_since(begin), goal) &&
        all_met;
    standby.kill9();
    measure_restore(primary);
    return all_met ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures a warm standby beside a restore");
    app.add_option("--messages", options.messages, "In each of the three queues")
        ->capture_default_str();
    app.add_option("--seconds", options.seconds, "How long the lag is sampled")
        ->capture_default_str();
    app.add_option("--ttl", options.ttl_seconds,
                   "A policy gives the queues this TTL in seconds, and a dead letter exchange");
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace standby_bench
