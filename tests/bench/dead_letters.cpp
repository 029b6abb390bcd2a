// Measures up to which rate of dead letters backups are validated, and what that costs.
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/wait.hpp"
#include "tests/production/retry_loop.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>

namespace dead_letters_bench {
namespace {

struct Options {
    std::size_t nodes = 1;
    std::size_t backups = 20;
    std::size_t idle = 0;
    std::size_t body_size = 20;
    std::vector<std::string> types{"classic", "quorum"};
    std::vector<double> rates{0, 50, 500, 1000};
};

// Returns whether no backup lacks more messages than it reports as at risk.
bool measure(const harness::Cluster& cluster, const production::LoopOptions& shape,
             std::size_t backups) {
    const auto& first = cluster.at(0);
    production::RetryLoop loop(first, cluster.at(cluster.size() - 1), shape);
    harness::wait_for("the first expiries",
                      [&] { return static_cast<double>(loop.rejections()) >= shape.rate / 4; });
    std::vector<double> pauses;
    std::vector<double> attempts;
    std::vector<double> times;
    std::size_t validated = 0;
    std::size_t incomplete = 0;
    std::size_t wrong = 0;
    const auto begin = std::chrono::steady_clock::now();
    const auto earlier = loop.rejections();
    while (times.size() < backups) {
        const auto result = harness::create_backup(first, first.repository());
        bench::check(result, "the backup");
        const auto summary = result.line("summary");
        const auto& cut = summary.at(cluster.size() > 1 ? "stop" : "cut");
        const auto& coverage = summary.at("coverage");
        pauses.push_back(cut.at("pause_us").get<double>() / 1000);
        attempts.push_back(cut.at("attempts"));
        times.push_back(result.wall.count() * 1000);
        const auto missing = loop.missing(first.repository(), "latest");
        validated += coverage.at("dead_letters_validated") == true ? 1U : 0U;
        incomplete += missing > 0 ? 1U : 0U;
        wrong += missing > coverage.at("dead_letters_at_risk") ? 1U : 0U;
    }
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - begin;
    const auto rate = 2 * static_cast<double>(loop.rejections() - earlier) / time.count();
    loop.finish();
    std::printf(
        "%-8s %5.0f/s: %zu of %zu validated, %zu incomplete, %zu wrong; pause %.1f ms, %.0f "
        "attempts (at most %.0f), backup %.0f ms\n",
        shape.work_type.c_str(), rate, validated, backups, incomplete, wrong, bench::median(pauses),
        bench::median(attempts), bench::percentile(attempts, 1), bench::median(times));
    std::fflush(stdout);
    return wrong == 0;
}

bool run(const Options& options) {
    const harness::TempDir files;
    const harness::Cluster cluster(options.nodes, {.repository = files / "repository"});
    harness::AmqpClient client(cluster.at(0).amqp_port());
    for (std::size_t number = 0; number < options.idle; ++number) {
        client.declare_queue("idle." + std::to_string(number),
                             {.arguments = {{"x-dead-letter-exchange", {"amq.fanout"}}}});
    }
    bool is_right = true;
    for (const auto& type : options.types) {
        for (const auto rate : options.rates) {
            is_right &=
                measure(cluster, {type, type, type, options.body_size, rate}, options.backups);
        }
    }
    return is_right;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures backups of a retry loop");
    app.option_defaults()->always_capture_default();
    app.add_option("--nodes", options.nodes);
    app.add_option("--backups", options.backups, "for each type and rate");
    app.add_option("--idle", options.idle, "idle queues with a dead letter exchange");
    app.add_option("--body-size", options.body_size);
    app.add_option("--types", options.types);
    app.add_option("--rates", options.rates, "dead letters a second");
    CLI11_PARSE(app, argc, argv);
    return run(options) ? 0 : 1;
}

}  // namespace dead_letters_bench
