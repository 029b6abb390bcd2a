// `restore --target-dir --dry-run` makes the checks of a restore, and changes nothing.
#include "sidecar/repository/format/identifier.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/cluster_sample.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <map>

namespace dry_run_cases {

namespace fs = std::filesystem;
using namespace cli_test;
using Catch::Contains;

namespace {

std::map<fs::path, std::string> contents_of(const fs::path& directory) {
    std::map<fs::path, std::string> contents;
    for (const auto& entry : fs::recursive_directory_iterator(directory)) {
        contents[entry.path()] = entry.is_regular_file() ? read_file(entry.path()) : "";
    }
    return contents;
}

// Of the repository `r` to the directory `target`, both in `files`.
harness::CliResult dry_run(const harness::TempDir& files, std::vector<std::string> words = {}) {
    words.insert(words.begin(),
                 {"restore", "--dry-run", "-r", files / "r", "--target-dir", files / "target"});
    const auto before = contents_of(files.path());
    auto result = harness::run_cli(words);
    CHECK(contents_of(files.path()) == before);
    return result;
}

}  // namespace

TEST_CASE("a dry run prints the backup and the target") {
    const harness::TempDir files;
    const auto id = make_backup(files / "r");
    const auto result = dry_run(files);
    CHECK(result.exit_code == 0);
    CHECK_THAT(result.output, Contains("would restore " + id) && Contains(files / "target") &&
                                  Contains("nothing was changed"));
    const auto summary = dry_run(files, {"--json"}).line("summary");
    CHECK(summary["dry_run"] == true);
    CHECK(summary["backup"] == id);
    CHECK(summary["would_move_aside"].empty());
    CHECK(dry_run(files, {"--as-node", "rabbit@new", "--json"}).line("summary")["node"] ==
          "rabbit@new");
}

TEST_CASE("a dry run fails where the restore would") {
    const harness::TempDir files;
    make_backup(files / "r");
    CHECK(dry_run(files, {"--as-node", "no-host"}).exit_code == 2);
    CHECK(dry_run(files, {"--owner", "no-such-user"}).exit_code == 2);
    fs::create_directory(files / "target");
    std::ofstream(files / "target/letter.txt") << "not a node";
    CHECK(dry_run(files).exit_code == 2);
    CHECK(dry_run(files, {"--force"}).exit_code == 2);

    fs::create_directory(files / "target/msg_stores");
    const auto forced = dry_run(files, {"--force", "--json"});
    CHECK(forced.exit_code == 0);
    CHECK(forced.line("summary")["would_move_aside"].size() == 1);
}

TEST_CASE("a dry run of a cluster does not create the directory for its nodes") {
    const harness::TempDir files;
    const auto id = hot_backup::next_backup_id(repository_test::sample_time(), {});
    publish_parts(files / "r", id,
                  {make_part(files / "r", id, "a@localhost", true),
                   make_part(files / "r", id, "b@localhost", false)});
    const auto summary = dry_run(files, {"--json"}).line("summary");
    REQUIRE(summary["parts"].size() == 2);
    CHECK(summary["parts"][1]["data_dir"] == (files / "target/b@localhost").string());
}

}  // namespace dry_run_cases
