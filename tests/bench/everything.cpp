// Measures the recovery of a whole broker: `restore --everything` into a new node, from a directory
// and from a distant bucket, in turns with publishing the same interleaved messages to a new node.
// Optionally also a drill, and RabbitMQ's own import of the definitions.
#include "tests/bench/delaying_proxy.hpp"
#include "tests/bench/load.hpp"
#include "tests/bench/shop.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/temp_dir.hpp"

#include <CLI/CLI.hpp>

#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace everything_bench {
namespace {

using namespace std::chrono_literals;

struct Options {
    std::size_t classic = 270;
    std::size_t quorum = 30;
    std::size_t messages = 10;
    std::size_t size = 1024;
    int rounds = 1;
    bool json = false;
    bool bucket = false;
    bool drill = false;
    bool import = false;
};

double cpu_of_clients() {
    double seconds = 0;
    for (const auto who : {RUSAGE_THREAD, RUSAGE_CHILDREN}) {
        rusage usage{};
        ::getrusage(who, &usage);
        seconds += static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                   static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
    }
    return seconds;
}

// The times of one way to fill a broker.
class Samples {
public:
    explicit Samples(const char* name) : name_(name) {}

    void add(const harness::Broker& broker, const std::function<void()>& work) {
        ::sync();
        const double in_broker = bench::cpu_seconds(broker.pid());
        const double in_client = cpu_of_clients();
        wall_.push_back(bench::seconds(work));
        broker_.push_back(bench::cpu_seconds(broker.pid()) - in_broker);
        client_.push_back(cpu_of_clients() - in_client);
    }

    void print(const Samples& publishing) const {
        if (wall_.empty()) {
            return;
        }
        std::printf(
            "%-20s %5.1f s (%.1f to %.1f), %.2f of publishing; CPU: broker %.1f s, client %.1f s\n",
            name_, bench::median(wall_), std::ranges::min(wall_), std::ranges::max(wall_),
            bench::median(wall_) / bench::median(publishing.wall_), bench::median(broker_),
            bench::median(client_));
    }

private:
    const char* name_;
    std::vector<double> wall_;
    std::vector<double> broker_;
    std::vector<double> client_;
};

// Composed in advance, so that the publisher only sends. A body recurs too late to be compressed.
std::vector<std::string> compose_bodies(const Options& options) {
    constexpr std::size_t total_bytes = std::size_t{32} << 20;
    std::vector<std::string> bodies(total_bytes / options.size + 1);
    bench::Shop shop;
    std::mt19937 random(std::random_device{}());
    for (auto& body : bodies) {
        while (body.size() < options.size) {
            if (options.json) {
                body += shop.order();
            } else {
                body += static_cast<char>(random());
            }
        }
        body.resize(options.size);
    }
    return bodies;
}

// MinIO with 30 ms of latency.
class DistantBucket {
public:
    static constexpr const char* repository = "s3://backups/everything";

    harness::Environment environment() const {
        auto variables = server_.environment();
        variables["AWS_ENDPOINT_URL_S3"] = "https://localhost:" + std::to_string(proxy_.port());
        return variables;
    }

private:
    harness::S3Server server_{harness::S3Product::minio};
    bench::DelayingProxy proxy_{server_.port(), 30ms};
};

class Recovery {
public:
    explicit Recovery(const Options& options) : options_(options) {
        if (options.bucket) {
            bucket_.emplace();
        }
    }

    void run_round() {
        publish();
        restore(from_directory_, repository_);
        if (bucket_) {
            restore(from_bucket_, DistantBucket::repository);
        }
        if (options_.import) {
            import_definitions();
        }
        if (options_.drill) {
            drill();
        }
    }

    void print() const {
        for (const auto* samples :
             {&publishing_, &from_directory_, &from_bucket_, &import_, &drill_}) {
            samples->print(publishing_);
        }
        double load = 0;
        ::getloadavg(&load, 1);
        std::printf("load average %.1f\n", load);
    }

private:
    void publish() {
        const harness::Broker broker;
        publishing_.add(broker, [&] {
            fill(broker, "classic", options_.classic);
            fill(broker, "quorum", options_.quorum);
        });
        if (!std::filesystem::exists(repository_)) {
            back_up(broker);
        }
    }

    void fill(const harness::Broker& broker, const std::string& type, std::size_t count) const {
        constexpr std::size_t window = 1000;
        const auto queues = bench::numbered_queues(type, count);
        harness::AmqpClient client(broker.amqp_port());
        for (const auto& queue : queues) {
            client.declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        }
        bench::Publisher publisher(broker.amqp_port(), 0, window);
        for (std::size_t n = 0; n < options_.messages * count; ++n) {
            while (publisher.is_full()) {
                publisher.take_confirms(100ms);
            }
            publisher.set_body(bodies_[n % bodies_.size()]);
            publisher.send("", queues[n % count]);
        }
        publisher.wait();
    }

    void back_up(const harness::Broker& broker) const {
        bench::check(harness::create_backup(broker, repository_), "the backup");
        if (bucket_) {
            run(broker, {"copy", "latest", "--to", DistantBucket::repository}, repository_);
        }
        if (options_.import) {
            broker.rabbitmqctl({"export_definitions", definitions_});
        }
    }

    void restore(Samples& samples, const std::string& repository) const {
        const harness::Broker broker;
        samples.add(broker, [&] {
            run(broker, {"restore", "latest", "--everything", "--into", broker.node()}, repository);
        });
    }

    void import_definitions() {
        const harness::Broker broker;
        import_.add(broker, [&] {
            broker.eval("{ok, Json} = file:read_file(\"" + definitions_ +
                            "\"), ok = rabbit_definitions:import_raw(Json).",
                        1h);
        });
    }

    void drill() {
        const harness::Broker broker;
        drill_.add(broker, [&] {
            std::fputs(run(broker, {"verify", "latest", "--boot"}, repository_).c_str(), stdout);
        });
    }

    // Prints the command's warnings, and returns its report. Its cache is empty, as after a loss.
    std::string run(const harness::Broker& broker, std::vector<std::string> words,
                    const std::string& repository) const {
        words.insert(words.end(), {"--repository", repository});
        const harness::TempDir cache;
        auto process = broker.client_options();
        process.environment["RABBITMQ_HOT_BACKUP_CACHE_DIR"] = cache.path();
        if (bucket_) {
            process.environment.merge(bucket_->environment());
        }
        const auto result = harness::run_cli(words, process, 1h);
        bench::check(result, words.front());
        std::fputs(result.error_output.c_str(), stderr);
        return result.output;
    }

    Options options_;
    std::vector<std::string> bodies_ = compose_bodies(options_);
    harness::TempDir directory_;
    std::string repository_ = directory_ / "repository";
    std::string definitions_ = directory_ / "definitions.json";
    std::optional<DistantBucket> bucket_;
    Samples publishing_{"declare and publish"};
    Samples from_directory_{"restore, directory"};
    Samples from_bucket_{"restore, bucket"};
    Samples import_{"RabbitMQ's import"};
    Samples drill_{"drill"};
};

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the recovery of a whole broker");
    app.add_option("--classic", options.classic, "Classic queues")->capture_default_str();
    app.add_option("--quorum", options.quorum, "Quorum queues")->capture_default_str();
    app.add_option("--messages", options.messages, "In each queue")->capture_default_str();
    app.add_option("--size", options.size, "Of a body, in bytes")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    app.add_flag("--json", options.json, "Bodies of JSON instead of random bytes");
    app.add_flag("--bucket", options.bucket, "Also restore from a bucket at 30 ms");
    app.add_flag("--drill", options.drill, "Also measure a drill");
    app.add_flag("--import", options.import, "Also measure RabbitMQ's import of the definitions");
    CLI11_PARSE(app, argc, argv);
    Recovery recovery(options);
    for (int round = 0; round < options.rounds; ++round) {
        recovery.run_round();
    }
    recovery.print();
    return 0;
}

}  // namespace everything_bench
