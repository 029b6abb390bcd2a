// Starts a throw-away broker with this build's plugin, fills it, keeps traffic going until SIGINT
// or SIGTERM, and removes it.
//
// For scripts: once everything is there, a file with shell assignments that say how to reach it
// appears. With several nodes, which are a cluster, there is one for each: the names of the others'
// end with .2, .3, ...
//
// With --bucket, the nodes can copy to s3://backups on a MinIO server. SIGUSR1 kills that server,
// and SIGUSR2 starts it again.
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/tools/topology.hpp"
#include "tests/tools/traffic.hpp"

#include <CLI/CLI.hpp>

#include <sys/prctl.h>
#include <csignal>

#include <filesystem>
#include <format>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace {

struct Options {
    std::size_t nodes = 1;
    tools::TopologySize size{3000, 10000};
    double rate = 500;
    bool plugin = true;
    bool bucket = false;
    std::vector<std::string> enabled;
    std::vector<std::string> configuration;
    std::string ready_file;
};

std::string shell_assignments(const harness::Broker& broker) {
    std::string text;
    const auto add = [&](const std::string& name, const std::string& value) {
        text += name + "='" + value + "'\n";
    };
    add("NODE", broker.node());
    add("COOKIE_FILE", broker.cookie_file());
    add("AMQP_PORT", std::to_string(broker.amqp_port()));
    add("MANAGEMENT_PORT", std::to_string(broker.management_port()));
    add("REPOSITORY", broker.repository().string());
    add("BROKER_PID", std::to_string(broker.pid()));
    add("ERL_EPMD_PORT", *broker.client_environment().at("ERL_EPMD_PORT"));
    add("RABBITMQCTL", harness::rabbitmq_home() / "sbin/rabbitmqctl");
    add("BROKER_PATH", hot_backup::environment_value("PATH").value_or(""));
    return text;
}

// Renamed, so that nobody reads half of it.
void write_ready_file(const std::string& file, const harness::Broker& broker) {
    harness::write_file(file + ".tmp", shell_assignments(broker));
    std::filesystem::rename(file + ".tmp", file);
}

struct Bucket {
    Bucket() {
        harness::write_file(
            credentials,
            std::format("[default]\naws_access_key_id = {}\naws_secret_access_key = {}\n",
                        harness::S3Server::access_key, harness::S3Server::secret_key));
        std::filesystem::permissions(credentials, std::filesystem::perms::owner_read);
    }

    std::string configuration() const {
        return std::format(
            "hot_backup.copy_to.s3.endpoint = {}\nhot_backup.copy_to.s3.ca_file = {}\n"
            "hot_backup.copy_to.s3.credentials_file = {}\n",
            server.endpoint(), server.ca_file().string(), credentials.string());
    }

    harness::S3Server server{harness::S3Product::minio};
    harness::TempDir files;
    std::filesystem::path credentials = files / "credentials";
};

void await_end(const sigset_t& signals, std::optional<Bucket>& bucket) {
    for (int signal = 0; sigwait(&signals, &signal) == 0;) {
        if (bucket && signal == SIGUSR1) {
            bucket->server.kill();
        } else if (bucket && signal == SIGUSR2) {
            bucket->server.start();
        } else {
            return;
        }
    }
}

void serve(const Options& options, const sigset_t& signals) {
    harness::BrokerOptions wanted{.hot_backup = options.plugin, .plugins = options.enabled};
    for (const auto& line : options.configuration) {
        wanted.configuration += line + '\n';
    }
    std::optional<Bucket> bucket;
    if (options.bucket) {
        wanted.configuration += bucket.emplace().configuration();
    }
    harness::Cluster cluster(options.nodes, wanted);
    harness::Broker& broker = cluster.at(0);
    const tools::Topology topology = tools::make_topology(broker, options.size);
    std::unique_ptr<tools::Traffic> traffic;
    if (options.rate > 0) {
        traffic = std::make_unique<tools::Traffic>(
            broker.amqp_port(), tools::TrafficOptions{.messages_per_second = options.rate});
    }
    for (std::size_t number = cluster.size(); number > 1; --number) {
        write_ready_file(options.ready_file + "." + std::to_string(number), cluster.at(number - 1));
    }
    write_ready_file(options.ready_file, broker);
    await_end(signals, bucket);
    if (traffic) {
        traffic->stop();
        std::cout << "confirmed=" << traffic->confirmed() << "\nconsumed=" << traffic->consumed()
                  << "\nfailure='" << traffic->failure() << "'\n";
    }
}

}  // namespace

int main(int argc, char** argv) {
    Options options;
    CLI::App app("Runs a throw-away RabbitMQ broker until SIGINT or SIGTERM");
    app.add_option("--nodes", options.nodes, "of one cluster");
    app.add_option("--queues", options.size.queues);
    app.add_option("--bindings", options.size.bindings);
    app.add_option("--rate", options.rate, "messages a second, 0 for no traffic");
    app.add_flag("!--no-plugin", options.plugin, "a broker without RabbitMQ Hot Backup");
    app.add_flag("--bucket", options.bucket, "with a server for s3://backups");
    app.add_option("--enable", options.enabled, "further plugins");
    app.add_option("--configuration", options.configuration, "lines for rabbitmq.conf");
    app.add_option("--ready-file", options.ready_file, "made once all is there")->required();
    CLI11_PARSE(app, argc, argv);

    // Blocked before the first thread starts, so that only sigwait() gets them.
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2}) {
        sigaddset(&signals, signal);
    }
    sigprocmask(SIG_BLOCK, &signals, nullptr);
    // A script that is killed cannot say goodbye.
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    try {
        serve(options, signals);
    } catch (const std::exception& error) {
        std::cerr << "throwaway_broker: " << error.what() << '\n';
        return 1;
    }
}
