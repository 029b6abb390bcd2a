// The memory that docs/reference/production.md tells container users to reserve, with all caches
// full.
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/production/reading_scene.hpp"

#include <catch2/catch.hpp>

#include <cstdio>

namespace memory_cases {

using namespace std::chrono_literals;

// Result::peak_rss_kib would be that of the broker that a drill starts.
long watch_peak_kib(harness::Process& process) {
    constexpr std::string_view label = "VmHWM:";
    long peak = 0;
    while (!process.wait_at_most(10ms)) {
        const auto status =
            harness::read_file("/proc/" + std::to_string(process.pid()) + "/status");
        if (const auto line = status.find(label); line != std::string::npos) {
            peak = std::stol(status.substr(line + label.size()));
        }
    }
    return peak;
}

TEST_CASE("every command fits into 256 MiB, with three nodes in object storage") {
    reading::skip_without_logs();
    harness::S3Server::skip_unless_installed(harness::S3Product::minio);
    const harness::S3Server store(harness::S3Product::minio);
    const harness::Cluster cluster(3, {.configuration = reading::scene_configuration(),
                                       .environment = store.environment(),
                                       .repository = "s3://backups/cluster"});
    const harness::Broker standby({.cookie = cluster.at(0).cookie()});
    const auto measure = [&](const std::string& name, const reading::Words& arguments,
                             harness::ProcessOptions options) {
        for (const auto& [variable, value] : store.environment()) {
            options.environment[variable] = value;
        }
        harness::Process process(harness::cli_path(), arguments, options);
        const auto watched = watch_peak_kib(process);
        auto result = process.wait();
        const auto peak_mib = (name == "drill" ? watched : result.peak_rss_kib) / 1024;
        std::printf("%4ld MiB, %5.1f s of CPU  %s\n", peak_mib, result.processor.count(),
                    name.c_str());
        std::fflush(stdout);
        INFO(name);
        CHECK(peak_mib > 0);
        CHECK(peak_mib < 256);
        return result;
    };
    reading::play_scene(cluster.at(0), standby,
                        {.groups = 4, .messages = 800, .body_size = 16'000, .compresses = true},
                        measure);
}

}  // namespace memory_cases
