// Repository format 5, as version 1.2.0 wrote it on three nodes of RabbitMQ 4.2.5: 1.2.0.tar.xz.
//
//   shared     all nodes wrote two backups to it, with the message log; one was drilled
//   encrypted  the common copy of one backup from three repositories
//
// Each queue has the messages QUEUE-1 to QUEUE-60, padded with dots to 100,000 bytes.
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

namespace released_1_2_cases {

TEST_CASE("the shared replicas of version 1.2.0 are verified, pruned, read and restored") {
    const cli_test::ReleasedSample repository(GENERATE(as<std::string>(), "shared", "encrypted"),
                                              "1.2.0");
    repository.run(repository.with_key({"verify", "--all"}));
    repository.run(repository.with_key({"prune", "--keep-last", "1"}));
    for (const std::string queue : {"classic", "quorum", "stream"}) {
        int count = 0;
        for (const auto& line :
             repository.run(repository.with_key({"messages", "--queue", queue})).lines) {
            if (line.contains("body")) {
                auto body = queue + '-' + std::to_string(++count);
                body.resize(100'000, '.');
                CHECK((line["body"] == body));
            }
        }
        CHECK(count == 60);
    }
    repository.run(repository.with_key(
        {"restore", "latest", "--beside-cluster", "--target-dir", repository / "nodes"}));
}

// Three encrypted backups of three nodes. Two queues are in the message log, and were purged.
TEST_CASE("the cluster backups and replays of commit 9d8faee read as they did then") {
    const cli_test::Released sample("9d8faee", "repository-9d8faee");
    sample.type("verify --all -r cluster --key-file test.key");
    sample.check_recorded_reads(5);
    sample.type(
        "restore latest --beside-cluster --target-dir nodes -r cluster --key-file test.key");
}

}  // namespace released_1_2_cases
