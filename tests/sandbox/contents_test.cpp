// The drill's comparison of what a booted broker serves with the files of the backup.
#include "tests/sandbox/support.hpp"

#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace contents_cases {

using namespace harness;
using namespace sandbox_test;
using namespace std::chrono_literals;

namespace {

constexpr int each = 30;

// A backup that is made while the node's statistics lag and a consumer holds messages.
struct BusyBackup {
    TempDir files;
    std::filesystem::path repository = files / "repository";
    std::string id;
    std::string with_unknown_file;  // in the directory of "third"

    BusyBackup() {
        const Broker broker({.plugins = {"rabbitmq_management_agent"}});
        AmqpClient client(broker.amqp_port());
        const std::map<std::string, std::string> types{{"classic", "classic"},
                                                       {"quorum", "quorum"},
                                                       {"first", "stream"},
                                                       {"other", "stream"},
                                                       {"third", "stream"}};
        for (const auto& [queue, type] : types) {
            client.declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        }
        for (const auto& [queue, type] : types) {
            // The bodies of "other" begin anew at its 21st message.
            const int before = queue == "other" ? 20 : each;
            fill(client, queue, before, {.headers = {{"z", {true}}, {"a", {false}}}});
            fill(client, queue, each - before);
        }
        AmqpClient consumer(broker.amqp_port());
        consumer.consume("classic", 3);
        consumer.consume("quorum", 3);
        for (int held = 0; held < 6; ++held) {
            REQUIRE(consumer.next_delivery(1min).has_value());
        }
        const auto created = create_backup(broker, repository);
        REQUIRE(created.exit_code == 0);
        id = created.line("summary").at("backup");
        write_file(broker.data_directory() / "stream" / directory_of("third") / "1.new", "");
        with_unknown_file = create_backup(broker, repository).line("summary").at("backup");
    }

    std::string directory_of(const std::string& stream) const {
        const std::filesystem::path index =
            paths_of(repository, id, "data/stream/__" + stream, ".index").at(0);
        return index.parent_path().filename();
    }
};

const BusyBackup& busy_backup() {
    skip_without_quorum_reader();
    static const BusyBackup backup;
    return backup;
}

void overwrite(std::string& bytes, const std::string& from, const std::string& to) {
    REQUIRE(from.size() == to.size());
    REQUIRE(bytes.find(from) != std::string::npos);
    for (auto at = bytes.find(from); at != std::string::npos; at = bytes.find(from, at)) {
        bytes.replace(at, from.size(), to);
    }
}

}  // namespace

TEST_CASE("busy queues of every type are proven by their contents") {
    const auto& backup = busy_backup();
    const auto result = drill(backup.repository, backup.id, backup.files.path());
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    CHECK(lines_of(result, "note").empty());
    const auto summary = result.line("summary");
    CHECK(summary.at("not_proven") == 0);
    CHECK(summary.at("counts").at("queues_compared") == 5);
    CHECK(summary.at("counts").at("messages_compared") == 5 * each);
    CHECK(summary.at("counts").at("queues_not_compared") == 0);
}

TEST_CASE("other contents are a finding with the first message, unreadable ones are named") {
    const auto& backup = busy_backup();
    // The readers find a stream's directory in this file; the broker has its own metadata.
    auto snapshot = content_of(backup.repository, backup.with_unknown_file, "metadata/snapshot");
    overwrite(snapshot, backup.directory_of("first"), backup.directory_of("other"));
    const auto changed = rewrite_backup(backup.repository, backup.with_unknown_file,
                                        {{"metadata/snapshot", snapshot}});

    const auto result = drill(backup.repository, changed, backup.files.path());
    INFO(result.output << result.error_output);
    CHECK(result.exit_code == 3);
    const auto found = lines_of(result, "difference");
    REQUIRE(found.size() == 1);
    CHECK(found[0].at("name") == "first");
    CHECK(found[0].at("aspect") == "contents");
    CHECK(found[0].at("expected").at("number") == 21);
    CHECK(found[0].at("found").at("number") == 21);
    const auto uncompared = lines_of(result, "not_compared");
    REQUIRE(uncompared.size() == 1);
    CHECK(uncompared[0].at("queue") == "third");
    CHECK_THAT(uncompared[0].at("reason").get<std::string>(), Catch::Contains("unknown file"));
    CHECK(result.line("summary").at("counts").at("queues_compared") == 3);
}

}  // namespace contents_cases
