// What version 1.3.0 added to format 5, written on three nodes of RabbitMQ 4.2.5: 1.3.0.tar.xz.
//
// For classic and quorum queues, it has TYPE-kept, TYPE-purged, TYPE-deleted and TYPE-limited.
//
//   backup 0  each has the messages QUEUE-1 to QUEUE-10; an RPC request is in progress
//   backup 1  after QUEUE-11 to QUEUE-20, a purge, a deletion, and a policy with max-length 5
//   backup 2  after `recover-cluster --lost c@localhost`
//
// 075ae25.tar.xz is of the same version, on one node after `setup`:
//
//   node      two encrypted backups, with a purge, a deletion and a length limit of each type
//   beside    the files beside the data directory, including the secrets that `setup` stored
//   expected  what `undo` listed
//
// habits.tar.xz has what the next version added, from RabbitMQ 3.13.7 with Mnesia. The queue
// `basket` is bound to the non-durable exchange `bus`. Between its two backups, it was deleted with
// five messages, of which a client held two.
#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "tests/cli/released.hpp"
#include "tests/harness/port.hpp"

#include <catch2/catch.hpp>

#include <iomanip>
#include <sstream>

namespace released_1_3_cases {

using namespace hot_backup;

struct Sample : cli_test::ReleasedSample {
    std::vector<Repository> repositories;

    Sample() : ReleasedSample("cluster", "1.3.0") {
        repositories.push_back(Repository::open(posix_file_system(), path()));
    }

    std::vector<std::string> backup_ids() const {
        std::vector<std::string> ids;
        std::istringstream lines(expected("backups"));
        for (std::string id; lines >> id;) {
            ids.push_back(id);
        }
        return ids;
    }
};

using Bodies = std::vector<std::string>;

// By queue. Each event must be recorded and complete.
std::map<std::string, Bodies> removed_bodies(BackupChain& chain) {
    const auto survey = survey_removals(chain, {});
    CHECK(survey.failures.empty());
    std::map<std::string, Bodies> removed;
    for (const auto& event : survey.removals) {
        INFO(event.name.name);
        CHECK(event.is_recorded());
        const auto located = event.locate();
        CHECK(located.result.is_complete());
        const auto messages = located.open();
        while (const auto message = messages->next()) {
            removed[event.name.name].emplace_back(message->body);
        }
    }
    return removed;
}

// What each type of queue has lost: QUEUE-1 and so on, with numbers of at least `digits` digits.
std::map<std::string, Bodies> numbered_bodies(const std::map<std::string, int>& count_by_suffix,
                                              int digits) {
    std::map<std::string, Bodies> bodies;
    for (const std::string type : {"classic", "quorum"}) {
        for (const auto& [suffix, count] : count_by_suffix) {
            for (int number = 1; number <= count; ++number) {
                std::ostringstream body;
                body << type << suffix << '-' << std::setfill('0') << std::setw(digits) << number;
                bodies[type + suffix].push_back(body.str());
            }
        }
    }
    return bodies;
}

TEST_CASE_METHOD(Sample, "the undo log of version 1.3.0 yields every removed message") {
    BackupChain chain(repositories, backup_ids(), [](std::uint64_t) {});
    CHECK(removed_bodies(chain) ==
          numbered_bodies({{"-purged", 20}, {"-deleted", 20}, {"-limited", 15}}, 1));
}

TEST_CASE_METHOD(Sample, "the counters and Raft outlines of version 1.3.0 are read") {
    BackupChain chain(repositories, backup_ids(), [](std::uint64_t) {});
    const auto backup = chain.open(1);
    const auto& flow = backup->flow().at("a@localhost");
    CHECK(flow.own.at({"/", "classic-kept"}).messages == 20);
    CHECK(flow.depths.at({"/", "quorum-kept"}).messages == 20);
    const auto is_quiet = [&](const std::string& queue) {
        return is_quiet_interval(interval_before(chain, {"/", queue}, 1), SearchPurpose::undo);
    };
    CHECK(is_quiet("quorum-kept"));
    CHECK_FALSE(is_quiet("quorum-purged"));
}

TEST_CASE_METHOD(Sample, "the backups of version 1.3.0 are described, verified and restored") {
    const auto first = summary({"show", backup_ids().front()});
    CHECK(first.at("coverage").at("included_messages") == 80);
    CHECK(first.at("coverage").at("non_durable_in_transit") == 1);
    CHECK(summary({"show", "latest"}).at("recoveries").at(0).at("lost").at(0) == "c@localhost");
    run({"verify", "--all"});
    run({"prune", "--keep-last", "1"});
    run({"restore", "latest", "--beside-cluster", "--target-dir", *this / "nodes"});
}

struct NodeSample : cli_test::Released {
    NodeSample() : Released("075ae25", "repository-075ae25") {}

    // On a machine whose node is down, and has its data directory in `data_base`.
    harness::CliResult run_beside(const std::filesystem::path& data_base,
                                  std::vector<std::string> arguments) const {
        const harness::Port closed;
        arguments.insert(arguments.end(), {"--repository", path() / "node"});
        return harness::run_cli(arguments,
                                {.environment = {{"SYS_PREFIX", path()},
                                                 {"ERL_EPMD_PORT", std::to_string(closed.number())},
                                                 {"RABBITMQ_NODENAME", "a@localhost"},
                                                 {"RABBITMQ_MNESIA_BASE", data_base}}});
    }
};

TEST_CASE_METHOD(NodeSample, "the key that setup of version 1.3.0 stored opens the repository") {
    CHECK_THAT(run_beside(path() / "absent", {"show", "latest"}).error_output,
               Catch::Contains("is encrypted"));
    const auto expect = [&](const std::vector<std::string>& arguments, const std::string& text) {
        const auto result = run_beside(path() / "beside", arguments);
        INFO(result.error_output);
        CHECK(result.exit_code == 0);
        CHECK_THAT(result.output, Catch::Contains(text));
    };
    expect({"verify", "--all"}, "intact: 64 files");
    expect({"messages", "20270103T174402.496Z", "--queue", "classic.purged"},
           "classic.purged-0001");
    expect({"prune", "--keep-last", "1"}, "20270103T174452.743Z");
    expect({"restore", "latest", "--target-dir", path() / "restored/a@localhost"},
           "undo_log = true");
}

TEST_CASE_METHOD(NodeSample, "the encrypted undo log of version 1.3.0 yields every message") {
    std::vector<Repository> repositories;
    repositories.push_back(
        Repository::open(posix_file_system(), path() / "node", {path() / "test.key", {}, {}}));
    BackupChain chain(repositories, {"20270103T174402.496Z", "20270103T174452.743Z"},
                      [](std::uint64_t) {});
    CHECK(removed_bodies(chain) ==
          numbered_bodies({{".purged", 50}, {".deleted", 50}, {".limited", 41}}, 4));
}

TEST_CASE("a sample has a non-durable exchange, and the messages held at a deletion") {
    const cli_test::Released sample("habits", "habits");
    std::vector<Repository> repositories;
    repositories.push_back(Repository::open(posix_file_system(), sample.path()));
    BackupChain chain(repositories, repositories.front().list(), [](std::uint64_t) {});

    const auto first = chain.open(0);
    auto metadata = first->files().metadata();
    const auto definitions = read_definitions(metadata, "3.13.7", {.vhosts = {"/"}});
    CHECK(is_non_durable(definitions, {Category::exchanges, "/", "bus"}));
    CHECK(std::ranges::distance(in_category(definitions, Category::bindings)) == 1);

    const auto events = QueueRemovalSearch(chain, {"/", "basket"}).before(1).removals;
    REQUIRE(events.size() == 1);
    const auto messages = events.front().locate();
    CHECK(messages.count == 5);
    CHECK(messages.held.count == 2);
}

}  // namespace released_1_3_cases
