// Measures how much longer confirms take during a scheduled backup than between two of them, with
// pacing and without it, in turns.
#include "tests/bench/load.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <CLI/CLI.hpp>

#include <array>
#include <cstdio>
#include <sstream>
#include <thread>

namespace latency_bench {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::system_clock;

struct Options {
    double megabytes_per_second = 20;
    int interval = 10;
    int rounds = 7;
    std::string queue_type = "stream";
};

// A backup with its verification, and the idle time before it.
struct Round {
    bool paced = false;
    Clock::time_point idle, begin, end;
};

// The times of the schedule's jobs that were requested since then.
bench::Period jobs_since(const harness::Broker& broker, Clock::time_point since) {
    const auto times = broker.eval(
        "Jobs = [J || #{requested := R} = J <- rabbit_hot_backup_jobs:history(), R >= " +
        std::to_string(since.time_since_epoch() / 1ms) +
        "], [done] = lists:usort([S || #{state := S} <- Jobs]), "
        "iolist_to_binary(io_lib:format(\"~b ~b\", "
        "[maps:get(requested, lists:last(Jobs)), maps:get(finished, hd(Jobs))])).");
    std::int64_t begin = 0;
    std::int64_t end = 0;
    std::istringstream(times.as<erlang::Binary>()->bytes) >> begin >> end;
    return {Clock::time_point(begin * 1ms), Clock::time_point(end * 1ms)};
}

std::vector<Round> follow_schedule(const harness::Broker& broker, const Options& options) {
    std::vector<Round> rounds;
    broker.eval("application:set_env(rabbitmq_hot_backup, schedule, \"@every " +
                std::to_string(options.interval) + "s\").");
    // Between two runs: the schedule's next one is not overdue.
    const auto next_due = [&] {
        std::int64_t due = 0;
        harness::wait_for("the end of a scheduled backup", 10min, [&] {
            std::this_thread::sleep_for(200ms);
            const auto next = broker.eval(
                "case rabbit_hot_backup_schedule:status() of "
                "#{backup := #{running := false, next := N}} -> integer_to_binary(N); "
                "_ -> <<\"0\">> end.");
            due = std::stoll(next.as<erlang::Binary>()->bytes);
            return Clock::time_point(due * 1s) > Clock::now();
        });
        return Clock::time_point(due * 1s);
    };
    auto idle = Clock::now();
    auto due = next_due();
    for (int number = 0; number <= 2 * options.rounds; ++number) {
        const bool paced = number % 2 == 0;
        // Any rate limit turns pacing off, and this one limits nothing.
        broker.eval(std::string("application:set_env(rabbitmq_hot_backup, rate_limit, ") +
                    (paced ? "0" : "1 bsl 40") + ").");
        std::this_thread::sleep_until(due);
        const auto next = next_due();
        const auto jobs = jobs_since(broker, due);
        // The first one has less than an interval's messages.
        if (number > 0) {
            rounds.push_back({paced, idle, jobs.begin, jobs.end});
        }
        idle = Clock::now();
        due = next;
    }
    return rounds;
}

// Returns whether the goals are met.
bool report(const std::vector<bench::Confirmed>& confirmed, const std::vector<Round>& rounds,
            bool paced) {
    enum : std::size_t { took, median_in, tail_in, median_out, tail_out, columns };
    std::array<std::vector<double>, columns> figures;
    for (const Round& round : rounds) {
        if (round.paced != paced) {
            continue;
        }
        std::vector<double> during;
        std::vector<double> between;
        for (const auto& message : confirmed) {
            const auto sent = message.at - std::chrono::duration<double>(message.latency);
            if (sent >= round.idle && sent <= round.end) {
                (message.at >= round.begin ? during : between).push_back(message.latency * 1000);
            }
        }
        figures[took].push_back(std::chrono::duration<double>(round.end - round.begin).count());
        figures[median_in].push_back(bench::median(during));
        figures[tail_in].push_back(bench::percentile(during, 0.99));
        figures[median_out].push_back(bench::median(between));
        figures[tail_out].push_back(bench::percentile(between, 0.99));
    }
    const auto figure = [&](std::size_t column) { return bench::median(figures.at(column)); };
    const double median_ratio = figure(median_in) / figure(median_out);
    const double tail_ratio = figure(tail_in) / figure(tail_out);
    std::printf("| %s | %.1f s | %.2f, %.1f | %.2f, %.1f | %.2f, %.2f |\n",
                paced ? "paced" : "not paced", figure(took), figure(median_in), figure(tail_in),
                figure(median_out), figure(tail_out), median_ratio, tail_ratio);
    return median_ratio <= 1.3 && tail_ratio <= 2;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures confirm latency during scheduled backups");
    app.add_option("--rate", options.megabytes_per_second, "megabytes a second")
        ->capture_default_str();
    app.add_option("--interval", options.interval, "seconds")->capture_default_str();
    app.add_option("--rounds", options.rounds, "of each variant")->capture_default_str();
    app.add_option("--queue-type", options.queue_type)->capture_default_str();
    CLI11_PARSE(app, argc, argv);

    const harness::Broker broker;
    bench::check(harness::create_backup(broker, broker.repository()), "the first backup");
    bench::Load load(broker, {.bytes_per_second = options.megabytes_per_second * 1e6,
                              .queue_type = options.queue_type});
    const auto rounds = follow_schedule(broker, options);
    const auto confirmed = load.finish();
    std::printf(
        "Medians of %d rounds; confirms in ms, as median and 99th percentile\n"
        "| | backup and verification | confirms meanwhile | between backups | ratio (goal: 1.3, 2) "
        "|\n",
        options.rounds);
    report(confirmed, rounds, false);
    return report(confirmed, rounds, true) ? 0 : 1;
}

}  // namespace latency_bench
