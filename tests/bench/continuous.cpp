// Measures a plain `setup` on the ordinary broker with an encrypted bucket: what the loss of
// all machines would lose, and what the rounds cost over time.
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/ordinary/holdings.hpp"

#include <unistd.h>
#include <CLI/CLI.hpp>

#include <cstdio>
#include <regex>
#include <sstream>
#include <thread>

namespace continuous_bench {
namespace {

using namespace ordinary;
using namespace std::chrono_literals;
using hot_backup::now;
using hot_backup::Timestamp;

struct Options {
    std::size_t nodes = 1;
    int traffic = 1;
    int periods = 1;
    int minutes = 15;
    int cpu_rounds = 3;
};

std::string process_file(pid_t process, const std::string& name) {
    return hot_backup::text_of_file("/proc/" + std::to_string(process) + '/' + name);
}

double megabytes_of(pid_t process, const std::string& field) {
    const auto status = process_file(process, "status");
    const auto place = status.find(field + ':');
    return place == std::string::npos ? 0
                                      : std::stod(status.substr(place + field.size() + 1)) / 1e3;
}

struct Processor {
    double own = 0;  // in seconds
    double of_descendants = 0;
};

Processor processor_of(pid_t process) {
    const auto stat = process_file(process, "stat");
    std::istringstream text(stat.substr(stat.rfind(')') + 1));
    const std::vector<std::string> fields{std::istream_iterator<std::string>(text), {}};
    if (fields.size() < 15) {
        return {};  // it has just ended
    }
    const auto seconds = [&](std::size_t first) {
        return (std::stod(fields[first]) + std::stod(fields[first + 1])) /
               static_cast<double>(::sysconf(_SC_CLK_TCK));
    };
    return {seconds(11), seconds(13)};
}

// The parent of the programs has the times of those that have ended.
Processor processor_of(const harness::Broker& node) {
    Processor total{processor_of(node.pid()).own, 0};
    for (const pid_t program : harness::descendants(node.pid())) {
        const auto [own, of_descendants] = processor_of(program);
        total.of_descendants += own + of_descendants;
    }
    return total;
}

struct Traffic {
    double requests = 0;
    double writes = 0;  // PUT and LIST
    double uploaded = 0;
};

Traffic traffic_of(const harness::S3Server& bucket) {
    const std::regex requests(R"re(minio_s3_requests_total\{api="(\w+)".*\} (\S+))re");
    const std::regex received(R"(minio_s3_traffic_received_bytes\{.*\} (\S+))");
    Traffic traffic;
    std::istringstream metrics(bucket.administer({"admin", "prometheus", "metrics", "store"}));
    std::smatch match;
    for (std::string line; std::getline(metrics, line);) {
        if (std::regex_match(line, match, requests)) {
            const auto api = match[1].str();
            traffic.requests += std::stod(match[2]);
            traffic.writes +=
                api.starts_with("put") || api.starts_with("list") ? std::stod(match[2]) : 0;
        } else if (std::regex_match(line, match, received)) {
            traffic.uploaded += std::stod(match[1]);
        }
    }
    return traffic;
}

double seconds_between(Timestamp earlier, Timestamp later) {
    return std::chrono::duration<double>(later - earlier).count();
}

void print_distribution(const char* what, const std::vector<double>& values) {
    std::printf("  %-32s median %6.1f, 90 %% %6.1f, 99 %% %6.1f, highest %6.1f\n", what,
                bench::median(values), bench::percentile(values, 0.9),
                bench::percentile(values, 0.99), bench::percentile(values, 1));
}

class Measurement {
public:
    explicit Measurement(const Options& options)
        : options_(options),
          site_({.nodes = options.nodes,
                 .copies = Copies::in_encrypted_bucket,
                 .publishing_interval = 400ms / options.traffic}) {}

    void measure_period(int number) {
        const auto before = traffic_of(site_.nodes().bucket());
        period_ = {};
        live(options_.minutes * 1min, [this] { sample(); });
        const auto after = traffic_of(site_.nodes().bucket());
        const auto node_minutes = static_cast<double>(options_.nodes) * options_.minutes;
        const auto& node = site_.nodes().at(0);
        std::printf("minutes %d to %d\n", number * options_.minutes,
                    (number + 1) * options_.minutes);
        print_distribution("age of the copy, s", period_.ages);
        print_distribution("round until it is copied, s", period_.rounds);
        print_distribution("waiting messages", period_.waiting);
        print_distribution("of those lost, %", period_.lost);
        std::printf("  each node and minute: %.0f requests, %.0f of them PUT or LIST, %.2f MB\n",
                    (after.requests - before.requests) / node_minutes,
                    (after.writes - before.writes) / node_minutes,
                    (after.uploaded - before.uploaded) / node_minutes / 1e6);
        std::printf("  memory: broker %.0f MB, largest program %.0f MB; %zu local backups\n",
                    megabytes_of(node.pid(), "VmRSS"), period_.program_memory,
                    lines_of_command(node, "list", "summary").size());
        std::fflush(stdout);
    }

    // Each round has a minute with either schedule.
    void measure_processor() {
        std::map<std::string, std::pair<std::vector<double>, std::vector<double>>> used;
        for (int round = 0; round < options_.cpu_rounds; ++round) {
            for (const std::string schedule : {"@yearly", "@every 10s"}) {
                const auto& node = site_.nodes().at(0);
                harness::set_hot_backup(node, "schedule", schedule);
                const auto before = processor_of(node);
                std::this_thread::sleep_for(1min);
                const auto after = processor_of(node);
                used[schedule].first.push_back(after.own - before.own);
                used[schedule].second.push_back(after.of_descendants - before.of_descendants);
            }
        }
        for (const auto& [schedule, seconds] : used) {
            std::printf("CPU seconds a minute with %-10s: broker %.2f, its programs %.2f\n",
                        schedule.c_str(), bench::median(seconds.first),
                        bench::median(seconds.second));
        }
    }

    std::string audit() { return site_.audit(); }

private:
    struct Period {
        std::vector<double> ages;
        std::vector<double> rounds;
        std::vector<double> waiting;
        std::vector<double> lost;
        double program_memory = 0;
    };

    // Backlogs come and go.
    void live(std::chrono::minutes duration, const std::function<void()>& each_moment) {
        for (const auto end = now() + duration; now() < end;) {
            site_.live_through({});
            for (const auto change = std::min(end, now() + 30s); now() < change;) {
                std::this_thread::sleep_for(330ms);
                each_moment();
            }
        }
    }

    Timestamp copied_by_all() {
        auto oldest = now();
        for (std::size_t number = 0; number < options_.nodes; ++number) {
            const auto time = site_.nodes().at(number).eval(
                "{copied, _, #{time := Time}} = rabbit_hot_backup_last_copy:read(), Time.");
            oldest = std::min(oldest, Timestamp(std::stoll(erlang::to_string(time)) * 1ms));
        }
        return oldest;
    }

    void sample() {
        const auto copied = copied_by_all();
        period_.ages.push_back(seconds_between(copied, now()));
        if (std::exchange(last_copied_, copied) < copied && period_.ages.size() > 1) {
            period_.rounds.push_back(period_.ages.back());
        }
        for (const pid_t program : harness::descendants(site_.nodes().at(0).pid())) {
            period_.program_memory =
                std::max(period_.program_memory, megabytes_of(program, "VmHWM"));
        }
        sample_messages(copied);
    }

    // A waiting message is lost if the ledger did not have it at the time of the copy.
    void sample_messages(Timestamp copied) {
        Holdings holdings;
        for (auto* application : site_.applications()) {
            holdings[application->address()] = application->outstanding();
        }
        ledgers_[now()] = holdings;
        const auto later = ledgers_.upper_bound(copied);
        if (later == ledgers_.begin()) {
            return;
        }
        ledgers_.erase(ledgers_.begin(), std::prev(later));
        double waiting = 0;
        double lost = 0;
        for (const auto& [queue, messages] : holdings) {
            const auto& saved = ledgers_.begin()->second.at(queue);
            waiting += static_cast<double>(messages.size());
            lost += static_cast<double>(std::ranges::count_if(
                messages, [&](const Fingerprint& message) { return !saved.contains(message); }));
        }
        period_.waiting.push_back(waiting);
        period_.lost.push_back(100 * lost / std::max(waiting, 1.0));
    }

    const Options& options_;
    Site site_;
    Period period_;
    Timestamp last_copied_;
    std::map<Timestamp, Holdings> ledgers_;
};

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the recovery point and the cost of continuous backups");
    app.add_option("--nodes", options.nodes)->capture_default_str();
    app.add_option("--traffic", options.traffic, "A multiple of the ordinary 50 messages a second")
        ->capture_default_str()
        ->check(CLI::Range(1, 100));
    app.add_option("--periods", options.periods)->capture_default_str();
    app.add_option("--minutes", options.minutes, "Of each period")->capture_default_str();
    app.add_option("--cpu-rounds", options.cpu_rounds, "Each takes two minutes")
        ->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    Measurement measurement(options);
    for (int period = 0; period < options.periods; ++period) {
        measurement.measure_period(period);
    }
    measurement.measure_processor();
    if (const auto discrepancies = measurement.audit(); !discrepancies.empty()) {
        throw std::runtime_error("the ledgers are not exact:\n" + discrepancies);
    }
    return 0;
}

}  // namespace continuous_bench
