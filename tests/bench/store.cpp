// Measures a repository in a store of objects: a backup into it, the way back, and the list of
// many. The server is on this machine and needs most of the processor.
#include "tests/bench/load.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/sample.hpp"

#include <CLI/CLI.hpp>

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <string>
#include <thread>

namespace store_bench {

namespace {

struct Options {
    std::size_t megabytes = 1000;
    int rounds = 3;
    std::size_t backups = 1000;
};

class Steps {
public:
    explicit Steps(harness::Environment environment) : environment_(std::move(environment)) {}

    void run(const std::string& what, const std::vector<std::string>& arguments,
             const std::filesystem::path& program = harness::cli_path()) const {
        const auto result =
            harness::run(program, arguments, {environment_, {}, {}}, std::chrono::minutes(30));
        bench::check(result, what);
        std::printf("%s: %.2f s, peak memory %.0f MiB\n", what.c_str(), result.wall.count(),
                    static_cast<double>(result.peak_rss_kib) / 1024);
        std::fflush(stdout);
    }

private:
    harness::Environment environment_;
};

void measure_node(const Options& options, const harness::S3Server& server) {
    const harness::Broker broker;
    for (const std::string type : {"classic", "quorum", "stream"}) {
        bench::fill(broker, "store." + type, type, options.megabytes * 1'000'000 / 60'000, 20'000);
    }
    auto environment = broker.client_environment();
    environment.merge(server.environment());
    const Steps steps(environment);
    const harness::TempDir files;
    const std::string place = "s3://backups/node";
    const auto create = [&](const std::string& what, const std::string& repository,
                            const std::vector<std::string>& more) {
        auto arguments = harness::create_arguments(broker, repository);
        arguments.insert(arguments.end(), more.begin(), more.end());
        ::sync();
        steps.run(what, arguments);
    };
    steps.run("key", {"key", "create", "-r", place + "-encrypted", "--key-file", files / "key"});
    ::kill(broker.pid(), SIGSTOP);
    steps.run("tar", {"-cf", files / "node.tar", "-C", broker.data_directory(), "."}, "tar");
    ::kill(broker.pid(), SIGCONT);
    for (int round = 0; round < options.rounds; ++round) {
        create("create", place, {"--full"});
        create("create, encrypted", place + "-encrypted", {"--full", "--key-file", files / "key"});
        ::sync();
        steps.run("aws s3 cp",
                  {"--endpoint-url", server.endpoint(), "s3", "cp", "--quiet", files / "node.tar",
                   "s3://backups/node.tar"},
                  "/usr/bin/aws");
    }
    create("create, nothing changed", place, {});

    bench::Load load(broker, {.bytes_per_second = 5e6});
    std::this_thread::sleep_for(std::chrono::seconds(10));  // confirms without a backup
    const auto begin = std::chrono::system_clock::now();
    create("create beside publishers", place, {"--full"});
    const auto end = std::chrono::system_clock::now();
    bench::print_latency(load.finish(), {{begin, end}});

    steps.run("verify", {"verify", "-r", place});
    steps.run("restore", {"restore", "-r", place, "--target-dir", files / "node"});
}

void measure_list(const Options& options, const harness::S3Server& server) {
    const harness::TempDir files;
    const auto repository = hot_backup::Repository::open_or_create(hot_backup::posix_file_system(),
                                                                   files / "repository");
    for (std::size_t number = 0; number < options.backups; ++number) {
        repository_test::write_sample(
            repository, repository_test::sample_time() + number * std::chrono::minutes(1));
    }
    const Steps steps(server.environment());
    const std::string place = "s3://backups/many";
    const auto count = std::to_string(options.backups) + " backups";
    steps.run("copy " + count, {"copy", "--all", "-r", repository.directory(), "--to", place});
    steps.run("list " + count, {"list", "-r", place});
    steps.run("prune " + count, {"prune", "--keep-last", "10", "-r", place});
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures a repository in a store of objects");
    app.add_option("--megabytes", options.megabytes)->capture_default_str();
    app.add_option("--backups", options.backups)->capture_default_str();
    app.add_option("--rounds", options.rounds)->capture_default_str();
    CLI11_PARSE(app, argc, argv);
    if (harness::S3Server::is_installed()) {
        const harness::S3Server server;
        measure_node(options, server);
        measure_list(options, server);
    }
    return 0;
}

}  // namespace store_bench
