// Measures `copy` into another repository beside `cp -a` of the same repository and a sync, in
// turns, on one disk; and the copy of the next backup, of which one file in a hundred has changed.
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/upon_newest.hpp"

#include <unistd.h>
#include <CLI/CLI.hpp>

#include <cstdio>
#include <cstring>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

namespace copies_bench {

namespace {

namespace fs = std::filesystem;
using namespace hot_backup;

std::string random_bytes(std::size_t size, std::uint64_t seed) {
    std::mt19937_64 random(seed);
    std::string bytes(size, '\0');
    for (std::size_t at = 0; at + sizeof(std::uint64_t) <= size; at += sizeof(std::uint64_t)) {
        const std::uint64_t word = random();
        std::memcpy(bytes.data() + at, &word, sizeof word);
    }
    return bytes;
}

// A hundred files. Of them `changed` has another content than the first time.
void back_up(const Repository& repository, std::size_t megabytes, std::size_t changed) {
    const Lock lock(repository.file_system(), repository.directory(), "create");
    BackupWriter writer(repository, lock, now());
    repository_test::build_upon_newest(repository, writer, "rabbit@bench");
    constexpr std::size_t files = 100;
    for (std::size_t i = 0; i < files; ++i) {
        FileWriter file = writer.add_file("data/" + std::to_string(1000 + i), "data");
        file.append(random_bytes(megabytes * 1'000'000 / files, i == changed ? files + i : i));
        file.close();
    }
    Summary summary;
    summary.program = summary.rabbitmq_version = summary.erlang_version = summary.plugin_version =
        "0";
    summary.instant = now();
    summary.node = summary.cluster = "rabbit@bench";
    summary.data_dir = "/";
    summary.metadata.store = "mnesia";
    writer.publish(summary);
}

double copy_to(const fs::path& from, const fs::path& to) {
    return bench::seconds([&] {
        const auto result = harness::run_cli({"copy", "-r", from, "--to", to});
        if (result.exit_code != 0) {
            throw std::runtime_error(result.error_output);
        }
    });
}

void print(const char* what, const std::vector<double>& seconds, std::size_t megabytes) {
    const double median = bench::median(seconds);
    std::printf("%-24s %.2f s  %.0f MB/s  (%.2f to %.2f s)\n", what, median,
                static_cast<double>(megabytes) / median, bench::percentile(seconds, 0),
                bench::percentile(seconds, 1));
}

}  // namespace

int command(int argc, char** argv) {
    std::size_t megabytes = 1000;
    int rounds = 5;
    CLI::App app("Copies of a repository.");
    app.add_option("--megabytes", megabytes, "How large the backup is.");
    app.add_option("--rounds", rounds, "How often each is done.");
    CLI11_PARSE(app, argc, argv);

    const harness::TempDir files;
    const auto source = Repository::open_or_create(posix_file_system(), files / "r");
    std::vector<double> plain;
    std::vector<double> first;
    std::vector<double> next;
    back_up(source, megabytes, 1'000'000);
    for (int round = 0; round < rounds; ++round) {
        ::sync();
        plain.push_back(bench::seconds([&] {
            harness::run("cp", {"-a", files / "r", files / "cp"});
            harness::run("sync", {"-f", files / "cp"});
        }));
        fs::remove_all(files / "cp");
        ::sync();
        first.push_back(copy_to(files / "r", files / "t"));
        fs::remove_all(files / "t");
    }
    copy_to(files / "r", files / "t");
    for (int round = 0; round < rounds; ++round) {
        back_up(source, megabytes, static_cast<std::size_t>(round));
        ::sync();
        next.push_back(copy_to(files / "r", files / "t"));
    }
    print("cp -a, sync", plain, megabytes);
    print("copy", first, megabytes);
    print("copy of the next backup", next, megabytes);
    return 0;
}

}  // namespace copies_bench
