// `create --from-directory`: a backup of a node that does not run any more, by its files.
#include "sidecar/storage/noatime_read.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <csignal>
#include <regex>
#include <set>

namespace from_directory_cases {

using namespace harness;
using namespace sandbox_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

CliResult create_from(const fs::path& directory, const fs::path& repository,
                      const fs::path& scratch, const std::vector<std::string>& more = {}) {
    std::vector<std::string> arguments{"create",       "--json",   "--from-directory", directory,
                                       "--repository", repository, "--scratch",        scratch};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return run_cli(arguments, {}, 5min);
}

// A node with something of everything that was cut off, and what is left of it.
struct DeadNode {
    std::string node;
    std::map<std::string, std::uint64_t> messages;
    TempDir files;
    // An attempt to back up its directory while it ran, and where that was to write.
    CliResult premature;
    TempDir premature_files;
    // As it was: DIR and what lay beside it.
    fs::path directory() const { return files / node; }
};

constexpr int short_lived = 5;  // messages that were to expire

DeadNode& dead_node() {
    static DeadNode dead;
    if (dead.node.empty()) {
        Broker broker({.plugins = {"rabbitmq_consistent_hash_exchange", "rabbitmq_federation"}});
        dead.premature = create_from(broker.data_directory(), dead.premature_files / "repository",
                                     dead.premature_files.path());
        auto load = load_node(broker, 600);
        {
            AmqpClient client(broker.amqp_port());
            client.declare_queue("short-lived");
            sync_metadata(broker);
            fill(client, "short-lived", short_lived, {.expiration = "4000"});
        }
        broker.kill9();
        dead.node = broker.node();
        dead.messages = load.messages;
        // One of its messages was acknowledged, of which its log may have heard or not.
        dead.messages.erase("quorum ✓");
        dead.messages["short-lived"] = short_lived;
        copy_remains(broker, dead.files.path());
        // Its operator has tried `rabbitmqctl force_boot`.
        write_file(dead.directory() / "force_load", "");
    }
    return dead;
}

std::string error_of(const CliResult& result, int exit_code) {
    INFO(result.output << result.error_output);
    CHECK(result.exit_code == exit_code);
    const auto error = result.line("error");
    REQUIRE(!error.is_null());
    CHECK_FALSE(error.at("hint").get<std::string>().empty());
    return error.at("message").get<std::string>() + " " + error.at("hint").get<std::string>();
}

// Everything that the system says of a directory and what is in it, and the bytes.
std::vector<std::string> everything_of(const fs::path& directory) {
    std::vector<std::string> found;
    const auto add = [&](const std::string& path, const struct stat& status) {
        const auto time = [](const timespec& when) {
            return std::to_string(when.tv_sec) + "." + std::to_string(when.tv_nsec) + " ";
        };
        found.push_back(
            path + " " + std::to_string(status.st_ino) + " " + std::to_string(status.st_mode) +
            " " + std::to_string(status.st_uid) + " " + std::to_string(status.st_size) + " " +
            time(status.st_atim) + time(status.st_mtim) + time(status.st_ctim) +
            (S_ISREG(status.st_mode) ? hot_backup::read_noatime(directory / path) : std::string()));
    };
    struct stat top {};
    REQUIRE(::lstat(directory.c_str(), &top) == 0);
    add("", top);
    hot_backup::walk_noatime(directory, add);
    return found;
}

std::map<std::string, std::uint64_t> messages_of(const nlohmann::json& summary) {
    std::map<std::string, std::uint64_t> messages;
    for (const auto& queue : summary.at("queues_found")) {
        if (queue.at("vhost") == "/" && queue.contains("messages")) {
            messages[queue.at("name")] = queue.at("messages");
        }
    }
    return messages;
}

// The "creation" of each of the node's pids in a backup's metadata: it tells its boots apart.
std::set<std::string> creations_in(const fs::path& repository, const nlohmann::json& summary) {
    const std::string node = summary.at("node");
    const std::string backup = summary.at("backup");
    const auto name = static_cast<char>(node.size()) + node;
    std::set<std::string> creations;
    for (const auto& path : paths_of(repository, backup, "metadata/", "")) {
        const auto bytes = content_of(repository, backup, path);
        // NEW_PID_EXT with either form of an atom, then ID, serial and creation of 4 bytes each.
        for (const auto& pid : {"Xw" + name, std::string("Xd\0", 3) + name}) {
            for (auto at = bytes.find(pid); at != std::string::npos; at = bytes.find(pid, at + 1)) {
                creations.insert(bytes.substr(at + pid.size() + 8, 4));
            }
        }
    }
    return creations;
}

// A backup of the dead node, and the node's files before and after it.
struct SharedBackup {
    TempDir files;
    TempDir scratch;
    std::vector<std::string> before = everything_of(dead_node().files.path());
    CliResult created = create_from(dead_node().directory(), files / "repository", scratch.path());
    std::vector<std::string> after = everything_of(dead_node().files.path());
};

const SharedBackup& shared_backup() {
    static const SharedBackup backup;
    return backup;
}

}  // namespace

TEST_CASE("a dead node's directory becomes a backup like any other, and stays as it is") {
    auto& dead = dead_node();
    const auto& backup = shared_backup();
    const auto& files = backup.files;
    const auto& scratch = backup.scratch;
    const auto& created = backup.created;
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    CHECK(backup.after == backup.before);
    CHECK(names_in(scratch.path()).empty());

    const auto summary = created.line("summary");
    CHECK(summary.at("node") == dead.node);
    CHECK(summary.at("directory") == dead.directory().string());
    const auto found = messages_of(summary);
    for (const auto& [queue, messages] : dead.messages) {
        CAPTURE(queue);
        CHECK(found.at(queue) == messages);
    }
    const std::string id = summary.at("backup");

    const auto verified = run_cli({"verify", id, "--json", "--repository", files / "repository"});
    CHECK(verified.exit_code == 0);
    const auto drilled = drill(files / "repository", id, scratch.path());
    INFO(drilled.output << drilled.error_output);
    CHECK(drilled.exit_code == 0);

    // And back into a node of the same name.
    const auto target = files / "data" / dead.node;
    fs::create_directory(target.parent_path());
    const auto restored = run_cli({"restore", id, "--json", "--repository", files / "repository",
                                   "--target-dir", target, "--no-hold-links"});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    Broker again({.data = target.parent_path(), .node = dead.node});
    AmqpClient client(again.amqp_port());
    for (std::uint64_t n = 0; n < dead.messages.at("classic"); ++n) {
        REQUIRE(client.get("classic").has_value());
    }
    CHECK_FALSE(client.get("classic").has_value());
}

TEST_CASE("the directory alone, or one around it, is enough, and its sandbox has new pids") {
    auto& dead = dead_node();
    const TempDir volume;
    const TempDir scratch;
    fs::create_directories(volume / "mnesia");
    // With the files' times, so that both sandboxes' clocks show the same time.
    REQUIRE(run("cp", {"-a", dead.directory(), volume / "mnesia"}).exit_code == 0);
    const auto created = create_from(volume.path(), volume / "repository", scratch.path());
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    const auto found = messages_of(created.line("summary"));
    CHECK(found.at("quorum ✓") >= 299);
    CHECK(found.at("classic v2") == dead.messages.at("classic v2"));

    // RabbitMQ never restarts a stream whose stored writer pid happens to name a live process.
    const auto& first = shared_backup();
    const auto creations = creations_in(first.files / "repository", first.created.line("summary"));
    REQUIRE_FALSE(creations.empty());
    CHECK(creations_in(volume / "repository", created.line("summary")) != creations);

    fs::copy(dead.directory(), volume / "mnesia/rabbit@other", fs::copy_options::recursive);
    const auto several =
        error_of(create_from(volume.path(), volume / "repository", scratch.path()), 2);
    CHECK(several.find("there are 2 nodes") != std::string::npos);
    CHECK(several.find("mnesia/rabbit@other") != std::string::npos);
}

TEST_CASE("what cannot be backed up is said before anything is made") {
    auto& dead = dead_node();
    const TempDir files;
    const auto refused = [&](const fs::path& directory, int code, const std::string& words,
                             const std::vector<std::string>& more = {}) {
        const auto error =
            error_of(create_from(directory, files / "repository", files.path(), more), code);
        INFO(error);
        CHECK(error.find(words) != std::string::npos);
        CHECK(names_in(files.path()).empty());
    };
    const std::string absent = files / "absent";
    refused(absent, 2, "directory " + absent + " does not exist");
    refused("/usr/share", 2, "not the data directory of a node");
    refused(dead.directory(), 2, "belong to " + dead.node, {"--node-name", "rabbit@elsewhere"});
    refused(dead.directory(), 2, "invalid RabbitMQ version", {"--rabbitmq-version", "latest"});
    refused(dead.directory(), 1, "an older version cannot read it",
            {"--rabbitmq-version", "99.0.1"});

    CHECK(error_of(create_from(dead.directory(), files / "repository", dead.directory() / "quorum"),
                   2)
              .find("which must not be modified") != std::string::npos);

    CHECK_THAT(error_of(dead.premature, 1), Catch::Contains("a running node uses"));
    CHECK(names_in(dead.premature_files.path()).empty());
}

TEST_CASE("of a damaged directory a file is named, and --salvage brings back what there is") {
    auto& dead = dead_node();
    const TempDir files;
    const TempDir scratch;
    const auto directory = files / dead.node;
    fs::copy(dead.directory(), directory, fs::copy_options::recursive);
    const bool khepri = !fs::exists(directory / "schema.DAT");
    if (!khepri) {
        // The tables of queues and of streams, too.
        for (const char* table : {"rabbit_durable_queue.DCD", "rabbit_durable_queue.DCL",
                                  "LATEST.LOG", "rabbit_vhost.DCD"}) {
            fs::remove(directory / table);
        }
    }
    const auto refuse = [&](const std::string& words) {
        const auto error =
            error_of(create_from(directory, files / "repository", scratch.path()), 3);
        INFO(error);
        CHECK(error.find(words) != std::string::npos);
        CHECK(error.find("--salvage") != std::string::npos);
        CHECK_FALSE(fs::exists(files / "repository"));
    };
    if (!khepri) {
        // RabbitMQ would start without a word, and without a queue.
        refuse("is corrupt");
    }
    const auto serial = directory / "rabbit_serial";
    write_file(serial, "1");
    refuse(khepri ? serial.string() : directory.string());
    const auto names = directory / "quorum" / dead.node / "names.dets";
    write_file(names, std::string(fs::file_size(names), '\0'));

    const auto created =
        create_from(directory, files / "repository", scratch.path(), {"--salvage"});
    INFO(created.output << created.error_output);
    // The lost tables had bindings and arguments.
    REQUIRE(created.exit_code == (khepri ? 0 : 3));
    const auto summary = created.line("summary");
    CHECK(summary.at("bootable") == true);
    CHECK(summary.at("metadata_loss") != khepri);
    auto found = messages_of(summary);
    for (const auto& [queue, messages] : dead.messages) {
        CAPTURE(queue);
        // Of a queue that never had a message nothing but the metadata knew.
        CHECK(found[queue] == messages);
    }
    CHECK_THAT(summary.at("damage").dump(), Catch::Contains("rabbit_serial"));
    for (const auto& queue : summary.at("queues_found")) {
        CAPTURE(queue);
        CHECK(queue.value("declared_anew", false) != khepri);
    }
    const auto drilled = drill(files / "repository", summary.at("backup"), scratch.path());
    INFO(drilled.output << drilled.error_output);
    CHECK(drilled.exit_code == 0);
}

TEST_CASE("--salvage makes a backup from the files where RabbitMQ cannot boot them") {
    auto& dead = dead_node();
    const TempDir files;
    const TempDir scratch;
    fs::copy(dead.files.path(), files.path(), fs::copy_options::recursive);
    const auto directory = files / dead.node;
    const auto check_fallback = [&](const std::string& reason) {
        const auto created =
            create_from(directory, files / "repository", scratch.path(), {"--salvage"});
        INFO(created.output << created.error_output);
        CHECK_THAT(error_of(created, 3), Catch::Contains("not bootable"));
        const auto summary = created.line("summary");
        CHECK(summary.at("bootable") == false);
        CHECK_THAT(summary.at("warnings").dump(), Catch::Contains(reason));
        CHECK(messages_of(summary).at("classic") == dead.messages.at("classic"));
    };
    if (!fs::exists(directory / "schema.DAT")) {
        INFO("Khepri's configuration is valid, but its server never becomes the leader");
        for (const auto& entry : fs::recursive_directory_iterator(directory / "coordination")) {
            if (entry.path().filename() == "config") {
                write_file(entry.path(), std::regex_replace(read_file(entry.path()),
                                                            std::regex("initial_members"),
                                                            "membership => non_voter, $&"));
            }
        }
        check_fallback("exited during boot");
    }
    const auto flags = directory.string() + "-feature_flags";
    write_file(flags, "['rabbitmq_4.99.0'," + read_file(flags).substr(1));
    check_fallback("RabbitMQ 4.99, which is newer");
}

TEST_CASE("messages that a boot drops are named, and --salvage keeps them", "[any_release]") {
    skip_without_quorum_reader();
    const TempDir files;
    const TempDir scratch;
    Broker broker;
    AmqpClient consumer(broker.amqp_port());
    {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("bounded", {.arguments = {{"x-queue-type", {std::string("quorum")}},
                                                       {"x-max-length", {std::int32_t{2}}}}});
        sync_metadata(broker);
        client.publish("", "bounded", "held");
        consumer.consume("bounded", 1);
        REQUIRE(consumer.next_delivery(1min));
        client.publish("", "bounded", "second");
        client.publish("", "bounded", "third");
    }
    broker.kill9();
    consumer.abandon();
    const auto created =
        create_from(broker.data_directory(), files / "repository", scratch.path(), {"--salvage"});
    INFO(created.output << created.error_output);
    CHECK(created.exit_code == 0);
    const auto summary = created.line("summary");
    CHECK(messages_of(summary).at("bounded") == 3);
    const auto read = run_cli(
        {"messages", summary.at("backup"), "--queue", "bounded", "-r", files / "repository"});
    CHECK_THAT(read.output, Catch::Contains("held") && Catch::Contains("third"));
    // The booted queue drops it when it notices that the consumer is gone, which may come later.
    const bool dropped =
        summary.at("warnings").dump().find("RabbitMQ dropped 1 message") != std::string::npos;
    CHECK(summary.contains("bootable_backup") == dropped);
    CHECK(summary.at("bootable") != dropped);
}

TEST_CASE("a queue that was declared in a node's last seconds is never left out without a word",
          "[any_release]") {
    // Khepri has written a declaration before it answers.
    harness::skip_without_store("mnesia");
    const TempDir files;
    const TempDir scratch;
    Broker broker({.metadata_store = "mnesia"});
    const auto log = broker.data_directory() / "LATEST.LOG";
    // How long Mnesia's log was before each queue.
    std::map<std::string, std::uintmax_t> before;
    {
        AmqpClient client(broker.amqp_port());
        for (const std::string type : {"classic", "quorum", "stream"}) {
            if (type != "stream" || has_streams()) {
                sync_metadata(broker);
                before[type] = fs::file_size(log);
                client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
                fill(client, type, 3);
            }
        }
    }
    broker.kill9();
    const auto create_as_before = [&](const std::string& queue) {
        fs::resize_file(log, before.at(queue));
        return create_from(broker.data_directory(), files / "repository", scratch.path());
    };

    if (can_check_streams()) {
        const auto created = create_as_before("stream");
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
        CHECK_THAT(created.line("summary").at("warnings").dump(),
                   Catch::Contains("add --salvage to recover them: stream in virtual host /"));
    }
    CHECK_THAT(error_of(create_as_before("quorum"), 3),
               Catch::Contains("1 queue cannot be started from it: quorum in virtual host /") &&
                   Catch::Contains("declared in the node's last seconds"));
}

TEST_CASE("one member of a quorum queue's or a stream's three is enough") {
    const TempDir files;
    const TempDir scratch;
    std::string node;
    {
        Cluster cluster(3);
        AmqpClient client(cluster.at(0).amqp_port());
        const AmqpTable quorum{{"x-queue-type", {std::string("quorum")}}};
        client.declare_queue("orders", {.arguments = quorum});
        fill(client, "orders", 100);
        client.declare_queue("elsewhere");
        client.publish("", "elsewhere", "on the first node");
        node = cluster.at(1).node();
        if (has_streams()) {
            client.declare_queue("events",
                                 {.arguments = {{"x-queue-type", {std::string("stream")}}}});
            client.publish("", "events", "the last event");
            wait_for("the replica", 30s, [&] {
                return run("grep",
                           {"-rq", "the last event", cluster.at(1).data_directory() / "stream"})
                           .exit_code == 0;
            });
        }
        // What the leader has told all of them.
        wait_for("the messages on the other node", 30s, [&] {
            const auto state = cluster.at(1).eval(
                "{ok, {_, N}, _} = ra:local_query({'%2F_orders', node()}, "
                "fun rabbit_fifo:query_messages_total/1), N.");
            return state.as_unsigned() == 100U;
        });
        sync_metadata(cluster.at(1));
        cluster.kill9();
        copy_remains(cluster.at(1), files.path());
    }
    const auto created = create_from(files / node, files / "repository", scratch.path());
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    const auto summary = created.line("summary");
    CHECK(messages_of(summary).at("orders") == 100);
    CHECK(summary.at("warnings").dump().find("had members on other nodes") != std::string::npos);
    CHECK_THAT(summary.at("warnings").dump(),
               Catch::Contains("the definition but no message: elsewhere"));
    const auto drilled = drill(files / "repository", summary.at("backup"), scratch.path());
    INFO(drilled.output << drilled.error_output);
    CHECK(drilled.exit_code == 0);

    if (can_check_streams()) {
        REQUIRE(create_from(files / node, files / "repository", scratch.path(), {"--salvage"})
                    .exit_code == 0);
        const auto read = run_cli(
            {"messages", "latest", "--queue", "//events", "-r", files / "repository"}, {}, 5min);
        CHECK_THAT(read.output + read.error_output, Catch::Contains("the last event"));
    }
}

TEST_CASE("an interrupt leaves neither a half backup nor a broker", "[any_release]") {
    auto& dead = dead_node();
    const TempDir files;
    const TempDir scratch;
    Process program(cli_path(), {"create", "--from-directory", dead.directory(), "--repository",
                                 files / "repository", "--scratch", scratch.path()});
    wait_for("the broker", 60s, [&] {
        return std::ranges::any_of(processes_of(scratch.path()), [](pid_t process) {
            return program_name(process) == "beam.smp";
        });
    });
    program.signal(SIGINT);
    CHECK(program.wait().exit_code == 130);
    CHECK(names_in(scratch.path()).empty());
    CHECK_FALSE(fs::exists(files / "repository"));
    wait_for("the end of all processes", 10s, [&] { return processes_of(scratch.path()).empty(); });
}

}  // namespace from_directory_cases
