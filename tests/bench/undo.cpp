// Measures `undo` of a purge, including its own backup, in a repository of many real backups.
//
// Exits with status 1 if a median is above three seconds.
#include "tests/bench/load.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>

namespace undo_bench {
namespace {

constexpr double allowed_seconds = 3;

struct Options {
    std::size_t backups = 1000;
    std::size_t messages = 10'000;
    std::size_t rounds = 5;
};

harness::CliResult undo(const harness::Broker& broker, std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"undo", "--node", broker.node(), "--repository",
                                         broker.repository(), "--json"});
    return harness::run_cli(arguments, broker.client_options());
}

// Half of the messages arrive after the last backup, if a log can bring them back.
double time_undo(const harness::Broker& broker, const std::string& queue, const std::string& type,
                 std::size_t messages) {
    const bool is_exact = type == "quorum" || queue.starts_with("logged");
    const auto late = is_exact ? messages / 2 : 0;
    bench::fill(broker, queue, type, messages - late, 1000);
    bench::check(harness::create_backup(broker, broker.repository()), "the backup");
    bench::fill(broker, queue, type, late, 1000);
    harness::AmqpClient client(broker.amqp_port());
    client.purge_queue(queue);
    const auto result = undo(broker, {queue});
    if (result.exit_code != (is_exact ? 0 : 1) || client.queue_length(queue) != messages) {
        throw std::runtime_error("the undo has another result: " + result.output);
    }
    client.delete_queue(queue);
    return result.wall.count();
}

int run(const Options& options) {
    const harness::Broker broker({.configuration = "hot_backup.message_log.queues = ^logged\n"});
    for (std::size_t backup = 0; backup < options.backups; ++backup) {
        bench::fill(broker, "logged.other", "quorum", 1, 1000);
        bench::check(harness::create_backup(broker, broker.repository()), "a backup");
    }
    bool is_fast = true;
    for (const std::string log : {"logged ", "unlogged "}) {
        for (const std::string type : {"classic", "quorum"}) {
            const auto kind = log + type;
            std::vector<double> times;
            while (times.size() < options.rounds) {
                times.push_back(
                    time_undo(broker, kind + std::to_string(times.size()), type, options.messages));
            }
            std::printf("%-17s median %.2f s, longest %.2f s\n", kind.c_str(), bench::median(times),
                        bench::percentile(times, 1));
            is_fast = is_fast && bench::median(times) <= allowed_seconds;
        }
    }
    const auto list = undo(broker, {"--since", "1 day ago"});
    bench::check(list, "the list");
    std::printf("the list of %d events: %.2f s\n", list.line("summary").at("events").get<int>(),
                list.wall.count());
    return is_fast ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the undo of a purge");
    app.add_option("--backups", options.backups)->capture_default_str();
    app.add_option("--messages", options.messages)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace undo_bench
