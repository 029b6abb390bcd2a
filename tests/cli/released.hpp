// An archive of tests/cli/released, unpacked: repositories that a released version has written.
// Never regenerate one; add another.
#pragma once

#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <utility>

namespace cli_test {

class Released {
public:
    // `repository`: the directory in the archive that commands work on.
    explicit Released(const std::string& name = "1edb369", std::string repository = "golden")
        : repository_(std::move(repository)) {
        const std::string archive = harness::source_path("tests/cli/released/" + name + ".tar.xz");
        const auto unpacked =
            harness::run("cmake", {"-E", "tar", "xf", archive}, {.directory = files_.path()});
        INFO(unpacked.error_output);
        REQUIRE(unpacked.exit_code == 0);
    }

    std::filesystem::path path() const { return files_ / repository_; }
    std::filesystem::path operator/(std::string_view name) const { return files_ / name; }

    // Runs a command with --json; it has to succeed.
    harness::CliResult run(std::vector<std::string> arguments) const {
        arguments.insert(arguments.end(), {"--json", "--repository", path()});
        harness::CliResult result = harness::run_cli(arguments);
        INFO(arguments.front() << ": " << result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result;
    }
    nlohmann::json summary(const std::vector<std::string>& arguments) const {
        return run(arguments).line("summary");
    }

    // Runs a command in a shell in path(); it has to succeed. Returns its output.
    std::string type(const std::string& arguments) const {
        const auto result = harness::run("sh", {"-c", "\"$0\" " + arguments, harness::cli_path()},
                                         {.directory = path()});
        INFO(arguments << ": " << result.error_output);
        CHECK(result.exit_code == 0);
        return result.output;
    }

    // Each line of expected/reads has a name and a command, whose output is in NAME.jsonl.
    void check_recorded_reads(int expected_count) const {
        std::ifstream reads(path() / "expected/reads");
        int count = 0;
        for (std::string name, command; reads >> name && std::getline(reads, command); ++count) {
            INFO(command);
            CHECK((type(command) == harness::read_file(path() / "expected" / (name + ".jsonl"))));
        }
        CHECK(count == expected_count);
    }

private:
    harness::TempDir files_;
    std::string repository_;
};

// The key of format-4.tar.xz, which has no key file.
inline const std::string format_4_key =
    "K9A8-Y50Y-9PXC-5S4H\nAJNW-ZQZH-X1QN-ZC6Z\nBFQD-XP4X-8NF3-H232\n9DHA-JS5M-2KKM-462X\n";

// One repository of b058567.tar.xz or be909c6.tar.xz (1.0.0). Each backup has the queues `classic`,
// `quorum` and `stream`.
//
//   chain      RabbitMQ 4.2.5: five incremental backups, of which one or two are deleted
//   cluster    4.2.5: two backups of two nodes
//   encrypted  4.2.5: one backup before `key rotate` and one after it
//   3.13.7     one backup, with Mnesia
//
// Only in be909c6:
//
//   identities  one node before and after it lost its data, and after the acknowledgement
//   damaged     an intact backup, and one with a flipped byte and a damage record
//   salvage     a backup that is not bootable
class ReleasedSample : public Released {
public:
    explicit ReleasedSample(const std::string& name, const std::string& commit = "b058567")
        : Released(commit, "repository-" + commit + '/' + name), name_(name) {}

    // What that version printed: `backups` has the IDs from `list`, QUEUE.jsonl the output of
    // `messages latest`. In be909c6, `list.jsonl` replaces `backups`, and `read` names the backup
    // of the messages.
    std::string expected(const std::string& file) const {
        return harness::read_file(path().parent_path() / "expected" / name_ / file);
    }

    // The arguments, with the key file if the repository needs it.
    std::vector<std::string> with_key(std::vector<std::string> arguments) const {
        if (name_ == "encrypted") {
            arguments.insert(arguments.end(), {"--key-file", path().parent_path() / "test.key"});
        }
        return arguments;
    }

private:
    std::string name_;
};

}  // namespace cli_test
