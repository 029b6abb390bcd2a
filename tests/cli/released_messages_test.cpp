// The messages in repositories of a released version, read by a sandbox broker: the output is the
// same as that version's.
#include "tests/cli/released.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

namespace released_messages_cases {

using namespace cli_test;
using hot_backup::RabbitmqVersion;

namespace {

void check_messages(const std::string& name) {
    const ReleasedB058567 repository(name);
    for (const std::string queue : {"classic", "quorum", "stream"}) {
        CAPTURE(name, queue);
        const auto printed = harness::run_cli(
            repository.with_key({"messages", "latest", "--queue", "//" + queue, "--repository",
                                 repository.path(), "--any-version", "--scratch", repository / ""}),
            {}, std::chrono::minutes(5));
        INFO(printed.error_output);
        REQUIRE(printed.exit_code == 0);
        REQUIRE_FALSE(printed.output.empty());
        CHECK(printed.output == repository.expected(queue + ".jsonl"));
    }
}

}  // namespace

TEST_CASE("released backups of RabbitMQ 4.2.5 have their messages") {
    if (harness::tested_version() < RabbitmqVersion{4, 2, 5}) {
        harness::skip("an earlier RabbitMQ cannot boot a backup of 4.2.5");
    }
    for (const char* name : {"chain", "cluster", "encrypted"}) {
        check_messages(name);
    }
}

TEST_CASE("a released backup of RabbitMQ 3.13.7 has its messages") {
    const auto version = harness::tested_version();
    if (version < RabbitmqVersion{3, 13, 7} || version >= RabbitmqVersion{4, 3, 0}) {
        harness::skip("only RabbitMQ 3.13.7 to 4.2 can boot a backup of 3.13.7");
    }
    check_messages("3.13.7");
}

}  // namespace released_messages_cases
