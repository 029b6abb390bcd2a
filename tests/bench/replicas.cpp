// Measures what three nodes store in one repository: with shared replicas, with separate copies,
// and in restic.
#include "sidecar/base/big_endian.hpp"
#include "sidecar/storage/file_system.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/wait.hpp"

#include <CLI/CLI.hpp>

#include <fstream>
#include <random>

namespace replicas_bench {
namespace {

using namespace hot_backup;
namespace fs = std::filesystem;

struct Options {
    std::size_t messages = 20'000;
    std::size_t queues = 50;
    bool json = false;
    bool restart = false;
    int rounds = 3;
};

double size_of(const Path& directory) {
    return std::stod(bench::checked("sh", {"-c", "sync; du -s -B1 \"$0\"", directory}).output);
}

class Comparison {
public:
    explicit Comparison(const Options& options)
        : options_(options),
          cluster_(3, {.configuration =
                           options.queues == 1 ? "raft.wal_max_size_bytes = 32000000\n" : "",
                       .repository = files_ / "shared"}) {
        restic("restic", {"init"});
    }

    void measure_growth(const char* title, const std::string& name, const std::string& type,
                        bool consume) {
        for (std::size_t n = 0; n < options_.queues; ++n) {
            harness::AmqpClient(cluster_.at(0).amqp_port())
                .declare_queue(name + std::to_string(n), {.arguments = {{"x-queue-type", {type}}}});
        }
        const auto before = back_up_all();
        auto after = before;
        for (int round = 0; round < 3; ++round) {
            send(name, consume);
            if (options_.restart && round < 2) {
                cluster_.at(2 - static_cast<std::size_t>(round)).stop();
                cluster_.at(2 - static_cast<std::size_t>(round)).start();
                cluster_.wait_until_whole();
            }
            after = back_up_all();
        }
        std::printf("%-28s", title);
        for (std::size_t n = 0; n < after.size(); ++n) {
            std::printf(" %9.0f",
                        (after[n] - before[n]) / static_cast<double>(3 * options_.messages));
        }
        std::puts("");
    }

    void log(const std::string& pattern) const {
        cluster_.at(0).rabbitmqctl({"set_hot_backup", "message_log.queues", pattern});
    }

    void measure_first() {
        std::map<std::string, std::vector<double>> times;
        std::map<std::string, std::vector<double>> pauses;
        std::map<std::string, double> sizes;
        std::map<std::string, double> memory;
        for (int round = 0; round < options_.rounds; ++round) {
            for (const std::string tool : {"shared", "separate", "restic", "tar | zstd"}) {
                if (tool == "restic") {
                    restic("first", {"init"});
                }
                bench::settle(cluster_.at(0), 500);
                peak_memory();
                times[tool].push_back(
                    bench::seconds([&] { pauses[tool].push_back(first_backup(tool)); }));
                memory[tool] = pauses[tool].back() > 0 ? peak_memory() : 0;
                sizes[tool] = size_of(files_ / "first") / 1e6;
                fs::remove_all(files_ / "first");
            }
        }
        std::printf("\n%-28s %9s %9s %9s %9s\n", "first backup", "MB", "s", "pause, ms",
                    "peak MiB");
        for (const auto& [tool, all] : times) {
            std::printf("%-28s %9.0f %9.2f %9.1f %9.0f\n", tool.c_str(), sizes[tool],
                        bench::median(all), bench::median(pauses[tool]), memory[tool]);
        }
    }

private:
    std::string body() {
        std::string text = options_.json ? "[" : "";
        while (text.size() < (options_.json ? 930U : 1000U)) {
            text += options_.json
                        ? R"({"sku":"item-)" + std::to_string(random_() % 100'000) +
                              R"(","quantity":)" + std::to_string(random_() % 9) + R"(,"cents":)" +
                              std::to_string(random_() % 10'000) + R"(,"currency":"EUR"},)"
                        : to_big_endian(random_(), 8);
        }
        text += options_.json ? "{}]" : "";
        text.resize(1000, ' ');
        return text;
    }

    void send(const std::string& name, bool consume) {
        harness::AmqpClient client(cluster_.at(0).amqp_port());
        for (std::size_t n = 0; consume && n < options_.queues; ++n) {
            client.consume(name + std::to_string(n), 200);
        }
        for (std::uint64_t sent = 0, done = 0; done < options_.messages;) {
            for (; sent < std::min<std::uint64_t>(done + 200, options_.messages); ++sent) {
                client.send("", name + std::to_string(random_() % options_.queues), body());
            }
            const auto event = client.next_event(std::chrono::minutes(1)).value();
            if (const auto* delivery = std::get_if<harness::Delivery>(&event)) {
                client.acknowledge(delivery->tag);
                ++done;
            } else if (!consume) {
                done = std::max(done, std::get<harness::Confirm>(event).number);
            }
        }
    }

    std::vector<std::string> with_directories(std::vector<std::string> words) const {
        for (std::size_t node = 0; node < cluster_.size(); ++node) {
            words.push_back(cluster_.at(node).data_directory());
        }
        return words;
    }

    void restic(const std::string& repository, std::vector<std::string> words) const {
        words.insert(words.begin(), {"RESTIC_PASSWORD=x", "restic", "--no-cache", "-q", "-r",
                                     files_ / repository});
        bench::checked("env", words);
    }

    // Returns the pause in milliseconds.
    double create(const std::string& repository, bool shares) const {
        const auto& node = cluster_.at(0);
        node.eval(std::string("application:set_env(rabbitmq_hot_backup, share_replicas, ") +
                  (shares ? "true)." : "false)."));
        const auto created =
            harness::run_cli({"create", "--cluster", "--node", node.node(), "--json",
                              "--new-repository", "--repository", files_ / repository},
                             node.client_options());
        bench::check(created, "create");
        return created.line("summary").at("stop").at("pause_us").get<double>() / 1000;
    }

    double first_backup(const std::string& tool) const {
        if (tool == "restic") {
            restic("first", with_directories({"backup"}));
        } else if (tool == "tar | zstd") {
            bench::checked(
                "sh", with_directories({"-c", R"(tar -c "$@" | zstd -q -1 -T0 > "$0" && sync "$0")",
                                        files_ / "first"}));
        } else {
            return create("first", tool == "shared");
        }
        return 0;
    }

    // Of a port program, since the last call.
    double peak_memory() const {
        const auto process = Path("/proc") / std::to_string(cluster_.at(0).port_programs().at(0));
        std::ifstream status(process / "status");
        std::string word;
        while (status >> word && word != "VmHWM:") {
        }
        status >> word;
        std::ofstream(process / "clear_refs") << 5;
        return std::stod(word) / 1024;
    }

    std::vector<double> back_up_all() {
        // All tools are to see the same files.
        std::string listing;
        harness::wait_for("idle nodes", [&] {
            const auto now =
                harness::run("sh",
                             with_directories(
                                 {"-c", R"(sleep 1; find "$@" -size +9k -printf '%p %s\n')", "sh"}))
                    .output;
            return std::exchange(listing, now) == now;
        });
        create("separate", false);
        create("shared", true);
        restic("restic", with_directories({"backup"}));
        return {size_of(files_ / "shared"), size_of(files_ / "separate"),
                size_of(files_ / "restic")};
    }

    const Options options_;
    harness::TempDir files_;
    harness::Cluster cluster_;
    std::mt19937_64 random_{1};
};

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Space and time for the replicas of three nodes.");
    app.add_option("--messages", options.messages, "Before each of three backups.")
        ->capture_default_str();
    app.add_option(
           "--queues", options.queues,
           "Interleaved queues. Several use the default size of the write-ahead log, one 32 MB.")
        ->check(CLI::PositiveNumber);
    app.add_flag("--json", options.json, "JSON bodies instead of random bytes.");
    app.add_flag("--restart", options.restart, "Restart members between the backups.");
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);

    Comparison comparison(options);
    std::printf("%-28s %9s %9s %9s\n", "bytes for each message", "shared", "separate", "restic");
    if (options.queues == 1) {
        comparison.measure_growth("stream", "stream", "stream", false);
    }
    comparison.measure_growth("quorum, consumed at once", "busy", "quorum", true);
    // Only the node's own repository gets the slices.
    comparison.log("^logged");
    comparison.measure_growth("the same, logged if shared", "logged", "quorum", true);
    comparison.log("none");
    comparison.measure_growth("quorum backlog", "backlog", "quorum", false);
    comparison.measure_first();
    return 0;
}

}  // namespace replicas_bench
