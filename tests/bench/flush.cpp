// Measures the cost of flushing and counting classic queues: unchanged backups of idle queues, and
// backups of queues that receive messages without confirms.
#include "sidecar/repository/open.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>

namespace flush_bench {
namespace {

using namespace std::chrono_literals;
using harness::Broker;

struct Options {
    std::size_t idle = 10'000;
    std::size_t active = 3000;
    std::size_t rounds = 11;
    std::string beside;
};

// The backups of one program. All times are in milliseconds.
struct Series {
    std::vector<double> total;
    std::vector<double> pause;
    std::vector<double> flush;

    void add(const Broker& broker, const std::string& program) {
        const auto result =
            harness::run(program, harness::create_arguments(broker, broker.repository()),
                         broker.client_options(), 10min);
        bench::check(result, "the backup");
        const auto repository = hot_backup::open_repository(broker.repository());
        const auto summary = repository.read_manifest(repository.list().back()).summary();
        total.push_back(result.wall.count() * 1000);
        pause.push_back(static_cast<double>(summary.cut->pause_us) / 1000);
        flush.push_back(0);
        for (const auto& event : summary.log) {
            std::sscanf(event.text.c_str(), "flushed and counted the queues in %lf", &flush.back());
        }
    }

    void print(const std::string& name) const {
        std::printf("  %-28s backup %7.0f ms, flush %5.0f ms, pause %5.1f ms\n", name.c_str(),
                    bench::median(total), bench::median(flush), bench::median(pause));
        std::fflush(stdout);
    }
};

// Returns this build's series, and its ratio to the other program's backup time.
std::pair<Series, double> measure(const std::string& name, const Broker& broker,
                                  const Options& options,
                                  const std::function<void()>& before_backup) {
    Series own;
    Series other;
    for (std::size_t round = 0; round < options.rounds; ++round) {
        before_backup();
        own.add(broker, harness::cli_path());
        if (!options.beside.empty()) {
            before_backup();
            other.add(broker, options.beside);
        }
    }
    own.print(name);
    if (options.beside.empty()) {
        return {own, 1};
    }
    other.print(name + " (other)");
    return {own, bench::median(own.total) / bench::median(other.total)};
}

void wait_for_hibernation(const Broker& broker) {
    harness::wait_for("all queues to hibernate", 10min, [&] {
        return broker
            .eval(
                "lists:all(fun(Q) -> process_info(amqqueue:get_pid(Q), current_function) =:= "
                "{current_function, {erlang, hibernate, 3}} end, rabbit_amqqueue:list()).")
            .is_atom("true");
    });
}

bool run(const Options& options) {
    const Broker broker({.configuration = "collect_statistics = coarse\n"});
    harness::AmqpClient client(broker.amqp_port());
    client.disable_confirms();
    client.send_without_waiting();
    const auto name = [](std::size_t number) { return "queue." + std::to_string(number); };
    const auto send_to = [&](std::size_t queues) {
        for (std::size_t number = 0; number < queues; ++number) {
            client.send("", name(number), std::string(100, 'x'));
        }
        client.sync();
    };
    const auto declare = [&](std::size_t first, std::size_t end) {
        for (auto number = first; number < end; ++number) {
            client.declare_queue(name(number));
        }
        send_to(end);
    };
    declare(0, options.active);
    const auto active =
        measure(std::to_string(options.active) + " active queues", broker, options, [&] {
            send_to(options.active);
        }).first;

    declare(options.active, options.idle);
    wait_for_hibernation(broker);
    const auto ratio =
        measure(std::to_string(options.idle) + " idle queues", broker, options, [] {}).second;
    return bench::median(active.flush) < 1000 && ratio <= 1.2;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the flush of classic queues");
    app.add_option("--idle", options.idle, "idle queues")->capture_default_str();
    app.add_option("--active", options.active, "active queues")->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    app.add_option("--beside", options.beside,
                   "a program without the flush, such as version 1.0.0");
    CLI11_PARSE(app, argc, argv);
    return run(options) ? 0 : 1;
}

}  // namespace flush_bench
