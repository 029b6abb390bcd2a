// Measures `restore --into`, the whole process, with messages of 1 KiB. Beside it, in turns and on
// the same broker, a plain publisher with confirms and an equal window.
//
// The broker's processor time for each message says where the time goes, also when there is other
// work on the machine.
//
// Exits with status 1 when the restore reaches less than 0.95 times the publisher's rate.
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <CLI/CLI.hpp>

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <functional>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace transfer_bench {

namespace {

using namespace transfer_tests;

struct Options {
    std::size_t messages = 200'000;
    int rounds = 3;
    std::vector<std::string> types{"classic", "quorum", "stream"};
};

constexpr double goal = 0.95;  // of the publisher's rate
// Messages that are unconfirmed at a time, as in a delivery of the plugin.
constexpr std::size_t window = 16'000;

void publish(const harness::Broker& broker, const std::string& queue, std::size_t messages) {
    harness::AmqpClient client(broker.amqp_port());
    const std::string body(1024, 'x');
    std::size_t sent = 0;
    std::size_t confirmed = 0;
    const auto hear = [&](std::chrono::milliseconds patience) {
        const auto event = client.next_event(patience);
        if (event) {
            const auto& confirm = std::get<harness::Confirm>(*event);
            // Single confirms are counted, "multiple" ones name all before them.
            confirmed = confirm.multiple ? std::max<std::size_t>(confirmed + 1, confirm.number)
                                         : confirmed + 1;
        }
        return event.has_value();
    };
    while (confirmed < messages) {
        if (sent < messages && sent - confirmed < window) {
            sent = client.send("", queue, body);
            if (sent % 100 == 0) {
                while (hear(std::chrono::milliseconds(0))) {
                }
            }
        } else if (!hear(std::chrono::seconds(30))) {
            throw std::runtime_error(queue + " confirms nothing");
        }
    }
}

void declare_anew(const harness::Broker& broker, const std::string& queue,
                  const std::string& type) {
    harness::AmqpClient client(broker.amqp_port());
    client.delete_queue(queue);
    client.declare_queue(queue, of_type(type));
}

struct Samples {
    std::vector<double> rates;         // messages a second
    std::vector<double> microseconds;  // of the broker's processor time for a message

    void add(std::size_t messages, const std::function<void()>& work) {
        const auto count = static_cast<double>(messages);
        const double before = bench::cpu_seconds(target_broker().pid());
        rates.push_back(count / bench::seconds(work));
        microseconds.push_back((bench::cpu_seconds(target_broker().pid()) - before) * 1e6 / count);
    }

    void print(const std::string& type, const char* what) const {
        std::printf("%-8s %-10s %8.0f messages/s (%.0f to %.0f), %5.1f µs in the broker\n",
                    type.c_str(), what, bench::median(rates), std::ranges::min(rates),
                    std::ranges::max(rates), bench::median(microseconds));
    }
};

bool measure(const std::string& type, const Options& options) {
    const auto& broker = target_broker();
    const std::string queue = "bench." + type;
    const auto repository = broker.directory() / queue;
    const auto restore = [&] {
        bench::check(harness::run_cli({"restore", "latest", "--into", broker.node(), "--queue",
                                       queue, "--repository", repository},
                                      broker.client_options(), std::chrono::hours(1)),
                     "the restore");
    };
    Samples publisher;
    Samples restores;
    for (int round = 0; round < options.rounds; ++round) {
        declare_anew(broker, queue, type);
        publisher.add(options.messages, [&] { publish(broker, queue, options.messages); });
        if (round == 0) {
            bench::check(harness::create_backup(broker, repository), "the backup");
        }
        declare_anew(broker, queue, type);
        restores.add(options.messages, restore);
    }
    harness::AmqpClient(broker.amqp_port()).delete_queue(queue);
    publisher.print(type, "publisher");
    restores.print(type, "restore");
    const double ratio = bench::median(restores.rates) / bench::median(publisher.rates);
    std::printf("%-8s %.2f times the publisher's rate: %s\n", type.c_str(), ratio,
                ratio >= goal ? "met" : "MISSED");
    std::fflush(stdout);
    return ratio >= goal;
}

int run(const Options& options) {
    bool kept = true;
    for (const auto& type : options.types) {
        kept = measure(type, options) && kept;
    }
    return kept ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures how fast messages get into a live broker");
    app.add_option("--messages", options.messages)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    app.add_option("--type", options.types)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace transfer_bench
