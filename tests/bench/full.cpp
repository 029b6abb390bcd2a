// Measures a first backup with default settings beside the alternatives, in turns on one broker:
// `tar | zstd`, restic, and the official procedure (stop the node, archive, start it). Also
// measures its restore beside `cp -r`. The messages are JSON orders, no two alike.
//
// Exits with status 1 when the backup is slower than restic, or needs 256 MiB.
#include "tests/bench/protected_broker.hpp"
#include "tests/bench/publisher.hpp"
#include "tests/bench/shop.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace full_bench {

namespace {

using bench::checked;
using harness::Broker;
namespace fs = std::filesystem;

struct Options {
    std::size_t megabytes = 1000;
    int rounds = 5;
};

// Returns when all is confirmed.
void fill(const Broker& broker, const std::string& type, std::size_t bytes) {
    const std::string queue = "full." + type;
    harness::AmqpClient(broker.amqp_port())
        .declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
    bench::Publisher publisher(broker.amqp_port(), 0);
    bench::Shop shop;
    for (std::size_t sent = 0; sent < bytes;) {
        while (publisher.is_full()) {
            publisher.take_confirms(std::chrono::milliseconds(100));
        }
        auto order = shop.order();
        sent += order.size();
        publisher.set_body(std::move(order));
        publisher.send("", queue);
    }
    publisher.wait();
}

double megabytes_in(const fs::path& path) {
    return std::stod(checked("du", {"-sb", path}).output) / 1e6;
}

// One way to copy the node. `action` writes to the path that it is given, which does not exist yet.
struct Method {
    const char* name;
    std::function<harness::Result(const fs::path&)> action;
    std::vector<double> seconds{};
    double megabytes = 0;
    long peak_rss_kib = 0;
};

harness::Result archive(const Broker& broker, const fs::path& target) {
    return checked(
        "sh", {"-c", R"(tar -cf - --exclude "$3" -C "$1" . | zstd -q -1 -T2 -o "$2" && sync "$2")",
               "sh", broker.data_directory(), target, bench::plugin_directory});
}

// The other tools need a directory that does not change.
harness::Result while_suspended(const Broker& broker,
                                const std::function<harness::Result()>& step) {
    ::kill(broker.pid(), SIGSTOP);
    auto result = step();
    ::kill(broker.pid(), SIGCONT);
    return result;
}

harness::Result restic(const fs::path& repository, const std::vector<std::string>& arguments) {
    const harness::Environment environment{{"RESTIC_REPOSITORY", repository},
                                           {"RESTIC_CACHE_DIR", repository / "cache"},
                                           {"RESTIC_PASSWORD", "benchmark"}};
    return harness::run("restic", arguments, {environment}, std::chrono::hours(1));
}

std::vector<Method> methods(Broker& broker, const fs::path& source_repository) {
    return {
        {"create", [&](const fs::path& target) { return harness::create_backup(broker, target); }},
        {"restic backup",
         [&](const fs::path& target) {
             bench::check(restic(target, {"init"}), "restic init");
             return while_suspended(broker, [&] {
                 return restic(target, {"backup", "--quiet", "--exclude", bench::plugin_directory,
                                        broker.data_directory()});
             });
         }},
        {"create --compression none",
         [&](const fs::path& target) {
             return harness::create_backup(broker, target, {"--compression", "none"});
         }},
        {"tar | zstd -1 -T2",
         [&](const fs::path& target) {
             return while_suspended(broker, [&] { return archive(broker, target); });
         }},
        {"restore",
         [&](const fs::path& target) {
             return checked(harness::cli_path(),
                            {"restore", "--target-dir", target, "--repository", source_repository});
         }},
        {"cp -r, sync",
         [&](const fs::path& target) {
             const auto* copy = R"(mkdir "$2" && cd "$1" &&
                 ls | grep -vxF "$3" | xargs cp -r -t "$2" && sync -f "$2")";
             return checked("sh", {"-c", copy, "sh", broker.data_directory(), target,
                                   bench::plugin_directory});
         }},
    };
}

int run(const Options& options) {
    bench::ProtectedBroker protected_broker;
    auto& broker = protected_broker.node();
    for (const std::string type : {"classic", "quorum", "stream"}) {
        fill(broker, type, options.megabytes * 1'000'000 / 3);
    }
    const harness::TempDir source;
    const auto repository = source / "repository";
    bench::check(harness::create_backup(broker, repository), "the backup to restore");
    auto all = methods(broker, repository);
    for (int round = 0; round < options.rounds; ++round) {
        for (auto& method : all) {
            const harness::TempDir files;
            bench::settle(broker, 2 * options.megabytes);
            const auto result = method.action(files / "target");
            bench::check(result, method.name);
            method.seconds.push_back(result.wall.count());
            method.megabytes = megabytes_in(files / "target");
            method.peak_rss_kib = std::max(method.peak_rss_kib, result.peak_rss_kib);
        }
    }
    std::printf("Median of %d rounds\n", options.rounds);
    for (const auto& method : all) {
        std::printf("  %-26s %6.2f s %6.0f MB written, peak memory %.0f MiB\n", method.name,
                    bench::median(method.seconds), method.megabytes,
                    static_cast<double>(method.peak_rss_kib) / 1024);
    }
    std::printf("  stop, tar | zstd, start    %6.2f s (once)\n", bench::seconds([&] {
                    broker.stop();
                    archive(broker, source / "stopped.tar.zst");
                    broker.start();
                }));
    const auto& ours = all.at(0);
    const bool fast = bench::median(ours.seconds) <= bench::median(all.at(1).seconds);
    return fast && ours.peak_rss_kib < 256 * 1024 ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures a first backup and its restore");
    app.add_option("--megabytes", options.megabytes)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace full_bench
