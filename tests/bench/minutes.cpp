// Measures a backup each minute beside publishers. Their messages go to streams, which keep them:
// each byte that is published has to be stored.
#include "tests/bench/load.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <thread>

namespace minutes_bench {
namespace {

void measure(double megabytes_per_second, int rounds) {
    using Clock = std::chrono::system_clock;
    constexpr std::chrono::seconds interval{60};
    const harness::Broker broker;
    const harness::TempDir files;
    bench::check(harness::create_backup(broker, files / "r"), "the first backup");
    bench::Load load(broker,
                     {.bytes_per_second = megabytes_per_second * 1e6, .queue_type = "stream"});
    const auto begin = Clock::now();
    std::vector<bench::Period> backups;
    for (int round = 1; round <= rounds; ++round) {
        const auto due = begin + round * interval;
        std::this_thread::sleep_until(due);
        const auto created = harness::create_backup(broker, files / "r");
        bench::check(created, "the backup");
        const auto verified = harness::run_cli({"verify", "latest", "--new", "-r", files / "r"});
        bench::check(verified, "the verification");
        backups.push_back({due, Clock::now()});
        const auto summary = created.line("summary");
        std::printf(
            "%.0f MB/s: %.0f MB new in %.2f s, pause %.1f ms; of one core %.1f %%, and %.1f %% to "
            "verify\n",
            megabytes_per_second, summary.at("new_bytes").get<double>() / 1e6, created.wall.count(),
            summary.at("cut").at("pause_us").get<double>() / 1000,
            100 * created.processor / interval, 100 * verified.processor / interval);
    }
    bench::print_latency(load.finish(), backups);
}

}  // namespace

int command(int argc, char** argv) {
    std::vector<double> rates{1, 20};
    int rounds = 3;
    CLI::App app("Measures a backup each minute");
    app.add_option("--rate", rates, "megabytes a second")->capture_default_str();
    app.add_option("--rounds", rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    for (const double rate : rates) {
        measure(rate, rounds);
    }
    return 0;
}

}  // namespace minutes_bench
