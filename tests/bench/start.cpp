// Measures RabbitMQ's start until all queues have their messages: after a clean stop, after a
// restore, and after a restore with --crash-recovery.
//
// Exits with status 1 when the start after a restore takes over 1.3 times the clean start.
#include "tests/bench/load.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>

namespace start_bench {

namespace {

struct Options {
    std::size_t messages = 1'000'000;
    std::size_t body_size = 1024;
    std::vector<std::string> types{"classic", "quorum", "stream"};
    int rounds = 3;
};

struct Times {
    std::vector<double> restore;
    std::vector<double> start;
};

// Asks the queues themselves, because their statistics are seconds late.
bool has_all_messages(const harness::Broker& broker, const Options& options) {
    const std::string total = R"(catch lists:sum([case amqqueue:get_type(Q) of
        rabbit_stream_queue ->
            maps:get(offset, osiris_counters:overview({osiris_writer, amqqueue:get_name(Q)})) + 1;
        _ -> element(2, rabbit_amqqueue:stat(Q)) end || Q <- rabbit_amqqueue:list()]).)";
    return broker.eval(total, std::chrono::minutes(10)).as_unsigned() ==
           options.messages * options.types.size();
}

double start_and_stop(harness::Broker& broker, const Options& options) {
    const double time = bench::seconds([&] {
        broker.start();
        harness::wait_for("all messages", std::chrono::minutes(10),
                          [&] { return has_all_messages(broker, options); });
    });
    broker.stop();
    return time;
}

void restore_and_start(harness::Broker& broker, const Options& options,
                       const std::vector<std::string>& flags, Times& times) {
    std::filesystem::remove_all(broker.data_directory());
    std::vector<std::string> arguments{
        "restore",      "latest",           "--force", "--target-dir", broker.data_directory(),
        "--repository", broker.repository()};
    arguments.insert(arguments.end(), flags.begin(), flags.end());
    times.restore.push_back(bench::checked(harness::cli_path(), arguments).wall.count());
    times.start.push_back(start_and_stop(broker, options));
}

int run(const Options& options) {
    harness::Broker broker;
    for (const std::string& type : options.types) {
        bench::fill(broker, type, type, options.messages, options.body_size);
    }
    bench::check(harness::create_backup(broker, broker.repository()), "create");
    broker.stop();
    // Each round starts from the same files: a start empties the write-ahead log.
    const harness::TempDir stopped;
    std::filesystem::rename(broker.data_directory(), stopped / "node");
    Times clean;
    Times restored;
    Times crashed;
    for (int round = 0; round < options.rounds; ++round) {
        std::filesystem::remove_all(broker.data_directory());
        bench::checked("cp", {"-a", stopped / "node", broker.data_directory()});
        bench::checked("sync", {"-f", broker.data_directory()});
        clean.start.push_back(start_and_stop(broker, options));
        restore_and_start(broker, options, {}, restored);
        restore_and_start(broker, options, {"--crash-recovery"}, crashed);
    }
    const auto ratio = [&](const Times& times) {
        return bench::median(times.start) / bench::median(clean.start);
    };
    const auto print = [&](const char* title, const Times& times) {
        std::printf("%-26s restore %5.1f s, start %5.1f s: %.2f times the clean start\n", title,
                    bench::median(times.restore), bench::median(times.start), ratio(times));
    };
    print("clean stop", clean);
    print("restore", restored);
    print("restore --crash-recovery", crashed);
    return ratio(restored) <= 1.3 ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures RabbitMQ's start after a restore and after a clean stop");
    app.add_option("--messages", options.messages, "In each queue")->capture_default_str();
    app.add_option("--body-size", options.body_size)->capture_default_str();
    app.add_option("--types", options.types, "One queue of each")->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace start_bench
