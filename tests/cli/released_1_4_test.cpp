// What version 1.4.0 added to format 5, written on one node of RabbitMQ 4.2.5: 1.4.0.tar.xz.
//
//   repository  the backups of `setup --continuous`, and six later ones. The queue `orders` gains a
//               message before each, and is purged before the fourth of the six
//   copies      the destination, until `copy_to` was turned off before those six. All backups but
//               the first were appended
//   data        the stopped node, which released_node_test.cpp boots
//
// released_1_3_test.cpp reads the other additions of this version, in habits.tar.xz.
//
// 82e2428.tar.xz is of three nodes that were killed while the continuous schedule ran. `copy` has
// their encrypted copies, and `member` is the repository of one of them.
#include "sidecar/repository/file_reader.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/log/undo_table.hpp"
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

namespace released_1_4_cases {

using namespace hot_backup;
using namespace std::chrono_literals;

struct Sample : cli_test::Released {
    static constexpr std::size_t after_purge = 6;

    Repository repository = Repository::open(posix_file_system(), path());
    std::vector<std::string> ids = repository.list();

    Sample() : Released("1.4.0", "repository-1.4.0/repository") {}

    std::filesystem::path copies() const { return path().parent_path() / "copies"; }

    Summary summary_of(std::size_t index) const {
        return repository.read_manifest(ids.at(index)).summary();
    }

    UndoTable undo_table_of(std::size_t index) const {
        FileReader reader(repository, repository.find_file(ids.at(index), undo_table_path));
        std::string bytes;
        while (const auto piece = reader.next()) {
            bytes += *piece;
        }
        return parse_undo_table(bytes);
    }

    void check_purge(const std::vector<std::string>& backups) const {
        std::vector<Repository> repositories;
        repositories.push_back(Repository::open(posix_file_system(), path()));
        BackupChain chain(repositories, backups, [](std::uint64_t) {});
        const auto survey = survey_removals(chain, {});
        CHECK(survey.failures.empty());
        REQUIRE(survey.removals.size() == 1);
        CHECK(survey.removals.front().is_recorded());
        const auto located = survey.removals.front().locate();
        CHECK(located.result.is_complete());
        std::string bodies;
        const auto messages = located.open();
        while (const auto message = messages->next()) {
            bodies += std::string(message->body) + ';';
        }
        CHECK(bodies == "orders 1;orders 2;orders 3;orders 4;orders 5;orders 6;orders 7;");
    }
};

TEST_CASE_METHOD(Sample, "the logs of version 1.4.0 say which backups an undo needs") {
    REQUIRE(ids.size() == 9);
    for (std::size_t index = 0; index < ids.size(); ++index) {
        CAPTURE(index);
        const bool is_needed = index == 0 || index == after_purge;
        CHECK(undo_content_of(summary_of(index)) ==
              (is_needed ? UndoContent::needed : UndoContent::quiet));
    }
}

TEST_CASE_METHOD(Sample, "an undo table of version 1.4.0 continues the quiet ones before it") {
    CHECK(undo_table_of(after_purge + 2).from == summary_of(after_purge).instant);
}

TEST_CASE_METHOD(Sample, "thinning the backups of version 1.4.0 leaves an exact undo") {
    run({"verify", "--all"});
    PruneRequest request{.time = summary_of(ids.size() - 1).instant + 1h};
    request.rules.within = 15min;
    std::vector<std::string> kept;
    for (const auto& decision : plan_prune(repository, request)) {
        if (decision.kept()) {
            kept.push_back(decision.backup.id);
        }
    }
    CHECK(kept == std::vector{ids.front(), ids.at(after_purge - 2), ids.at(after_purge - 1),
                              ids.at(after_purge), ids.back()});
    check_purge(kept);
}

TEST_CASE_METHOD(Sample, "the backups that version 1.4.0 appended are verified and copied on") {
    CHECK(harness::run_cli({"verify", "--all", "--repository", copies()}).exit_code == 0);
    run({"copy", "--to", copies()});
    CHECK(Repository::open(posix_file_system(), copies()).list() == ids);
}

TEST_CASE_METHOD(Sample, "a restore shows the note that version 1.4.0 left in an old destination") {
    const auto restored = harness::run_cli({"restore", "latest", "--json", "--repository", copies(),
                                            "--target-dir", *this / "restored/a@localhost"});
    INFO(restored.output << restored.error_output);
    CHECK(restored.exit_code == 0);
    CHECK(restored.line("moved").at("destination") == "/tmp/sample/repository");
}

TEST_CASE("the continuous backups of commit 82e2428 are listed, verified and read") {
    const cli_test::Released sample("82e2428", "repository-82e2428");
    for (const std::string name : {"copy", "member"}) {
        CAPTURE(name);
        const auto summaries = [&](std::vector<std::string> arguments) {
            arguments.insert(arguments.end(), {"--json", "--repository", sample.path() / name,
                                               "--key-file", sample.path() / "test.key"});
            auto result = harness::run_cli(arguments);
            INFO(result.output << result.error_output);
            CHECK(result.exit_code == 0);
            std::erase_if(result.lines, [](const nlohmann::json& line) {
                return line.at("message_type") != "summary";
            });
            return result.lines;
        };
        const auto listed = summaries({"list"});
        REQUIRE(listed.size() == 7);
        CHECK(listed.front().at("backup") == "20270105T142821.572Z");
        CHECK(listed.back().at("backup") == "20270105T142920.045Z");
        CHECK(summaries({"verify", "--all"}).size() == 7);
    }
    for (const std::string queue : {"classic", "quorum", "stream"}) {
        CAPTURE(queue);
        CHECK((sample.type("messages latest -r copy --key-file test.key --queue " + queue) ==
               harness::read_file(sample.path() / "expected" / (queue + ".jsonl"))));
    }
}

}  // namespace released_1_4_cases
