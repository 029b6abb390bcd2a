// How the cost of the commands that read backups grows with the data. The kernel is the witness.
#include "tests/harness/cli.hpp"
#include "tests/production/reading_scene.hpp"

#include <catch2/catch.hpp>

#include <cstdio>
#include <fstream>

namespace growth_cases {

using namespace std::chrono_literals;
using reading::Words;

// In multiples of the published bytes.
struct Reads {
    double packs = 0;
    double files = 0;  // also the scratch file
};

// A line is such as: pread64(3</path>, ""..., 4096, 0) = 4096
Reads reads_in(const std::filesystem::path& traces, std::size_t published) {
    Reads reads;
    for (const auto& thread : std::filesystem::directory_iterator(traces)) {
        std::ifstream trace(thread.path());
        for (std::string line; std::getline(trace, line);) {
            const auto result = line.rfind(" = ");
            if (result != std::string::npos && line.find("</") != std::string::npos) {
                const auto bytes = std::max(0.0, std::strtod(&line[result + 3], nullptr));
                const auto share = bytes / static_cast<double>(published);
                reads.files += share;
                reads.packs += line.find(".pack>") != std::string::npos ? share : 0;
            }
        }
    }
    return reads;
}

// Follows the program's threads, but not the broker that a drill starts.
harness::Result run_traced(Words arguments, harness::ProcessOptions options,
                           const harness::TempDir& traces) {
    options.environment["HOT_BACKUP_TEST_CACHE_DIVISOR"] = "64";
    arguments.insert(arguments.begin(), {"-ff", "-qq", "-y", "-s0", "--detach-on=execve",
                                         "--trace=read,pread64,readv,preadv,preadv2", "-o",
                                         traces / "thread", harness::cli_path()});
    return harness::run("strace", arguments, options, 10min);
}

// Reading a shared file once for each queue multiplies a share by up to ten. The scratch file has a
// wider margin: one extent is always cached, which saves about a pass over the small data.
bool grows_with_data(const Reads& small, const Reads& large) {
    return large.packs <= 1.25 * small.packs + 0.25 && large.files <= 1.25 * small.files + 1;
}

// Without the cookie, the nodes' disk limits are unknown.
constexpr const char* control = "control: no scratch space";

std::map<std::string, Reads> count_reads(const harness::Broker& source,
                                         const harness::Broker& standby, std::size_t groups) {
    const reading::Traffic traffic{.groups = groups, .messages = 40, .body_size = 50'000};
    std::map<std::string, Reads> reads;
    const auto count = [&](const std::string& name, const Words& arguments,
                           const harness::ProcessOptions& options) {
        const harness::TempDir traces;
        auto result = run_traced(arguments, options, traces);
        reads[name] = reads_in(traces.path(), traffic.bytes());
        std::printf(
            "%4zu MB: %6.2f times from packs, %6.2f from all files, %5.1f s, %3ld MiB  %s\n",
            traffic.bytes() / 1'000'000, reads[name].packs, reads[name].files,
            result.processor.count(), result.peak_rss_kib / 1024, name.c_str());
        std::fflush(stdout);
        return result;
    };
    reading::play_scene(source, standby, traffic,
                        [&](const std::string& name, const Words& arguments,
                            const harness::ProcessOptions& options) {
                            if (name == "create") {
                                return harness::run(harness::cli_path(), arguments, options, 10min);
                            }
                            if (name == "search") {
                                auto without_scratch = options;
                                without_scratch.environment["RABBITMQ_ERLANG_COOKIE"] = "wrong";
                                CHECK(count(control, arguments, without_scratch).exit_code == 0);
                            }
                            return count(name, arguments, options);
                        });
    return reads;
}

TEST_CASE("with ten times the queues and messages, no command reads more of each byte") {
    reading::skip_without_logs();
    harness::Broker standby({.await = false});
    const harness::Broker source(
        {.configuration = reading::scene_configuration(), .cookie = standby.cookie()});
    standby.await();
    const auto small = count_reads(source, standby, 1);
    const auto large = count_reads(source, standby, 10);
    for (const auto& [name, reads] : large) {
        INFO(name);
        CHECK(grows_with_data(small.at(name), reads) == (name != control));
    }
    // The lower bound shows that the witness sees the reads.
    CHECK(large.at("restore --everything").packs >= 1);
    CHECK(large.at("restore --everything").packs <= 1.2);
}

}  // namespace growth_cases
