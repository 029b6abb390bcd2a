// Each path on the command line may be a name in the working directory, and nothing more.
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace relative_paths_cases {

using namespace cli_test;
using harness::CliResult;

namespace {

// Runs the command in `directory`, which has the repository "r", and expects it to go well.
CliResult run_in(const std::filesystem::path& directory, std::vector<std::string> arguments) {
    arguments.emplace_back("--json");
    CliResult result = harness::run_cli(
        arguments,
        {.environment = {{"RABBITMQ_HOT_BACKUP_REPOSITORY", "r"}}, .directory = directory});
    INFO(arguments.front() << ": " << result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result;
}

}  // namespace

TEST_CASE("--output may be a bare name, of a new file and of one that is there") {
    const harness::TempDir files;
    const auto id = make_backup(files / "r");
    for (int time = 0; time < 2; ++time) {
        const auto definitions =
            run_in(files.path(), {"definitions", "latest", "--output", "definitions.json"});
        CHECK(definitions.line("summary")["output"] == "definitions.json");
        const auto json = nlohmann::json::parse(read_file(files / "definitions.json"));
        CHECK(json["vhosts"][0]["name"] == "/");

        const auto archive = run_in(files.path(), {"archive", id, "--output", "backup.tar"});
        CHECK(archive.line("summary")["bytes"] == std::filesystem::file_size(files / "backup.tar"));
    }
}

TEST_CASE("--repository may be a bare name, for every command") {
    const harness::TempDir files;
    const auto id = make_backup(files / "r");
    const auto newest = make_backup(files / "r");
    for (const std::vector<std::string>& command :
         std::vector<std::vector<std::string>>{{"list"},
                                               {"show", id},
                                               {"verify", "--all"},
                                               {"note", id, "--text", "looked at"},
                                               {"protect", id},
                                               {"unprotect", id},
                                               {"prune", "--keep-last", "1"},
                                               {"delete", newest}}) {
        auto with_option = command;
        with_option.insert(with_option.end(), {"--repository", "r"});
        run_in(files.path(), with_option);
    }
    CHECK(run_in(files.path(), {"list"}).line("summary").is_null());
}

TEST_CASE("--target-dir may be a bare name, also of what is moved aside") {
    const harness::TempDir files;
    make_backup(files / "r");
    run_in(files.path(), {"restore", "--target-dir", "node"});
    std::filesystem::create_directory(files / "node" / "quorum");  // as every node has
    run_in(files.path(), {"restore", "--target-dir", "node/", "--force"});
    CHECK(read_file(files / "node" / "0.rdq") == "messages");
}

}  // namespace relative_paths_cases
