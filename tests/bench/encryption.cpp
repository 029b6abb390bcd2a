// Measures what encryption costs, side by side in one run: a backup into an encrypted repository
// beside one into a plain one, and the verification of each. The messages are random bytes, stored
// as they are, so that nothing but encryption differs.
#include "sidecar/repository/encryption/key_source.hpp"
#include "tests/bench/publisher.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <sys/resource.h>

#include <cstdio>
#include <filesystem>
#include <map>
#include <random>
#include <string>
#include <vector>

namespace encryption_bench {

namespace {

using harness::Broker;
namespace fs = std::filesystem;

struct Options {
    std::size_t megabytes = 2000;
    int rounds = 5;
};

void fill(const Broker& broker, std::size_t bytes) {
    const std::string queue = "encryption";
    harness::AmqpClient(broker.amqp_port()).declare_queue(queue, {});
    bench::Publisher publisher(broker.amqp_port(), 0);
    std::mt19937_64 random(19);
    std::string body(20'000, '\0');
    for (std::size_t sent = 0; sent < bytes; sent += body.size()) {
        while (publisher.is_full()) {
            publisher.take_confirms(std::chrono::milliseconds(100));
        }
        for (std::size_t at = 0; at < body.size(); at += sizeof(std::uint64_t)) {
            const std::uint64_t number = random();
            body.replace(at, sizeof(number), reinterpret_cast<const char*>(&number),
                         sizeof(number));
        }
        publisher.set_body(body);
        publisher.send("", queue);
    }
    publisher.wait();
}

// Of all programs that have ended so far.
double processor_seconds() {
    rusage usage{};
    ::getrusage(RUSAGE_CHILDREN, &usage);
    const auto seconds = [](const timeval& time) {
        return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
    };
    return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

struct Times {
    std::vector<double> wall;
    std::vector<double> processor;
};

template <class Step>
void measure(Times& times, Step&& step) {
    const double before = processor_seconds();
    const harness::CliResult result = step();
    bench::check(result, "the step");
    times.wall.push_back(result.wall.count());
    times.processor.push_back(processor_seconds() - before);
}

int run(const Options& options) {
    Broker broker;
    std::printf("Filling a queue ...\n");
    std::fflush(stdout);
    fill(broker, options.megabytes * 1'000'000);
    std::map<std::string, Times> all;
    for (int round = 0; round < options.rounds; ++round) {
        const harness::TempDir files;
        hot_backup::make_key_file(files / "key", hot_backup::Secret::random());
        for (const std::string kind : {"plain", "encrypted"}) {
            // A node refuses to go on without a repository that it had: each gets a new one.
            const fs::path repository = files / kind;
            std::vector<std::string> key;
            if (kind == "encrypted") {
                key = {"--key-file", files / "key"};
            }
            auto create = key;
            create.insert(create.end(), {"--compression", "none"});
            bench::settle(broker, 2 * options.megabytes);
            measure(all["create, " + kind],
                    [&] { return harness::create_backup(broker, repository, create); });
            auto verify = key;
            verify.insert(verify.begin(), {"verify", "-r", repository, "--json"});
            bench::settle(broker, 2 * options.megabytes);
            measure(all["verify, " + kind], [&] { return harness::run_cli(verify); });
            fs::remove_all(repository);
        }
    }
    std::printf("\n%zu MB, medians of %d rounds\n", options.megabytes, options.rounds);
    for (const auto& [name, times] : all) {
        std::printf("  %-20s %6.2f s   processor %6.2f s\n", name.c_str(),
                    bench::median(times.wall), bench::median(times.processor));
    }
    return 0;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures what encryption costs a backup and a verification");
    app.add_option("--megabytes", options.megabytes)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace encryption_bench
