// The messages in repositories of a released version: the queue readers print what that version
// printed from a booted broker, and need no RabbitMQ for it.
#include "tests/cli/released.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <sstream>

namespace released_messages_cases {

using namespace cli_test;

namespace {

// Without the keys that later versions added.
std::string released_keys(const std::string& output) {
    std::istringstream lines(output);
    std::string text;
    for (std::string line; std::getline(lines, line);) {
        auto message = nlohmann::ordered_json::parse(line);
        message.erase("state");
        message.erase("received");
        message.erase("stored");
        text += message.dump() + "\n";
    }
    return text;
}

}  // namespace

TEST_CASE("released backups have their messages") {
    for (const std::string name : {"chain", "cluster", "encrypted", "3.13.7"}) {
        const ReleasedSample repository(name);
        for (const std::string queue : {"classic", "quorum", "stream"}) {
            CAPTURE(name, queue);
            const auto printed = harness::run_cli(
                repository.with_key({"messages", "latest", "--queue", "//" + queue, "--repository",
                                     repository.path(), "--rabbitmq-home", repository / "absent"}));
            INFO(printed.error_output);
            REQUIRE(printed.exit_code == 0);
            REQUIRE_FALSE(printed.output.empty());
            CHECK(released_keys(printed.output) == repository.expected(queue + ".jsonl"));
        }
    }
}

TEST_CASE("a damaged file fails the queues that need it, and no others") {
    const ReleasedSample repository("chain");
    // This byte is in the write-ahead log of the quorum queues.
    std::fstream pack(repository.path() / "packs/20261226T154323.847Z.0001.pack",
                      std::ios::in | std::ios::out | std::ios::binary);
    const auto byte = pack.seekg(13620).get();
    REQUIRE(pack.seekp(13620).put(static_cast<char>(~byte)).flush());
    const auto read = [&](const char* queue) {
        return harness::run_cli(
            {"messages", "latest", "--queue", queue, "--repository", repository.path()});
    };
    CHECK(read("//classic").exit_code == 0);
    CHECK(read("//stream").exit_code == 0);
    const auto damaged = read("//quorum");
    CHECK(damaged.exit_code == 3);
    CHECK_THAT(damaged.error_output, Catch::Contains("0001.wal is corrupt"));

    const auto shown = harness::run_cli({"show", "--json", "--repository", repository.path()});
    CHECK(shown.exit_code == 0);
    const auto queues = shown.line("summary").at("vhosts").at(0).at("queues");
    REQUIRE(queues.size() >= 3);
    for (const auto& queue : queues) {
        CAPTURE(queue);
        CHECK(queue.at("estimated") == (queue.at("type") == "quorum"));
        if (queue.at("type") == "quorum") {
            CHECK_THAT(queue.value("estimate_reason", ""), Catch::Contains("0001.wal is corrupt"));
        }
    }
}

}  // namespace released_messages_cases
