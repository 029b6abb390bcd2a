// Measures how long a live restore of many queues needs until it says what it would do: `restore
// --into NODE --all --dry-run`, into a broker that has none of them.
//
// Ends with 1 when the median is above two seconds.
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <string>
#include <vector>

namespace plan_bench {

namespace {

constexpr double allowed_seconds = 2;

struct Options {
    int queues = 10'000;
    int policies = 500;
    int rounds = 5;
};

// One policy in ten applies to a hundredth of the queues, the others to nothing.
void declare(const harness::Broker& broker, const Options& options) {
    broker.eval(
        "[ok = rabbit_policy:set(<<\"/\">>, integer_to_binary(N), "
        "iolist_to_binary([\"^q[.]\", integer_to_binary(N * 10), \"[.]\"]), "
        "[{<<\"max-length\">>, 100000}], N, <<\"queues\">>, <<\"guest\">>) || N <- lists:seq(0, " +
        std::to_string(options.policies - 1) + ")], ok.");
    constexpr int at_once = 500;
    for (int first = 1; first <= options.queues; first += at_once) {
        const int last = std::min(first + at_once - 1, options.queues);
        broker.eval(
            "[{new, _} = rabbit_amqqueue:declare(rabbit_misc:r(<<\"/\">>, queue, "
            "iolist_to_binary(io_lib:format(\"q.~b.~b\", [N rem 100, N]))), true, false, [], none, "
            "<<\"guest\">>) || N <- lists:seq(" +
            std::to_string(first) + ", " + std::to_string(last) + ")], ok.");
    }
}

int run(const Options& options) {
    const harness::Broker source;
    const harness::Broker target;
    std::printf("Declaring %d queues and %d policies ...\n", options.queues, options.policies);
    std::fflush(stdout);
    declare(source, options);
    const auto repository = source.directory() / "repository";
    bench::check(harness::create_backup(source, repository), "the backup");
    std::vector<double> times;
    for (int round = 0; round < options.rounds; ++round) {
        const auto planned = harness::run_cli(
            {"restore", "latest", "--repository", repository, "--into", target.node(),
             "--cookie-file", target.cookie_file(), "--all", "--dry-run", "--json"},
            {target.client_environment()});
        bench::check(planned, "the plan");
        if (planned.line("summary")["queues"] != options.queues) {
            throw std::runtime_error("the plan lacks queues");
        }
        times.push_back(planned.wall.count());
        std::printf("round %d: %.2f s\n", round + 1, times.back());
    }
    const auto median = bench::median(times);
    const bool fast = median <= allowed_seconds;
    std::printf("%s  %.2f s at the median, allowed %.0f\n", fast ? "kept  " : "BROKEN", median,
                allowed_seconds);
    return fast ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures how long a live restore plans");
    app.add_option("--queues", options.queues)->capture_default_str();
    app.add_option("--policies", options.policies)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace plan_bench
