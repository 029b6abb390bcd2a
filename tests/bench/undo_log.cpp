// Measures the undo log at saturation: throughput, CPU time and stored bytes, beside the log turned
// off. The CPU time includes that of the sweeps.
//
// Exits with status 1 when a goal is missed.
#include "sidecar/base/file_text.hpp"
#include "tests/bench/publisher.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/plugin_settings.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <future>

namespace undo_log_bench {
namespace {

using namespace std::chrono_literals;

struct Load {
    std::size_t queues = 0;
    std::size_t body_size = 0;
    std::size_t messages = 0;  // published in one round
    bool is_fanout = false;
    bool has_backlog = false;  // the consumer starts when the publisher has finished
    std::string type = "classic";

    std::size_t deliveries() const { return is_fanout ? messages * queues : messages; }
};

const std::map<std::string, Load> loads{{"small", {20, 1000, 10'000}},
                                        {"large", {20, 65'536, 2'000}},
                                        {"fanout", {100, 1000, 200, true}},
                                        {"many", {3000, 1000, 9'000}},
                                        {"backlog", {20, 1000, 10'000, false, true}},
                                        {"large-backlog", {20, 65'536, 2'000, false, true}},
                                        {"quorum", {5, 1000, 6'000, false, false, "quorum"}}};

// Of a process and all its descendants, running or ended.
double family_cpu_seconds(const std::string& pid) {
    constexpr int fields_before_times = 11;
    const auto status = hot_backup::text_of_file("/proc/" + pid + "/stat");
    std::istringstream fields(status.substr(status.rfind(')') + 1));
    double seconds = 0;
    std::string field;
    for (int number = 0; number < fields_before_times + 4 && fields >> field; ++number) {
        if (number >= fields_before_times) {
            seconds += std::stod(field) / static_cast<double>(::sysconf(_SC_CLK_TCK));
        }
    }
    std::istringstream children(harness::run("pgrep", {"-P", pid}, {}, 1min).output);
    for (std::string child; children >> child;) {
        seconds += family_cpu_seconds(child);
    }
    return seconds;
}

struct Round {
    double rate = 0;
    double microseconds = 0;
    double reductions = 0;
};

class LoadedNode {
public:
    explicit LoadedNode(Load load) : load_(std::move(load)) {
        harness::AmqpClient client(broker_.amqp_port());
        for (std::size_t queue = 0; queue < load_.queues; ++queue) {
            client.declare_queue(name_of(queue), {.arguments = {{"x-queue-type", {load_.type}}}});
            if (load_.is_fanout) {
                client.bind_queue(name_of(queue), "amq.fanout", "");
            }
        }
    }

    // Without a rollover, the first sweep would read the entries of all earlier rounds. That sweep
    // is not part of a round.
    void set_log(bool on) const {
        broker_.eval(
            "ra_log_wal:force_roll_over(ra_log_wal), sys:get_state(ra_log_wal),"
            "ra_log_segment_writer:await(ra_log_segment_writer).");
        harness::set_hot_backup(broker_, "undo_log", on ? "true" : "false");
        harness::await_undo_log(broker_, on ? "#{problem := none}" : "off");
        await_sweep();
    }

    Round run() {
        if (!load_.has_backlog) {
            subscribe();
        }
        const auto pid = std::to_string(broker_.pid());
        const auto cpu = family_cpu_seconds(pid);
        const auto work = reductions();
        const auto seconds = bench::seconds([&] {
            auto consumed = std::async(
                load_.has_backlog ? std::launch::deferred : std::launch::async, [&] { consume(); });
            publish();
            consumed.get();
        });
        // A round may be shorter than the time between two sweeps.
        if (load_.type == "quorum") {
            await_sweep();
        }
        const auto messages = static_cast<double>(load_.deliveries());
        const Round round{messages / seconds, (family_cpu_seconds(pid) - cpu) * 1e6 / messages,
                          (reductions() - work) / messages};
        if (load_.has_backlog) {
            consumer_->sync();
            consumer_.reset();
        }
        return round;
    }

    // How much one round and its backup add to the repository.
    double growth() {
        const auto before = back_up();
        run();
        return back_up() - before;
    }

private:
    static std::string name_of(std::size_t queue) { return 'q' + std::to_string(queue); }

    double reductions() const {
        const auto count = broker_.eval("element(1, statistics(exact_reductions)).");
        return static_cast<double>(count.as_unsigned().value());
    }

    void await_sweep() const {
        broker_.eval("rabbit_hot_backup_undo_log:seal(0, fun(_) -> ok end).");
    }

    double back_up() const {
        const auto result = broker_.shell(
            "rabbitmq-hot-backup create > /dev/null && du -sb " + broker_.repository().string(),
            1h);
        bench::check(result, "create");
        return std::stod(result.output);
    }

    void subscribe() {
        if (!consumer_) {
            consumer_.emplace(broker_.amqp_port());
            for (std::size_t queue = 0; queue < load_.queues; ++queue) {
                consumer_->consume(name_of(queue), 100);
            }
        }
    }

    void consume() {
        subscribe();
        for (std::size_t taken = 0; taken < load_.deliveries(); ++taken) {
            consumer_->acknowledge(consumer_->next_delivery(2min).value().tag);
        }
    }

    void publish() const {
        bench::Publisher publisher(broker_.amqp_port(), load_.body_size);
        for (std::size_t sent = 0; sent < load_.messages; ++sent) {
            while (publisher.is_full()) {
                publisher.take_confirms(100ms);
            }
            publisher.randomize_body();
            publisher.send(load_.is_fanout ? "amq.fanout" : "", name_of(sent % load_.queues));
        }
        publisher.wait();
    }

    Load load_;
    harness::Broker broker_;
    std::optional<harness::AmqpClient> consumer_;
};

// Prints and returns the median change of the pairs, in percent.
double report(const char* what, std::map<bool, std::vector<Round>>& rounds, double Round::*field) {
    std::vector<double> without;
    std::vector<double> changes;
    for (std::size_t pair = 0; pair < rounds[false].size(); ++pair) {
        without.push_back(rounds[false][pair].*field);
        changes.push_back(100 * (rounds[true][pair].*field / without.back() - 1));
    }
    std::printf("  %-24s %8.0f off, %+5.1f %% on (quartiles %+.1f, %+.1f)\n", what,
                bench::median(without), bench::median(changes), bench::percentile(changes, 0.25),
                bench::percentile(changes, 0.75));
    return bench::median(changes);
}

bool measure(const std::string& name, int pairs) {
    const double goal = loads.at(name).has_backlog ? 10 : 5;
    LoadedNode node(loads.at(name));
    node.run();
    std::map<bool, std::vector<Round>> rounds;
    for (int pair = 0; pair < pairs; ++pair) {
        for (const bool is_on : {pair % 2 == 0, pair % 2 != 0}) {
            node.set_log(is_on);
            rounds[is_on].push_back(node.run());
        }
    }
    std::printf("%s\n", name.c_str());
    const auto rate = report("messages a second", rounds, &Round::rate);
    const auto cpu = report("microseconds of CPU each", rounds, &Round::microseconds);
    report("Erlang reductions each", rounds, &Round::reductions);
    for (const bool is_on : {false, true}) {
        node.set_log(is_on);
        std::printf("  a backup adds %.0f bytes, log %s\n", node.growth(), is_on ? "on" : "off");
    }
    return rate >= -goal && cpu <= goal;
}

}  // namespace

int command(int argc, char** argv) {
    std::vector<std::string> names;
    names.reserve(loads.size());
    for (const auto& [name, load] : loads) {
        names.push_back(name);
    }
    int pairs = 15;
    CLI::App app("Measures the cost of the undo log");
    app.option_defaults()->always_capture_default();
    app.add_option("--load", names)->check(CLI::IsMember(names));
    app.add_option("--rounds", pairs, "Each with the log on and off")->check(CLI::PositiveNumber);
    CLI11_PARSE(app, argc, argv);
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    bool met = true;
    for (const auto& name : names) {
        met = measure(name, pairs) && met;
    }
    return met ? 0 : 1;
}

}  // namespace undo_log_bench
