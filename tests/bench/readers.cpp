// Measures the commands that read a backup, on two kinds of node: one with a million JSON messages
// of 1 KiB in each of a classic queue, a quorum queue and a stream, and one with many queues. The
// messages of the queues are interleaved.
//
// Exits with status 1 when a goal is missed.
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/text.hpp"
#include "tests/bench/load.hpp"
#include "tests/bench/publisher.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <functional>
#include <limits>

namespace readers_bench {

namespace {

using Words = std::vector<std::string>;

struct Options {
    std::size_t messages = 1'000'000;
    std::size_t queues = 300;
    std::size_t shared_megabytes = 0;
    int rounds = 5;
    std::string beside;
};

constexpr double no_goal = std::numeric_limits<double>::infinity();

std::string order(std::size_t number, std::size_t body_size, std::mt19937_64& random) {
    constexpr std::array items{"lamp",     "chair",  "table", "garden hose",
                               "notebook", "kettle", "cable", "winter coat"};
    auto text = R"({"order":)" + std::to_string(number) + R"(,"lines":[)";
    while (text.size() < body_size) {
        text += R"({"id":")" + hot_backup::to_hex(hot_backup::to_big_endian(random(), 8)) +
                R"(","item":")" + items.at(random() % items.size()) + R"(","count":)" +
                std::to_string(random() % 9) + R"(,"price":)" + std::to_string(random() % 90'000) +
                "},";
    }
    return text.substr(0, body_size);
}

class Node {
public:
    explicit Node(const Options& options) : options_(options) {}

    const harness::Broker& broker() const noexcept { return broker_; }
    bool met_goals() const noexcept { return met_goals_; }

    // The queues take turns, as they do in production. The queue small.TYPE gets about 100 messages
    // in between.
    void fill(const Words& queues, const std::string& type, std::size_t messages,
              std::size_t body_size) {
        const auto small = "small." + type;
        const auto small_interval = std::max<std::size_t>(messages * queues.size() / 100, 1);
        harness::AmqpClient client(broker_.amqp_port());
        client.declare_queue(small, {.arguments = {{"x-queue-type", {type}}}});
        for (const auto& queue : queues) {
            client.declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        }
        bench::Publisher publisher(broker_.amqp_port(), body_size);
        for (std::size_t number = 0; number < messages * queues.size(); ++number) {
            while (publisher.is_full()) {
                publisher.take_confirms(std::chrono::milliseconds(100));
            }
            publisher.set_body(order(number, body_size, random_));
            publisher.send("", queues[number % queues.size()]);
            if (number % small_interval == 0) {
                publisher.send("", small);
            }
        }
        publisher.wait();
    }

    // Runs a shell command, in which $H is the program, $N the node and $R the repository. The
    // kernel adds what a child has read to the counter of the shell that waits for it.
    harness::Result run(const std::string& line,
                        const std::string& program = harness::cli_path()) const {
        auto result = harness::run(
            "sh",
            {"-c",
             "H=$1 N=$2 R=$3; { " + line + "; } > /dev/null && sed -n 's/^rchar: //p' /proc/$$/io",
             "sh", program, broker_.node(), broker_.repository()},
            broker_.client_options(), std::chrono::hours(1));
        bench::check(result, line);
        return result;
    }

    // Returns the median time.
    double measure(
        const std::string& line, double goal, const std::function<void()>& prepare = [] {}) {
        std::vector<double> seconds;
        std::vector<double> beside;
        harness::Result last;
        for (int round = 0; round < options_.rounds; ++round) {
            // A slow command of the other program runs once.
            if (!options_.beside.empty() && line.starts_with("$H") &&
                (beside.empty() || goal == no_goal)) {
                prepare();
                beside.push_back(run(line, options_.beside).wall.count());
            }
            prepare();
            last = run(line);
            seconds.push_back(last.wall.count());
        }
        const auto time = bench::median(seconds);
        met_goals_ = met_goals_ && time <= goal;
        std::printf("%6.2f s (beside %6.2f) %7.1f MB read %4.0f MB of memory %-6s %s\n", time,
                    beside.empty() ? 0 : bench::median(beside), std::stod(last.output) / 1e6,
                    static_cast<double>(last.peak_rss_kib) * 1024 / 1e6,
                    time <= goal ? "" : "MISSED", line.c_str());
        std::fflush(stdout);
        return time;
    }

    void measure_backup() {
        measure("$H create -n $N -r $R.full --new-repository", no_goal,
                [this] { run("rm -rf $R.full; sync"); });
        run("$H create -n $N -r $R && $H create -n $N -r $R");
    }

private:
    const Options& options_;
    harness::Broker broker_;
    std::mt19937_64 random_{std::random_device()()};
    bool met_goals_ = true;
};

bool measure_long_queues(const Options& options) {
    Node node(options);
    const Words types{"classic", "quorum", "stream"};
    for (const auto& type : types) {
        node.fill({type}, type, options.messages, 1024);
    }
    node.measure_backup();
    node.run("tar -c -C " + node.broker().data_directory().string() + " . | zstd -1 -T0 > $R.zst");
    const std::string text = R"('"order":777,')";
    const auto pipeline =
        node.measure("zstd -dc $R.zst | LC_ALL=C grep -acF " + text + " | cat", no_goal);
    node.measure("$H search -r $R " + text, pipeline);
    node.measure("$H verify latest -r $R", 2.2);
    for (const auto& type : types) {
        const auto messages = "$H messages latest -r $R --queue " + type;
        // A quorum queue that is spread over the write-ahead log needs all of it.
        node.measure("$H messages latest -r $R --count 1 --queue small." + type,
                     type == "quorum" ? 1.5 : 0.1);
        node.measure(messages + (" --grep " + text), 1.5);
        node.measure(messages, 5);
        node.measure("$H restore latest -r $R --into $N --missing --queue " + type, 5, [&] {
            harness::AmqpClient client(node.broker().amqp_port());
            for (int taken = 0; taken < 10 && type != "stream"; ++taken) {
                client.get(type);
            }
        });
    }
    return node.met_goals();
}

bool measure_many_queues(const Options& options, const std::string& type, std::size_t count) {
    // Classic queues share a store only for bodies over 4 kB.
    const std::size_t kib = type == "classic" ? 5 : 1;
    const auto messages = 500 / kib;
    std::printf("%zu %s queues with %zu messages of %zu KiB each\n", count, type.c_str(), messages,
                kib);
    Node node(options);
    node.fill(bench::numbered_queues("q", count), type, messages, kib * 1024);
    node.measure_backup();
    node.measure("$H search -r $R absent", 4);
    node.measure("$H restore latest -r $R --into $N --all --missing", 4);
    return node.met_goals();
}

// The bytes read include those from the scratch file.
void measure_shared_store(const Options& options) {
    constexpr std::size_t count = 100;
    constexpr std::size_t body_size = 16384;
    const auto queues = bench::numbered_queues("q", count);
    Node node(options);
    node.fill(queues, "classic", options.shared_megabytes * 1'000'000 / count / body_size,
              body_size);
    node.run("$H create -n $N -r $R");
    const auto delete_queues = [&] {
        harness::AmqpClient client(node.broker().amqp_port());
        client.delete_queue("small.classic");
        for (const auto& queue : queues) {
            client.delete_queue(queue);
        }
    };
    const std::string restore = "$H restore latest -r $R --into $N --everything";
    node.measure("$H verify latest -r $R", no_goal);
    node.measure("$H search -r $R absent", no_goal);
    node.measure(restore, no_goal, delete_queues);
    node.measure("TMPDIR=$R.absent $H search -r $R absent", no_goal);
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the commands that read a backup");
    app.add_option("--messages", options.messages, "In each long queue; 0: skip them")
        ->capture_default_str();
    app.add_option("--queues", options.queues, "Also measures a tenth of them; 0: neither")
        ->capture_default_str();
    app.add_option("--shared", options.shared_megabytes,
                   "Measures only a shared store of this many MB");
    app.add_option("--rounds", options.rounds)->capture_default_str();
    app.add_option("--beside", options.beside, "Another program to run on the long queues");
    CLI11_PARSE(app, argc, argv);
    if (options.shared_megabytes > 0) {
        measure_shared_store(options);
        return 0;
    }
    bool met = options.messages == 0 || measure_long_queues(options);
    options.beside.clear();
    for (const auto count : {options.queues / 10, options.queues}) {
        for (const char* type : {"classic", "quorum"}) {
            met = (count == 0 || measure_many_queues(options, type, count)) && met;
        }
    }
    return met ? 0 : 1;
}

}  // namespace readers_bench
