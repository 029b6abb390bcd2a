// The proof: backups of one broker under load, each built upon the one before, booted and compared
// with what the clients know.
#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/repository.hpp"
#include "tests/exactness/examination.hpp"
#include "tests/exactness/listing.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/integration/broker_definitions.hpp"
#include "tests/integration/stall_watch.hpp"

#include <catch2/catch.hpp>

#include <iomanip>
#include <iostream>
#include <random>
#include <set>

namespace exactness_cases {

using namespace exactness;
using harness::CliResult;
using harness::TempDir;
using nlohmann::json;
namespace fs = std::filesystem;

namespace {

// Confirms between two cuts, and after a cut so that there is a future.
constexpr std::uint64_t confirms_before = 5000;
constexpr std::uint64_t confirms_after = 500;

json definitions_of(const fs::path& repository, const std::string& backup) {
    const CliResult printed = harness::run_cli({"definitions", backup, "--repository", repository});
    INFO(printed.error_output);
    REQUIRE(printed.exit_code == 0);
    return json::parse(printed.output);
}

// Makes a backup while the load runs, pauses the load, and returns the backup's ID.
std::string back_up(const harness::Broker& broker, const fs::path& repository, Load& load) {
    // Its listing is compared with a booted broker, which discards transient messages.
    const CliResult created = harness::create_backup(broker, repository, {"--no-transient"});
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    load.run_for(confirms_after);
    load.pause();
    return created.line("summary").at("backup");
}

// As an operator does it.
tools::Image restore(const fs::path& repository, const std::string& backup, const std::string& node,
                     const fs::path& base, std::vector<std::string> arguments = {}) {
    const tools::Image image{base, node};
    arguments.insert(arguments.begin(), {"restore", backup, "--target-dir", image.data_directory(),
                                         "--repository", repository, "--json"});
    const CliResult restored = harness::run_cli(arguments);
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    return image;
}

Standstill standstill_of(const hot_backup::Summary& summary) {
    REQUIRE(summary.cut);
    // The instant lies within the pause.
    return {summary.instant, summary.instant + std::chrono::microseconds(summary.cut->pause_us),
            Time::min(), summary.coverage.value().dead_letters_validated};
}

// How many files the backup took over from the one before, without reading them.
std::uint64_t taken_over(const hot_backup::Summary& summary) {
    for (const auto& event : summary.log) {
        if (event.text.find("files are unchanged") != std::string::npos) {
            return std::stoull(event.text);
        }
    }
    return 0;
}

void print(int cut, const hot_backup::Summary& summary, const Examination& examination) {
    std::cout << "cut " << cut << ": " << examination.summary() << "; pause " << std::fixed
              << std::setprecision(1) << static_cast<double>(summary.cut->pause_us) / 1000
              << " ms, " << summary.cut->attempts << " attempts, " << summary.cut->passes
              << " passes, " << summary.cut->memory_bytes / 1000 << " + "
              << summary.cut->tail_bytes / 1000 << " of " << summary.bytes / 1000 << " kB"
              << std::endl;
}

// The highest number among the files of a directory with this ending ("17.rdq" is 17): how often
// the node went on to the next one.
std::uint64_t highest(const fs::path& directory, const std::string& ending) {
    std::uint64_t number = 0;
    for (const auto& entry : fs::recursive_directory_iterator(directory)) {
        if (entry.path().extension() == ending) {
            number = std::max<std::uint64_t>(number, std::stoull(entry.path().stem()));
        }
    }
    return number;
}

// What the packs take of the disk, to what the backups need of them.
double space_taken(const hot_backup::Repository& repository) {
    std::set<std::pair<std::string, std::uint64_t>> seen;
    std::uint64_t needed = 0;
    for (const auto& id : repository.list()) {
        auto manifest = repository.read_manifest(id);
        hot_backup::read_extents(manifest, [&](const hot_backup::Extent& extent) {
            needed +=
                seen.emplace(extent.pack.text(), extent.offset).second ? extent.stored_size() : 0;
        });
    }
    return static_cast<double>(repository.file_system().used(repository.packs())) /
           static_cast<double>(needed);
}

}  // namespace

TEST_CASE("backups under load hold what the queues held, and nothing else") {
    const harness::Broker broker(small_files());
    const integration::StallWatch stalls(broker);
    Load load(broker, {.steady_traffic = true});
    const TempDir files;
    const fs::path directory = files / "repository";
    std::string before_that;  // the backup that the next one is built upon
    // The third backup is the first to build on one whose own parent is deleted.
    for (int cut = 1; cut <= cut_count(3); ++cut) {
        load.resume();
        load.run_for(confirms_before);
        const Time before = now();
        const std::string backup = back_up(broker, directory, load);
        const auto repository =
            hot_backup::Repository::open(hot_backup::posix_file_system(), directory);
        const hot_backup::Summary summary = repository.read_manifest(backup).summary();
        Standstill standstill = standstill_of(summary);
        standstill.backup_began = before;
        CHECK(standstill.begin > before);
        CHECK(standstill.end < now());
        stalls.check_recorded_pause(summary.node, summary.instant,
                                    std::chrono::microseconds(summary.cut->pause_us));

        const TempDir scratch;
        const tools::Image image = restore(directory, backup, summary.node, scratch.path());
        const std::uint64_t wals = highest(image.data_directory() / "quorum", ".wal");
        const std::uint64_t rdqs = highest(image.data_directory() / "msg_stores", ".rdq");
        const Examination examination = examine(image, broker, load, standstill);
        print(cut, summary, examination);
        INFO(examination.problems());
        REQUIRE(examination.boot_failure.empty());
        CHECK(examination.exact());
        const Listing listing = examine_listing({backup, directory}, examination, load, standstill);
        std::cout << "cut " << cut << ": " << listing.summary() << std::endl;
        INFO(listing.problems());
        CHECK(listing.exact());
        const auto settled = [&](const json& definitions) {
            return without_deleted_queues(definitions, load.ledger(), standstill);
        };
        integration::check_same_definitions(settled(definitions_of(directory, backup)),
                                            settled(examination.definitions));
        // Or nothing would be proven.
        CHECK((examination.clean_starts > 0) == expects_clean_start());
        CHECK((cut == 1 || taken_over(summary) > 0));
        CHECK(examination.verdict.checks > 2000);
        CHECK(listing.verdict.checks > 2000);
        CHECK(listing.expected > 0);
        CHECK(examination.raft.entries_in_wal > 0);
        CHECK(examination.raft.entries_in_segments > 100);
        if (harness::can_check_streams()) {
            CHECK(examination.streams.segments > 1);
            CHECK(examination.streams.records > 100);
        }
        CHECK(wals > 3U * static_cast<unsigned>(cut));
        CHECK(rdqs > 20U * static_cast<unsigned>(cut));
        if (!before_that.empty()) {
            CHECK(harness::run_cli({"delete", before_that, "--repository", directory}).exit_code ==
                  0);
            CHECK(harness::run_cli({"verify", backup, "--repository", directory}).exit_code == 0);
        }
        before_that = backup;
    }
}

TEST_CASE("what random deletions leave of a chain under load is exact", "[chain][any_release]") {
    const bool soak = harness::is_soak();
    const std::size_t kept = soak ? 5 : 1;
    const harness::Broker broker(small_files());
    Load load(broker);
    const TempDir files;
    const fs::path directory = files / "repository";
    std::mt19937 random(19);
    std::vector<std::string> backups;
    const auto delete_down_to = [&](std::size_t count) {
        for (std::ranges::shuffle(backups, random); backups.size() > count; backups.pop_back()) {
            REQUIRE(harness::run_cli({"delete", backups.back(), "-r", directory}).exit_code == 0);
        }
    };
    load.resume();
    load.run_for(confirms_before);
    for (std::size_t made = 0; made < (soak ? 200 : 8); ++made) {
        const CliResult created = harness::create_backup(broker, directory);
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
        backups.push_back(created.line("summary").at("backup"));
        load.pause();
        delete_down_to(kept + made / 2);
        load.resume();
        load.run_for(100);
    }
    load.pause();
    REQUIRE(harness::run_cli({"verify", "--all", "-r", directory}, {}, std::chrono::minutes(20))
                .exit_code == 0);
    const auto repository =
        hot_backup::Repository::open(hot_backup::posix_file_system(), directory);
    std::cout << "space to need: " << space_taken(repository);
    delete_down_to(kept);
    std::cout << ", after most are deleted " << space_taken(repository) << std::endl;
    for (const auto& backup : backups) {
        const auto summary = repository.read_manifest(backup).summary();
        const TempDir scratch;
        const auto examination =
            examine(restore(directory, backup, summary.node, scratch.path(), {"--crash-recovery"}),
                    broker, load, standstill_of(summary));
        INFO(backup << ": " << examination.problems());
        CHECK(examination.boot_failure.empty());
        CHECK(examination.clean_starts == 0);
        CHECK(examination.exact());
        CHECK(examination.verdict.checks > 2000);
    }
}

}  // namespace exactness_cases
