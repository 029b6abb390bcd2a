// The repository that version 1.1.0 wrote on RabbitMQ 4.2.5: 1.1.0.tar.xz. It is encrypted, and has
// the files that 1.0.0 did not write: message_log/, transient/ and wal_index/.
//
// Between its two backups, the queues `classic` and `quorum` got the messages QUEUE-1 to QUEUE-20.
// The first ten were purged, and the last five are transient.
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

namespace released_1_1_cases {

TEST_CASE("the backups of version 1.1.0 are read, replayed, verified and restored") {
    const cli_test::ReleasedSample repository("encrypted", "1.1.0");
    for (const std::string queue : {"classic", "quorum"}) {
        const auto check_messages = [&](std::vector<std::string> arguments, int next) {
            arguments.insert(arguments.end(), {"--queue", queue});
            for (const auto& line : repository.run(repository.with_key(arguments)).lines) {
                if (line.contains("body")) {
                    CHECK(line["body"] == queue + '-' + std::to_string(next++));
                }
            }
            CHECK(next == 21);
        };
        check_messages({"messages"}, 11);
        check_messages({"messages", "--since", "2026-12-30T12:59:08.832Z"}, 1);
    }
    repository.run(repository.with_key({"verify", "--all"}));
    repository.run(repository.with_key({"restore", "latest", "--target-dir", repository / "node"}));
}

TEST_CASE("the message log and timelines of commit ee350c0 read as they did then") {
    const cli_test::Released sample("ee350c0", "repository-ee350c0");
    sample.type("verify --all -r node");
    sample.type("verify --all -r cluster --key-file test.key");
    sample.check_recorded_reads(12);
}

// On RabbitMQ 4.2.5, a consumer held the transient messages job-1 to job-20 during the first
// backup. Before the second, it acknowledged 1, 2 and 10, and got two more.
TEST_CASE("a transient export that names its parent's chunk has only the live messages") {
    const cli_test::Released sample("transient-chunks", "chunks");
    sample.run({"verify", "--all"});
    std::string jobs;
    for (const auto& line : sample.run({"messages", "latest", "--queue", "jobs"}).lines) {
        if (line.contains("body")) {
            jobs += line["body"].get<std::string>().substr(3);
        }
    }
    CHECK(jobs == "-3-4-5-6-7-8-9-11-12-13-14-15-16-17-18-19-20-21-22");
}

TEST_CASE("after a rollback, latest can be protected and annotated, but not deleted") {
    const cli_test::Released sample("ee350c0", "repository-ee350c0/node");
    CHECK(harness::run_cli({"delete", "latest", "-r", sample.path()}).exit_code == 2);
    for (const std::vector<std::string>& command :
         {std::vector<std::string>{"protect", "latest"}, {"tag", "latest", "--add", "kept"}}) {
        CHECK(sample.summary(command).at("backup") == "20261231T071012.598Z");
    }
}

}  // namespace released_1_1_cases
