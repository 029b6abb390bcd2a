// Measures the recovery of a whole broker: `restore --everything` into a new node, and a drill.
// Beside them, the time of publishing the interleaved messages, and of RabbitMQ's own import of the
// definitions into another new node.
#include "tests/bench/load.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <sys/resource.h>

#include <cstdio>

namespace everything_bench {
namespace {

struct Options {
    std::size_t classic = 270;
    std::size_t quorum = 30;
    std::size_t messages = 10;
    std::size_t size = 1024;
    bool drill = false;
};

double cpu_of_ended_children() {
    rusage usage{};
    ::getrusage(RUSAGE_CHILDREN, &usage);
    return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

void measure(const char* what, const harness::Broker& broker, const std::function<void()>& work) {
    const double in_broker = bench::cpu_seconds(broker.pid());
    const double in_command = cpu_of_ended_children();
    const double seconds = bench::seconds(work);
    std::printf("%-24s %6.1f s; CPU: broker %5.1f s, command %5.1f s\n", what, seconds,
                bench::cpu_seconds(broker.pid()) - in_broker, cpu_of_ended_children() - in_command);
    std::fflush(stdout);
}

class Recovery {
public:
    void publish(const Options& options) const {
        const harness::Broker broker;
        const auto fill = [&](const std::string& type, std::size_t queues) {
            if (queues > 0) {
                bench::fill_in_turns(broker, bench::numbered_queues(type, queues), type,
                                     options.messages, options.size);
            }
        };
        measure("declare and publish", broker, [&] {
            fill("classic", options.classic);
            fill("quorum", options.quorum);
        });
        bench::check(harness::create_backup(broker, directory_ / "repository"), "the backup");
        broker.rabbitmqctl({"export_definitions", directory_ / "definitions.json"});
    }

    void import_definitions() const {
        const harness::Broker broker;
        const auto file = (directory_ / "definitions.json").string();
        measure("RabbitMQ's import", broker, [&] {
            broker.eval("{ok, Json} = file:read_file(\"" + file +
                            "\"), ok = rabbit_definitions:import_raw(Json).",
                        std::chrono::hours(1));
        });
    }

    void restore(const Options& options) const {
        const harness::Broker broker;
        if (options.drill) {
            measure("drill", broker, [&] {
                std::fputs(run(broker, {"verify", "latest", "--boot"}).c_str(), stdout);
            });
        }
        measure("restore --everything", broker, [&] {
            run(broker, {"restore", "latest", "--everything", "--into", broker.node()});
        });
    }

private:
    // Prints the command's progress and warnings, and returns its report.
    std::string run(const harness::Broker& broker, std::vector<std::string> words) const {
        words.insert(words.end(), {"--repository", directory_ / "repository"});
        const auto result = harness::run_cli(words, broker.client_options(), std::chrono::hours(1));
        bench::check(result, words.front());
        std::fputs(result.error_output.c_str(), stderr);
        return result.output;
    }

    harness::TempDir directory_;
};

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the recovery of a whole broker");
    app.add_option("--classic", options.classic, "Classic queues")->capture_default_str();
    app.add_option("--quorum", options.quorum, "Quorum queues")->capture_default_str();
    app.add_option("--messages", options.messages, "In each queue")->capture_default_str();
    app.add_option("--size", options.size, "Of a body, in bytes")->capture_default_str();
    app.add_flag("--drill", options.drill, "Also measure a drill");
    CLI11_PARSE(app, argc, argv);
    const Recovery recovery;
    recovery.publish(options);
    recovery.import_definitions();
    recovery.restore(options);
    return 0;
}

}  // namespace everything_bench
