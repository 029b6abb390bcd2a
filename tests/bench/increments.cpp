// Measures what a backup costs that is built upon the one before: with nothing changed in between,
// and with a little. Each step is told with time, what was read and stored, and peak memory,
// and so is restic on the same directory.
#include "sidecar/repository/repository.hpp"
#include "tests/bench/load.hpp"
#include "tests/bench/protected_broker.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <csignal>
#include <cstdio>
#include <string>

namespace increments_bench {

namespace {

struct Options {
    std::size_t megabytes = 1000;
    std::size_t queues = 0;
    std::size_t new_megabytes = 10;
    std::size_t written = 0;
    int rounds = 3;
};

class Series {
public:
    explicit Series(const harness::Broker& broker) : broker_(broker) { restic({"init"}); }

    void back_up(const std::string& what, const std::vector<std::string>& arguments = {}) {
        const auto result = harness::create_backup(broker_, directory_, arguments);
        bench::check(result, "the backup");
        const auto repository =
            hot_backup::Repository::open(hot_backup::posix_file_system(), directory_);
        const auto summary = repository.read_manifest(repository.resolve("latest")).summary();
        std::uint64_t stored = 0;
        for (const auto& pack : summary.packs) {
            stored += pack.bytes;
        }
        std::printf("%s: %.2f s, %.3f of %.0f MB stored, peak memory %.0f MiB\n", what.c_str(),
                    result.wall.count(), static_cast<double>(stored) / 1e6,
                    static_cast<double>(summary.bytes) / 1e6,
                    static_cast<double>(result.peak_rss_kib) / 1024);
        for (const auto& event : summary.log) {
            if (event.event == "pass" || event.event == "stop") {
                std::printf("    %s\n", event.text.c_str());
            }
        }
        std::fflush(stdout);
    }

    // The node stands still meanwhile, as it would have to.
    void back_up_by_restic() const {
        ::kill(broker_.pid(), SIGSTOP);
        const auto result = restic({"backup", "--quiet", "--json", "--exclude",
                                    bench::plugin_directory, broker_.data_directory()});
        ::kill(broker_.pid(), SIGCONT);
        const auto summary = nlohmann::json::parse(result.output.substr(result.output.rfind('{')));
        std::printf("  restic: %.2f s, %.3f MB added, peak memory %.0f MiB\n", result.wall.count(),
                    summary.at("data_added").get<double>() / 1e6,
                    static_cast<double>(result.peak_rss_kib) / 1024);
    }

private:
    harness::Result restic(const std::vector<std::string>& arguments) const {
        const harness::Environment environment{{"RESTIC_REPOSITORY", files_ / "restic"},
                                               {"RESTIC_CACHE_DIR", files_ / "cache"},
                                               {"RESTIC_PASSWORD", "benchmark"}};
        auto result = harness::run("restic", arguments, {environment}, std::chrono::hours(1));
        bench::check(result, "restic");
        return result;
    }

    const harness::Broker& broker_;
    const harness::TempDir files_;
    const std::filesystem::path directory_ = broker_.repository();
};

// One message into each.
void write_small_queues(const harness::Broker& broker, std::size_t count) {
    harness::AmqpClient client(broker.amqp_port());
    bench::Publisher publisher(broker.amqp_port(), 100);
    for (std::size_t queue = 0; queue < count; ++queue) {
        const auto name = "small." + std::to_string(queue);
        client.declare_queue(name);
        publisher.randomize_body();
        publisher.send("", name);
        if (publisher.is_full()) {
            publisher.wait();
        }
    }
    publisher.wait();
}

void run(const Options& options) {
    bench::ProtectedBroker protected_broker;
    const auto& broker = protected_broker.node();
    for (const std::string type : {"classic", "quorum", "stream"}) {
        bench::fill(broker, "increments." + type, type, options.megabytes * 1'000'000 / 60'000,
                    20'000);
    }
    write_small_queues(broker, options.queues);
    Series series(broker);
    // Otherwise a half-full undo log could start a backup during the series.
    bench::check(ordinary::type_command(broker, "run-now"), "run-now");
    series.back_up("the first", {"--full"});
    series.back_up_by_restic();
    for (int round = 0; round < options.rounds; ++round) {
        series.back_up("nothing changed");
        series.back_up_by_restic();
    }
    for (int round = 0; round < options.rounds; ++round) {
        for (const std::string type : {"classic", "quorum", "stream"}) {
            bench::fill(broker, "increments." + type, type,
                        options.new_megabytes * 1'000'000 / 60'000, 20'000);
        }
        write_small_queues(broker, options.written);
        series.back_up(std::to_string(options.new_megabytes) + " MB new, " +
                       std::to_string(options.written) + " queues written");
        series.back_up_by_restic();
    }
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures backups that are built upon each other");
    app.add_option("--megabytes", options.megabytes)->capture_default_str();
    app.add_option("--queues", options.queues)->capture_default_str();
    app.add_option("--new", options.new_megabytes)->capture_default_str();
    app.add_option("--written", options.written, "small queues between two backups");
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    run(options);
    return 0;
}

}  // namespace increments_bench
