// Measures `undo`, including its own backup: of a purge in a repository of many real backups, and
// with --all of a script that has purged or deleted many queues.
//
// Exits with status 1 if a median is above three seconds, or with --all above ten.
#include "sidecar/base/timestamp.hpp"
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
constexpr double allowed_seconds_for_all = 10;

struct Options {
    std::size_t backups = 1000;
    std::size_t messages = 10'000;
    std::size_t rounds = 5;
    bool all = false;
    std::size_t queues = 50;
    std::size_t messages_per_queue = 1000;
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

struct Accident {
    std::string type;
    bool deletes = false;
    std::vector<double> times = {};
};

// Half of the messages arrive after the last backup.
double time_undo_all(const Accident& accident, const Options& options) {
    const harness::Broker broker({.configuration = "hot_backup.undo_log = true\n"});
    harness::AmqpClient client(broker.amqp_port());
    const auto queues = bench::numbered_queues("task.", options.queues);
    const auto late = options.messages_per_queue / 2;
    bench::fill_in_turns(broker, queues, accident.type, options.messages_per_queue - late, 1000);
    bench::check(harness::create_backup(broker, broker.repository()), "the backup");
    bench::fill_in_turns(broker, queues, accident.type, late, 1000);
    const auto since = hot_backup::to_text(hot_backup::now() - std::chrono::milliseconds(1));
    for (const auto& queue : queues) {
        if (accident.deletes) {
            client.delete_queue(queue);
        } else {
            client.purge_queue(queue);
        }
    }
    const auto result = undo(broker, {"--all", "--since", since});
    bench::check(result, "the undo");
    for (const auto& queue : queues) {
        if (client.queue_length(queue) != options.messages_per_queue) {
            throw std::runtime_error(queue + " has another length: " + result.output);
        }
    }
    return result.wall.count();
}

int run_all(const Options& options) {
    std::vector<Accident> accidents{
        {"classic", false}, {"quorum", false}, {"classic", true}, {"quorum", true}};
    for (std::size_t round = 0; round < options.rounds; ++round) {
        for (auto& accident : accidents) {
            accident.times.push_back(time_undo_all(accident, options));
        }
    }
    bool is_fast = true;
    for (const auto& [type, deletes, times] : accidents) {
        std::printf("%-7s %-7s median %.2f s, longest %.2f s\n", deletes ? "deleted" : "purged",
                    type.c_str(), bench::median(times), bench::percentile(times, 1));
        is_fast = is_fast && bench::median(times) <= allowed_seconds_for_all;
    }
    return is_fast ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the undo of a purge");
    app.add_option("--backups", options.backups)->capture_default_str();
    app.add_option("--messages", options.messages)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    auto* all = app.add_flag("--all", options.all, "Undo an accident of many queues instead");
    app.add_option("--queues", options.queues)->capture_default_str()->needs(all);
    app.add_option("--messages-per-queue", options.messages_per_queue)
        ->capture_default_str()
        ->needs(all);
    CLI11_PARSE(app, argc, argv);
    return options.all ? run_all(options) : run(options);
}

}  // namespace undo_bench
