// Measures the pause of a node with thousands of classic queues whose indexes are well filled and
// which all get messages all the time, at first only that, then with consumers that take as many.
// Version 2 of the index is written in place, so all of these files change all the time.
//
// Ends with 1 when a median pause is longer than 10 ms.
#include "tests/bench/publisher.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <functional>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace indexes_bench {

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using harness::AmqpClient;
using harness::Broker;

struct Options {
    std::size_t queues = 3000;
    std::size_t filled =
        3000;  // messages in each at first; a segment of an index has room for 4096
    std::size_t rounds = 10;
    double rate = 3000;  // messages a second, to one queue after the other
    std::string beside;  // another build of the program
};

std::string queue_name(std::size_t number) {
    return "active." + std::to_string(number);
}

// So small that RabbitMQ stores it beside each index.
constexpr std::size_t body = 100;

void fill(const Broker& broker, const Options& options) {
    AmqpClient client(broker.amqp_port());
    client.declare_exchange("all", "fanout");
    client.send_without_waiting();
    for (std::size_t number = 0; number < options.queues; ++number) {
        // A lazy queue keeps the messages out of the node's memory, where it would keep them.
        client.declare_queue(queue_name(number),
                             {.arguments = {{"x-queue-version", {2}}, {"x-queue-mode", {"lazy"}}}});
        client.bind_queue(queue_name(number), "all", "");
    }
    client.sync();
    bench::Publisher publisher(broker.amqp_port(), body);
    for (std::size_t message = 0; message < options.filled; ++message) {
        while (publisher.is_full()) {
            publisher.take_confirms(100ms);
        }
        publisher.send("all", "");
    }
    publisher.wait();
}

// A client that works at a rate until its end.
class Worker {
public:
    Worker(double rate, std::function<void(std::stop_token, Clock::duration)> work)
        : thread_([this, rate, work = std::move(work)](std::stop_token stop) {
              try {
                  work(stop, std::chrono::duration_cast<Clock::duration>(
                                 std::chrono::duration<double>(1 / rate)));
              } catch (...) {
                  failure_ = std::current_exception();
              }
          }) {}

    void finish() {
        thread_.request_stop();
        thread_.join();
        if (failure_) {
            std::rethrow_exception(failure_);
        }
    }

private:
    std::exception_ptr failure_;  // the thread's until it has ended
    std::jthread thread_;
};

void publish(std::uint16_t port, std::size_t queues, std::stop_token stop, Clock::duration interval,
             std::vector<bench::Confirmed>& confirmed) {
    bench::Publisher publisher(port, body);
    auto next = Clock::now();
    for (std::size_t number = 0; !stop.stop_requested();) {
        if (!publisher.is_full() && Clock::now() >= next) {
            publisher.send("", queue_name(number));
            number = (number + 1) % queues;
            next = std::max(next + interval, Clock::now() - 1s);
        }
        publisher.take_confirms(publisher.is_full() || Clock::now() < next ? 1ms : 0ms, &confirmed);
    }
    publisher.wait();
}

// Each queue's next message is delivered when the one before is acknowledged.
void consume(std::uint16_t port, std::size_t queues, std::stop_token stop,
             Clock::duration interval) {
    AmqpClient client(port);
    for (std::size_t number = 0; number < queues; ++number) {
        client.consume(queue_name(number), 1);
    }
    auto next = Clock::now();
    while (!stop.stop_requested()) {
        if (const auto delivery = client.next_delivery(100ms)) {
            std::this_thread::sleep_until(next);
            client.acknowledge(delivery->tag);
            next = std::max(next + interval, Clock::now() - 1s);
        }
    }
}

nlohmann::json backed_up(const Broker& broker, const std::string& program) {
    // A node refuses to go on without a repository that it had: each backup gets a new one.
    const harness::TempDir files;
    const auto repository = files / "repository";
    const auto result = harness::run(program, harness::create_arguments(broker, repository),
                                     {broker.client_environment(), {}, {}, {}}, 10min);
    bench::check(result, "the backup");
    std::string summary;
    std::istringstream output(result.output);
    while (std::getline(output, summary) && summary.find("\"summary\"") == std::string::npos) {
    }
    auto cut = nlohmann::json::parse(summary).at("cut");
    cut["seconds"] = result.wall.count();
    cut["peak_mib"] = static_cast<double>(result.peak_rss_kib) / 1024;
    return cut;
}

bool print(const std::string& name, const std::vector<nlohmann::json>& cuts) {
    const auto all = [&](const char* key, double unit = 1) {
        std::vector<double> values;
        for (const auto& cut : cuts) {
            values.push_back(cut.at(key).get<double>() / unit);
        }
        return values;
    };
    const auto pause = all("pause_us", 1e3);
    const bool kept = bench::median(pause) <= 10;
    std::printf("  %-24s %7.1f %7.1f %7.1f %7.1f %7.1f %7.0f %7.1f %7.0f %7.1f %7.0f   %s\n",
                name.c_str(), bench::median(pause), bench::percentile(pause, 0.95),
                bench::percentile(pause, 1), bench::median(all("acquisition_us", 1e3)),
                bench::median(all("hold_us", 1e3)), bench::median(all("files")),
                bench::median(all("memory_bytes", 1e6)), bench::median(all("passes")),
                bench::median(all("seconds")), bench::percentile(all("peak_mib"), 1),
                kept ? "kept" : "BROKEN");
    std::fflush(stdout);
    return kept;
}

// Where there is another program, both in turn.
bool measure(const std::string& name, const Broker& broker, const Options& options) {
    std::vector<nlohmann::json> cuts;
    std::vector<nlohmann::json> beside;
    for (std::size_t round = 0; round < options.rounds; ++round) {
        if (!options.beside.empty()) {
            try {
                beside.push_back(backed_up(broker, options.beside));
            } catch (const hot_backup::Error& error) {
                const std::string text = error.what();
                std::printf(
                    "  the other program: %s\n",
                    text.substr(text.size() - std::min<std::size_t>(text.size(), 400)).c_str());
            }
        }
        cuts.push_back(backed_up(broker, harness::cli_path()));
    }
    if (!beside.empty()) {
        print(name + " (other)", beside);
    }
    return print(name, cuts);
}

bool run(const Options& options) {
    const Broker broker;
    std::printf("Filling the indexes of %zu queues with %zu messages each\n", options.queues,
                options.filled);
    std::fflush(stdout);
    fill(broker, options);
    std::printf("  %-24s %7s %7s %7s %7s %7s %7s %7s %7s %7s %7s\n", "pause, ms", "median", "p95",
                "max", "acquire", "hold", "files", "MB", "passes", "backup s", "MiB");
    const auto port = broker.amqp_port();
    std::vector<bench::Confirmed> confirmed;
    const auto begin = Clock::now();
    Worker publisher(options.rate, [&](std::stop_token stop, Clock::duration interval) {
        publish(port, options.queues, stop, interval, confirmed);
    });
    bool kept = measure("publishers", broker, options);
    Worker consumer(options.rate, [&](std::stop_token stop, Clock::duration interval) {
        consume(port, options.queues, stop, interval);
    });
    kept &= measure("publishers, consumers", broker, options);
    consumer.finish();
    publisher.finish();
    const std::chrono::duration<double> time = Clock::now() - begin;
    std::printf("  %.0f messages a second were confirmed\n",
                static_cast<double>(confirmed.size()) / time.count());
    return kept;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the pause of a node with many active classic queues");
    app.add_option("--queues", options.queues)->capture_default_str();
    app.add_option("--filled", options.filled, "messages in each queue")->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    app.add_option("--rate", options.rate, "messages a second to all queues")
        ->capture_default_str();
    app.add_option("--beside", options.beside, "another build of the program, for comparison");
    CLI11_PARSE(app, argc, argv);
    return run(options) ? 0 : 1;
}

}  // namespace indexes_bench
