// Measures what compression costs, and what it gains, side by side in one run: a backup with zstd
// beside one with none, and a restore of the compressed one beside `cp -r` of the plain data
// directory and a sync. The messages are orders as a shop has them, JSON with identifiers, names,
// texts and prices: no two are alike.
//
// Ends with 1 when that restore is slower than the copy.
#include "tests/bench/publisher.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <array>
#include <cstdio>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

namespace compression_bench {

namespace {

using bench::checked;
using harness::Broker;
namespace fs = std::filesystem;

struct Options {
    std::size_t megabytes = 1000;
    int rounds = 5;
};

// Writes orders. Its words are made of syllables: some thousands, a few of them frequent.
class Shop {
public:
    std::string order() {
        std::string text = R"({"event":"order.created","id":")" + digits(32) + R"(","trace":")" +
                           digits(32) + R"(","customer":{"id":)" + std::to_string(random_()) +
                           R"(,"name":")" + word() + ' ' + word() + R"(","email":")" + word() +
                           std::to_string(random_() % 10'000) + R"(@example.org"},"items":[)";
        for (auto item = 1 + random_() % 8; item > 0; --item) {
            text += R"({"sku":")" + digits(8) + R"(","text":")" + word();
            for (auto words = random_() % 12; words > 0; --words) {
                text += ' ' + word();
            }
            text += R"(","price":)" + std::to_string(random_() % 500) + '.' +
                    std::to_string(10 + random_() % 90) + R"(,"count":)" +
                    std::to_string(1 + random_() % 9) + (item > 1 ? "}," : "}");
        }
        return text + "]}";
    }

private:
    std::string digits(unsigned count) {
        std::string text;
        while (text.size() < count) {
            text += "0123456789abcdef"[random_() % 16];
        }
        return text;
    }
    std::string word() {
        constexpr std::array syllables{"ba", "ler", "tin", "so",  "ra",   "men", "ku",  "del",
                                       "vi", "nor", "pa",  "est", "lith", "o",   "gra", "shu"};
        // The product of two numbers: small ones come more often.
        auto choice = (random_() % 64) * (random_() % 64);
        std::string text;
        do {
            text += syllables[choice % syllables.size()];
            choice /= syllables.size();
        } while (choice > 0);
        return text;
    }

    std::mt19937 random_{19};
};

// Returns when all is confirmed.
void fill(const Broker& broker, const std::string& type, std::size_t bytes) {
    const std::string queue = "compression." + type;
    harness::AmqpClient(broker.amqp_port())
        .declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
    bench::Publisher publisher(broker.amqp_port(), 0);
    Shop shop;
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

struct Backup {
    std::vector<double> seconds;
    double stored = 0;
    long peak_rss_kib = 0;
};

// A node refuses to go on without a repository that it had: each backup gets a new one.
void back_up(const Broker& broker, const std::string& compression, const fs::path& repository,
             Backup& backup) {
    const auto result = harness::create_backup(broker, repository, {"--compression", compression});
    bench::check(result, "the backup");
    backup.seconds.push_back(result.wall.count());
    backup.stored = result.line("summary")["stored_bytes"].get<double>();
    backup.peak_rss_kib = std::max(backup.peak_rss_kib, result.peak_rss_kib);
}

double restore(const fs::path& repository, const fs::path& target) {
    return checked(harness::cli_path(),
                   {"restore", "--target-dir", target / "node", "--repository", repository})
        .wall.count();
}

double copy(const Broker& broker, const fs::path& target) {
    return bench::seconds([&] {
        checked("cp", {"-r", broker.data_directory(), target / "copy"});
        checked("sync", {"-f", target});
    });
}

void print(const char* what, const std::vector<double>& seconds, double megabytes) {
    const double time = bench::median(seconds);
    std::printf("  %-24s %6.2f s %6.0f MB/s", what, time, megabytes / time);
}

int run(const Options& options) {
    Broker broker;
    for (const std::string type : {"classic", "quorum", "stream"}) {
        std::printf("Filling a %s queue ...\n", type.c_str());
        std::fflush(stdout);
        fill(broker, type, options.megabytes * 1'000'000 / 3);
    }
    const double megabytes =
        std::stod(checked("du", {"-sb", broker.data_directory()}).output) / 1e6;
    Backup compressed, plain;
    std::vector<double> restores, copies;
    const auto filler = 2 * options.megabytes;
    for (int round = 0; round < options.rounds; ++round) {
        const harness::TempDir files;
        bench::settle(broker, filler);
        back_up(broker, "none", files / "none", plain);
        fs::remove_all(files / "none");
        bench::settle(broker, filler);
        back_up(broker, "zstd", files / "zstd", compressed);
        bench::settle(broker, filler);
        restores.push_back(restore(files / "zstd", files.path()));
        fs::remove_all(files / "node");
        bench::settle(broker, filler);
        copies.push_back(copy(broker, files.path()));
        std::printf("round %d: none %.2f s, zstd %.2f s, restore %.2f s, cp %.2f s\n", round + 1,
                    plain.seconds.back(), compressed.seconds.back(), restores.back(),
                    copies.back());
        std::fflush(stdout);
    }
    std::printf("\n%.0f MB, median of %d rounds\n", megabytes, options.rounds);
    for (const auto& [name, backup] :
         {std::pair("create, none", &plain), {"create, zstd", &compressed}}) {
        print(name, backup->seconds, megabytes);
        std::printf("   %.0f MB stored, peak memory %.1f MiB\n", backup->stored / 1e6,
                    static_cast<double>(backup->peak_rss_kib) / 1024);
    }
    print("restore of zstd", restores, megabytes);
    std::printf("\n");
    print("cp -r, sync", copies, megabytes);
    const bool fast = bench::median(restores) <= bench::median(copies);
    std::printf("\n  %s  a restore takes no longer than a copy (%.2f times as fast)\n",
                fast ? "kept  " : "BROKEN", bench::median(copies) / bench::median(restores));
    return fast ? 0 : 1;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures what compression costs a backup and a restore");
    app.add_option("--megabytes", options.megabytes)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    return run(options);
}

}  // namespace compression_bench
