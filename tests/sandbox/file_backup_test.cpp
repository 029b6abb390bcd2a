// A dead node's directory without a broker: the backup that is not bootable, and
// `messages --from-directory`.
#include "sidecar/backup/file_backup.hpp"
#include "sidecar/contents/node/checked_node.hpp"
#include "sidecar/restore/restore.hpp"
#include "sidecar/storage/noatime_read.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/skip.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

namespace file_backup_cases {

using namespace harness;
using namespace sandbox_test;
using Catch::Contains;
using Words = std::vector<std::string>;
namespace fs = std::filesystem;

constexpr int messages_per_queue = 12;
const std::string reason = "RabbitMQ is not installed";

struct KilledNode {
    std::string node;
    Words queues = queue_types();
    TempDir files;
    std::string live_backup;  // of the same messages

    fs::path directory() const { return files / node; }
    fs::path repository() const { return files / "repository"; }

    KilledNode() {
        Broker broker;
        AmqpClient client(broker.amqp_port());
        for (const auto& type : queues) {
            client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
        }
        client.declare_queue("priority", {.arguments = {{"x-max-priority", {std::int32_t{3}}}}});
        queues.emplace_back("priority");
        for (const auto& queue : queues) {
            fill(client, queue, messages_per_queue);
        }
        sync_metadata(broker);
        const auto created = create_backup(broker, repository());
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
        live_backup = created.line("summary").at("backup");
        broker.kill9();
        node = broker.node();
        copy_remains(broker, files.path());
        // It may have written nothing since its backup, so only this file shows which is newer.
        const auto identity = node + std::string(hot_backup::identity_suffix);
        fs::copy_file(broker.data_base() / identity, files / identity);
    }
};

const KilledNode& killed_node() {
    static const KilledNode killed;
    return killed;
}

// A copy of the node's repository, with a newer backup that is not bootable.
struct MixedRepository {
    TempDir files;
    std::string backup;

    fs::path path() const { return files / "repository"; }

    MixedRepository() {
        const auto& killed = killed_node();
        fs::copy(killed.repository(), path(), fs::copy_options::recursive);
        const auto node = hot_backup::find_node_directory(killed.directory(), {});
        hot_backup::CheckedNode checked(node.path, node.node, {});
        const auto live = run({"show", killed.live_backup}).line("summary");
        backup =
            hot_backup::back_up_files(
                node, checked, live.at("rabbitmq_version"), reason, hot_backup::posix_file_system(),
                {.repository = path(),
                 .original = hot_backup::OriginalNode{node.path, node.last_write, {}, {}}},
                {})
                .id;
    }

    CliResult run(Words arguments, int exit_code = 0) const {
        arguments.insert(arguments.end(), {"--json", "--repository", path()});
        auto result = run_cli(arguments);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }
};

CliResult read_directory(const fs::path& directory, Words arguments, int exit_code = 0) {
    arguments.insert(arguments.begin(), {"messages", "--json", "--from-directory", directory});
    auto result = run_cli(arguments);
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    return result;
}

std::vector<nlohmann::json> live_messages(const std::string& queue) {
    const auto& killed = killed_node();
    auto messages = lines_of(run_cli({"messages", killed.live_backup, "--json", "--queue", queue,
                                      "--repository", killed.repository()}),
                             "message");
    REQUIRE(messages.size() == messages_per_queue);
    return messages;
}

std::map<std::string, std::string> files_below(const fs::path& directory) {
    std::map<std::string, std::string> files;
    hot_backup::walk_noatime(directory, [&](const std::string& path, const struct stat& status) {
        files[path] = S_ISREG(status.st_mode) ? hot_backup::read_noatime(directory / path) : "";
    });
    return files;
}

TEST_CASE("without a boot: the backup has the node's queues, messages and identity") {
    skip_without_quorum_reader();
    const auto& killed = killed_node();
    const MixedRepository repository;
    const auto listed = lines_of(repository.run({"list"}), "summary");
    REQUIRE(listed.size() == 2);
    CHECK_FALSE(listed[0].contains("bootable"));
    CHECK(listed[1].at("bootable") == false);
    CHECK(listed[1].at("not_bootable_reason") == reason);
    CHECK(listed[1].at("identity") == listed[0].at("identity"));
    CHECK(listed[1].at("messages").at("ready") == killed.queues.size() * messages_per_queue);
    for (const char* command : {"list", "show"}) {
        CHECK_THAT(run_cli({command, "-r", repository.path()}).output, Contains("not bootable"));
    }
    for (const auto& queue : killed.queues) {
        CAPTURE(queue);
        CHECK(lines_of(repository.run({"messages", "--queue", queue}), "message") ==
              live_messages(queue));
    }
    const auto definitions = run_cli({"definitions", "-r", repository.path()});
    CHECK(nlohmann::json::parse(definitions.output).at("queues").size() == killed.queues.size());
    CHECK_THAT(definitions.error_output, Contains("no other queue arguments"));
    repository.run({"diff", killed.live_backup, repository.backup});
    repository.run({"search", "11xxx"});
    repository.run({"verify", "latest"});
    repository.run({"archive", "latest", "--output", repository.files / "backup.tar"});
    repository.run({"copy", "--to", repository.files / "copy"});
    CHECK_THAT(run_cli({"list", "-r", repository.files / "copy"}).output, Contains("not bootable"));

    auto manifest = hot_backup::Repository::open(hot_backup::posix_file_system(), repository.path())
                        .read_manifest(repository.backup);
    while (const auto file = manifest.next_file()) {
        CHECK_FALSE(file->state);
    }
}

TEST_CASE("without a boot: nothing boots the backup, and it displaces no bootable one") {
    const auto& killed = killed_node();
    const MixedRepository repository;
    const auto target = repository.files / killed.node;
    for (const auto& command : std::vector<Words>{
             {"verify", "latest", "--boot"},
             {"messages", "--queue", "classic", "--boot"},
             {"restore", "latest", "--target-dir", target},
             {"restore", "latest", "--target-dir", target, "--as-node", "new@localhost"}}) {
        CHECK_THAT(repository.run(command, 1).line("error").dump(),
                   Contains("is not bootable: " + reason) && Contains("--into") &&
                       Contains("newest bootable backup is " + killed.live_backup));
    }
    CHECK_FALSE(fs::exists(target));
    CHECK(repository.run({"show"}).line("summary").at("booted").is_null());
    repository.run({"verify", "latest"});
    repository.run({"prune", "--keep-last", "1"});
    CHECK(lines_of(repository.run({"list"}), "summary").size() == 2);
}

TEST_CASE("without a boot: restore --into brings the queues and keeps what the target has",
          "[any_release]") {
    skip_without_quorum_reader();
    const auto& killed = killed_node();
    const MixedRepository repository;
    Broker target;
    import_definitions(target, R"({"policies": [{"vhost": "/", "name": "kept", "pattern": ".*",
        "apply-to": "queues", "priority": 1, "definition": {"max-length": 1000}}]})");
    const QueueOptions with_ttl{.arguments = {{"x-message-ttl", {std::int32_t{3'600'000}}}}};
    AmqpClient(target.amqp_port()).declare_queue("classic", with_ttl);

    const auto restored = repository.run({"restore", repository.backup, "--into", target.node(),
                                          "--everything", "--cookie-file", target.cookie_file(),
                                          "--scratch", repository.files.path()});
    CHECK(restored.line("summary").at("messages") == killed.queues.size() * messages_per_queue);
    CHECK_THAT(restored.line("summary").at("warnings").dump(),
               Contains("restore " + killed.live_backup + " --everything --definitions-only"));
    repository.run({"restore", killed.live_backup, "--everything", "--definitions-only", "--into",
                    target.node(), "--cookie-file", target.cookie_file(), "--dry-run"});

    AmqpClient client(target.amqp_port());
    client.declare_queue("classic", with_ttl);
    client.declare_queue("priority", {.arguments = {{"x-max-priority", {std::int32_t{3}}}}});
    client.declare_queue("quorum", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
    CHECK(client.get("priority") ==
          live_messages("priority").front().at("body").get<std::string>());
    CHECK(target.eval("length(rabbit_policy:list()).").as_unsigned() == 1U);
}

TEST_CASE("messages --from-directory prints what a backup has, and changes nothing") {
    const auto& killed = killed_node();
    // The first reader of the live backup creates the repository's directory of pins.
    const auto third = live_messages("quorum").at(2);
    const auto before = files_below(killed.files.path());
    for (const auto& queue : killed.queues) {
        CAPTURE(queue);
        const auto read = read_directory(killed.directory(), {"--queue", queue});
        CHECK(lines_of(read, "message") == live_messages(queue));
        CHECK(read.line("summary").at("warnings").empty());
    }
    CHECK(lines_of(read_directory(killed.files.path(),
                                  {"--queue", "//quorum", "--from", "3", "--count", "1"}),
                   "message") == std::vector{third});

    CHECK_THAT(read_directory(killed.directory(), {"--queue", "orders"}, 2).output,
               Contains("has no queue") && Contains("//classic, //priority, //quorum"));
    read_directory(killed.directory(), {"--queue", "quorum", "--boot"}, 2);
    read_directory(killed.directory(), {"--queue", "quorum", "latest"}, 2);
    read_directory(killed.directory(),
                   {"--queue", "quorum", "--body-dir", killed.directory() / "bodies"}, 2);
    CHECK((files_below(killed.files.path()) == before));
}

TEST_CASE("messages --from-directory reads past damage, and reports that of the queue") {
    const auto& killed = killed_node();
    const TempDir files;
    const auto directory = files / killed.node;
    fs::copy(killed.directory(), directory, fs::copy_options::recursive);
    std::string damaged;
    for (auto [path, bytes] : files_below(directory / "quorum")) {
        if (const auto at = bytes.find("6" + std::string(6000, 'x'));
            path.ends_with(".wal") && at != std::string::npos) {
            write_file(directory / "quorum" / path, bytes.replace(at + 100, 4, "oops"));
            damaged = "quorum/" + path;
        }
    }
    REQUIRE_FALSE(damaged.empty());

    const auto read = read_directory(directory, {"--queue", "quorum"}, 3);
    CHECK(lines_of(read, "message").size() == messages_per_queue - 1);
    CHECK(read.line("summary").at("damage").at(0).at("file") == damaged);
    CHECK_THAT(read.output, !Contains("oops"));
    const auto other = read_directory(directory, {"--queue", "classic"}).line("summary");
    CHECK(other.at("messages") == messages_per_queue);
    CHECK(other.at("warnings").empty());

    write_file(directory.string() + "-feature_flags", "[khepri_db,'rabbitmq_9.1.0'].\n");
    CHECK_THAT(read_directory(directory, {"--queue", "classic"}).output,
               Contains("RabbitMQ 9.1, which is newer"));
}

}  // namespace file_backup_cases
