// Measures what `undo` reads after a day of a healthy cluster: three nodes with a repository each,
// and quorum queues that their consumers keep nearly empty. An hour is some messages and a backup.
#include "tests/bench/load.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <fstream>

namespace undo_day_bench {
namespace {

struct Options {
    std::size_t hours = 24;
    std::size_t messages = 36'000;
    std::size_t queues = 50;
    std::size_t log_entries = 500'000;
    bool undo_log = false;
    std::vector<std::string> programs{harness::cli_path().string()};
};

// It includes the child processes that have ended.
double megabytes_read() {
    std::string name;
    double bytes = 0;
    std::ifstream("/proc/self/io") >> name >> bytes;
    return bytes / 1e6;
}

class Day {
public:
    explicit Day(const Options& options)
        : options_(options),
          cluster_(3, {.configuration = "hot_backup.max_pause = 10s\nraft.wal_max_entries = " +
                                        std::to_string(options.log_entries) + '\n' +
                                        (options.undo_log ? "hot_backup.undo_log = true\n" : "")}) {
        harness::add_vhost(node_, vhost_);
        harness::allow_guest(node_, vhost_);
    }

    void run() {
        harness::AmqpClient client(node_.amqp_port(), vhost_);
        for (const auto& queue : queues_) {
            client.declare_queue(queue, {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
        }
        back_up();
        for (std::size_t hour = 0; hour < options_.hours; ++hour) {
            pass_messages();
            back_up();
        }
        const auto size = bench::checked("du", {"-sB1000000", node_.repository()});
        std::printf("each repository has %d MB\n", std::stoi(size.output));
        measure("the list, without an event", {"--since", "1 day ago"});
        for (int number = 0; number < 21; ++number) {
            client.publish("", queues_.front(), next_body());
        }
        client.purge_queue(queues_.front());
        back_up();
        measure("the list, with a purge", {"--since", "1 day ago"});
        measure("that purge", {vhost_ + '/' + queues_.front(), "--dry-run"});
        client.abandon();
        node_.eval("rabbit_vhost:delete(<<\"" + vhost_ + "\">>, <<\"bench\">>).");
        back_up();
        measure("the deleted vhost", {"--vhost", vhost_, "--dry-run"});
    }

private:
    // It compresses to about a fifth.
    std::string next_body() {
        constexpr std::size_t size = 1024;
        std::string body;
        while (body.size() < size) {
            body += R"({"item":"garden hose","count":1,"id":)" + std::to_string(random_()) + "},";
        }
        return body.substr(0, size);
    }

    void pass_messages() {
        constexpr std::size_t window = 500;
        harness::AmqpClient client(node_.amqp_port(), vhost_);
        client.disable_confirms();
        for (const auto& queue : queues_) {
            client.consume(queue, 200);
        }
        std::size_t sent = 0;
        for (std::size_t received = 0; received < options_.messages; ++received) {
            for (; sent < std::min(options_.messages, received + window); ++sent) {
                client.send("", queues_[random_() % queues_.size()], next_body());
            }
            client.acknowledge(client.next_delivery(std::chrono::minutes(2)).value().tag);
        }
        // A channel that closes drops the acknowledgements that it still holds.
        for (const auto& queue : queues_) {
            client.queue_length(queue);
        }
    }

    void back_up() const {
        bench::check(harness::run_cli({"create", "--node", node_.node()}, node_.client_options()),
                     "a backup");
    }

    void measure(const char* what, std::vector<std::string> arguments) const {
        arguments.insert(
            arguments.begin(),
            {"undo", "--node", node_.node(), "--repository", node_.repository(), "--with",
             cluster_.at(1).repository(), "--with", cluster_.at(2).repository(), "--no-backup"});
        for (const auto& program : options_.programs) {
            const auto before = megabytes_read();
            const auto result =
                harness::run(program, arguments, node_.client_options(), std::chrono::hours(1));
            std::printf("%-27s %8.1f MB read, %6.2f CPU s, %4ld MiB, status %d: %s\n", what,
                        megabytes_read() - before, result.processor.count(),
                        result.peak_rss_kib / 1024, result.exit_code, program.c_str());
            std::fflush(stdout);
        }
    }

    const Options& options_;
    harness::Cluster cluster_;
    const harness::Broker& node_ = cluster_.at(0);
    const std::string vhost_ = "shop";
    const std::vector<std::string> queues_ = bench::numbered_queues("q", options_.queues);
    std::mt19937_64 random_;
};

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures what undo reads after a day of a cluster");
    app.add_option("--hours", options.hours)->capture_default_str();
    app.add_option("--messages", options.messages, "In each hour")->capture_default_str();
    app.add_option("--queues", options.queues)->capture_default_str()->check(CLI::PositiveNumber);
    app.add_option("--log-entries", options.log_entries, "At which a write-ahead log rolls over")
        ->capture_default_str();
    app.add_flag("--undo-log", options.undo_log);
    app.add_option("--program", options.programs, "The executables to compare");
    CLI11_PARSE(app, argc, argv);
    Day(options).run();
    return 0;
}

}  // namespace undo_day_bench
