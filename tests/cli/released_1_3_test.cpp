// What version 1.3.0 added to format 5, written on three nodes of RabbitMQ 4.2.5: 1.3.0.tar.xz.
//
// For classic and quorum queues, it has TYPE-kept, TYPE-purged, TYPE-deleted and TYPE-limited.
//
//   backup 0  each has the messages QUEUE-1 to QUEUE-10; an RPC request is in progress
//   backup 1  after QUEUE-11 to QUEUE-20, a purge, a deletion, and a policy with max-length 5
//   backup 2  after `recover-cluster --lost c@localhost`
#include "sidecar/undo/events/removal_search.hpp"
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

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

TEST_CASE_METHOD(Sample, "the undo log of version 1.3.0 yields every removed message") {
    BackupChain chain(repositories, backup_ids(), [](std::uint64_t) {});
    const auto survey = survey_removals(chain, {});
    CHECK(survey.failures.empty());
    std::map<std::string, int> removed;
    for (const auto& event : survey.removals) {
        const auto& queue = event.name.name;
        INFO(queue);
        CHECK(event.is_recorded());
        const auto located = event.locate();
        CHECK(located.result.is_complete());
        const auto messages = located.open();
        while (const auto message = messages->next()) {
            CHECK(message->body == queue + '-' + std::to_string(++removed[queue]));
        }
    }
    const std::map<std::string, int> lost{{"classic-purged", 20},  {"quorum-purged", 20},
                                          {"classic-deleted", 20}, {"quorum-deleted", 20},
                                          {"classic-limited", 15}, {"quorum-limited", 15}};
    CHECK(removed == lost);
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

}  // namespace released_1_3_cases
