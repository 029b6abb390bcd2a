// `check`, `status` and `unlock` without a broker.
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/repository/annotations.hpp"
#include "tests/cli/check_items.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/port.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <set>

namespace check_cases {

using namespace hot_backup;
using namespace cli_test;
using namespace std::chrono_literals;
using Catch::Contains;
using Catch::StartsWith;
namespace fs = std::filesystem;

namespace {

// A machine with RabbitMQ's configuration, on which no node runs.
struct Machine {
    harness::TempDir files;
    harness::Port unused_epmd;
    Path repository = files / "r";

    std::vector<std::string> launcher;

    Machine() { configure(""); }

    void configure(const std::string& lines) const {
        fs::create_directories(files / "etc/rabbitmq");
        std::ofstream(files / "etc/rabbitmq/rabbitmq.conf")
            << "hot_backup.repository = " << repository.string()
            << "\nhot_backup.min_free_space = 0\n"
            << lines;
    }

    std::string back_up(std::chrono::hours age,
                        const std::string& node = "rabbit@localhost") const {
        return make_backup(repository, {.instant = to_text(now() - age), .node = node});
    }

    harness::CliResult run(std::vector<std::string> arguments) const {
        arguments.emplace_back("--json");
        return harness::run_cli(
            arguments, {.environment = {{"SYS_PREFIX", files.path()},
                                        {"RABBITMQ_NODENAME", "rabbit@localhost"},
                                        {"RABBITMQ_ERLANG_COOKIE", "cookie"},
                                        {"ERL_EPMD_PORT", std::to_string(unused_epmd.number())}},
                        .launcher = launcher});
    }

    // Without a RabbitMQ to parse the files: cli.check_broker has one.
    harness::CliResult check(std::vector<std::string> arguments = {"--offline"}) const {
        arguments.insert(arguments.begin(), {"check", "--rabbitmq-home", files.path()});
        return run(std::move(arguments));
    }

    std::set<Path> contents() const { return {fs::recursive_directory_iterator(files.path()), {}}; }
};

}  // namespace

TEST_CASE("check passes on a good repository, during a backup, and leaves nothing behind") {
    const Machine machine;
    const auto id = machine.back_up(1h);
    const Lock lock(posix_file_system(), machine.repository, "create");
    const auto before = machine.contents();
    const auto result = machine.check();
    INFO(result.output);
    CHECK(result.exit_code == 0);
    CHECK(result.lines.size() == 17);
    CHECK_THAT(check_item(result, "settings"), StartsWith("warning: not checked"));
    CHECK(check_item(result, "repository") == "ok: " + machine.repository.string());
    CHECK(check_item(result, "storage") == "ok: write, read, list and delete work");
    CHECK_THAT(check_item(result, "space"), StartsWith("ok"));
    CHECK_THAT(check_item(result, "backup"), StartsWith("ok: " + id));
    CHECK(machine.contents() == before);
}

TEST_CASE("check reports a node that is down, and still checks the rest") {
    const Machine machine;
    machine.back_up(1h);
    const auto result = machine.check({});
    CHECK(result.exit_code == 1);
    CHECK_THAT(check_item(result, "node"), StartsWith("failed"));
    CHECK_FALSE(result.line("check")["hint"].get<std::string>().empty());
    CHECK_THAT(check_item(result, "plugin"), StartsWith("skipped"));
    CHECK_THAT(check_item(result, "backup"), StartsWith("ok"));
    CHECK(result.line("error")["message"] == "check failed: node");
}

TEST_CASE("check creates no repository, and rejects an unusable location") {
    const Machine machine;
    const auto before = machine.contents();
    const auto result = machine.check();
    CHECK(result.exit_code == 1);
    CHECK(result.line("summary")["verdict"] == "unprotected");
    CHECK(result.line("summary")["failed"] == 0);
    CHECK_THAT(check_item(result, "repository"), StartsWith("warning"));
    CHECK_THAT(check_item(result, "storage"), StartsWith("ok"));
    CHECK_THAT(check_item(result, "backup"), StartsWith("warning"));
    CHECK(machine.contents() == before);
    CHECK_THAT(check_item(machine.check({"--offline", "--max-age", "1d"}), "backup"),
               StartsWith("failed"));

    const auto at = [&](const std::string& path) {
        return machine.check({"--offline", "-r", path});
    };
    CHECK_THAT(check_item(at(machine.files / "a/b"), "storage"), StartsWith("failed: the parent"));
    CHECK_THAT(check_item(at(machine.files / "etc"), "repository"), StartsWith("failed"));
    CHECK_THAT(check_item(at("unknown://localhost/r"), "repository"), StartsWith("failed"));
}

TEST_CASE("check fails on an old or corrupt backup, whatever other nodes have") {
    const Machine machine;
    const auto old = machine.back_up(30h);
    machine.back_up(2h, "rabbit@other");
    CHECK_THAT(check_item(machine.check(), "backup"), StartsWith("failed: " + old));
    CHECK(machine.check({"--offline", "--max-age", "2d"}).exit_code == 0);

    const auto newest = machine.back_up(1h);
    CHECK(machine.check().exit_code == 0);
    SECTION("by a verification") {
        record_check(Repository::open(posix_file_system(), machine.repository), newest,
                     CheckKind::verified, {now(), 1, 1, 2, "1.0.0", ""});
    }
    SECTION("by its manifest") {
        flip_last_bit(machine.repository / "manifests" / (newest + ".manifest"));
    }
    CHECK_THAT(check_item(machine.check(), "backup"),
               StartsWith("failed") && Contains(newest + ", is corrupt") && Contains(old));
    CHECK(machine.run({"status"}).line("summary")["newer_corrupt"] == std::vector{newest});
}

TEST_CASE("check tests the key") {
    const Machine machine;
    const auto key = machine.files / "key";
    const auto other = machine.files / "other";
    REQUIRE(machine.run({"key", "create", "--key-file", key}).exit_code == 0);
    REQUIRE(machine.run({"key", "generate", "--key-file", other}).exit_code == 0);
    const auto without = machine.check();
    CHECK_THAT(check_item(without, "repository"), StartsWith("ok"));
    CHECK_THAT(check_item(without, "key"), StartsWith("failed"));
    CHECK_THAT(check_item(machine.check({"--offline", "--key-file", other}), "key"),
               StartsWith("failed"));
    CHECK(machine.run({"unlock"}).exit_code == 0);
    machine.configure("hot_backup.encryption.key_file = " + key.string());
    CHECK_THAT(check_item(machine.check(), "key"), StartsWith("ok"));
    CHECK(machine.run({"status"}).line("summary")["encrypted"] == true);
}

TEST_CASE("check looks at hooks without running them") {
    const Machine machine;
    const auto hook = machine.files / "hook";
    machine.configure("hot_backup.hook.after = " + hook.string());
    CHECK_THAT(check_item(machine.check(), "hooks"), StartsWith("failed") && Contains("not exist"));
    std::ofstream(hook) << "#!/bin/sh\ntouch \"$0.ran\"\n";
    CHECK_THAT(check_item(machine.check(), "hooks"),
               StartsWith("failed") && Contains("not an exec"));
    fs::permissions(hook, fs::perms::owner_all);
    CHECK_THAT(check_item(machine.check(), "hooks"), StartsWith("ok"));
    CHECK_FALSE(fs::exists(machine.files / "hook.ran"));
}

TEST_CASE("check looks at copies and free space") {
    const Machine machine;
    const auto copies = machine.files / "copies";
    machine.configure("hot_backup.min_free_space = 900000TB\nhot_backup.copy_to = " +
                      copies.string());
    machine.back_up(30h);
    CHECK_THAT(check_item(machine.check(), "space"), StartsWith("failed"));
    CHECK_THAT(check_item(machine.check(), "copies"), StartsWith("warning"));
    REQUIRE(machine.run({"copy", "--to", copies}).exit_code == 0);
    machine.back_up(1h);
    CHECK_THAT(check_item(machine.check(), "copies"), StartsWith("failed") && Contains("30 h old"));
    REQUIRE(machine.run({"copy", "--to", copies}).exit_code == 0);
    CHECK_THAT(check_item(machine.check(), "copies"),
               StartsWith("warning") && Contains("1 h old") && Contains("the same file system"));
}

TEST_CASE("a copy in memory or in a container's layer is not off-site") {
    Machine machine;
    machine.back_up(1h);
    const harness::TempDir disk;
    machine.configure("hot_backup.copy_to = " + (disk / "layer/copies").string());
    const std::string overlay =
        "mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work none layer";
    const std::string mount_layer = GENERATE_COPY(std::string("true"), overlay);
    const auto script =
        R"(mount -t tmpfs none "$0" && cd "$0" && mkdir lower upper work layer && )" + mount_layer +
        R"( && "$1" copy --quiet --to layer/copies && exec "$@")";
    machine.launcher = {"unshare", "--map-root-user", "--mount", "sh", "-c", script, disk.path()};
    const auto result = machine.check();
    INFO(result.error_output);
    CHECK_THAT(check_item(result, "copies"), StartsWith("warning") && Contains("writable layer"));
}

TEST_CASE("status works with the node down") {
    const Machine machine;
    machine.back_up(2h);
    const auto id = machine.back_up(1h);
    const auto result = machine.run({"status"});
    REQUIRE(result.exit_code == 0);
    const auto status = result.line("summary");
    CHECK(status["backups"] == 2);
    CHECK(status["last_good"]["backup"] == id);
    CHECK(status["last_good"]["verified"] == false);
    CHECK(status["node"]["reachable"] == false);
}

TEST_CASE("unlock removes only locks that are provably stale") {
    const Machine machine;
    machine.back_up(1h);
    const auto path = machine.repository / "lock";
    CHECK(machine.run({"unlock"}).line("summary")["removed"] == 0);
    nlohmann::json holder;
    {
        const Lock lock(posix_file_system(), machine.repository, "create");
        CHECK(machine.run({"unlock"}).exit_code == 11);
        CHECK_NOTHROW(lock.throw_unless_held());
        holder = nlohmann::json::parse(read_file(path));
    }

    // A process with the same number that has ended.
    holder["process_start"] = 1;
    std::ofstream(path) << holder << '\n';
    CHECK(machine.run({"unlock"}).line("summary")["removed"] == 1);
    CHECK_FALSE(fs::exists(path));

    holder.update({{"host", "elsewhere"}, {"boot_id", "another"}, {"machine_id", "another"}});
    std::ofstream(path) << holder << '\n';
    CHECK(machine.run({"unlock"}).exit_code == 11);
    CHECK(read_file(path) == holder.dump() + '\n');
}

TEST_CASE("check fails for a message log that loses messages, and warns of one that will") {
    SpoolStatus spool{.pattern = "^orders", .bytes = 1, .max_bytes = 2};
    CHECK_THAT(check_message_log({spool, true, false}, {}).fix, Contains("with a unit"));
    spool.max_bytes = 2'000'000;
    CHECK(check_message_log({spool, true, false}, {}).status == CheckResult::ok);
    CHECK_THAT(check_message_log({spool, false, false}, {}).message, Contains("no schedule"));
    CHECK_THAT(check_message_log({spool, true, true}, {}).fix, Contains("allow_missing"));
    BackupFacts without_slice;
    without_slice.last_good.id = "20261122T073241.512Z";
    CHECK(check_message_log({spool, true, false}, without_slice).status == CheckResult::warning);
    spool.dropping = true;
    CHECK(check_message_log({spool}, {}).status == CheckResult::failed);
    spool.dropped = 7;
    CHECK_THAT(check_message_log({spool}, {}).message, Contains("(7 messages so far)"));
    spool.dropping = false;
    spool.has_gap = true;
    CHECK_THAT(check_message_log({spool}, {}).message, Contains("was interrupted"));
    spool.problem = "cannot link";
    CHECK(check_message_log({spool}, {}).status == CheckResult::failed);
}

TEST_CASE("regular backups are recognized, also with a manual one among them") {
    const Machine machine;
    const auto repository = Repository::open_or_create(posix_file_system(), machine.repository);
    const auto interval_of = [&](std::initializer_list<int> minutes) {
        Assessment assessment;
        for (const int minute : minutes) {
            assessment.restore_points.emplace_back(minute * 1min);
        }
        return gather_backup_facts(repository, {}, assessment, InspectionDepth::routine)
            .usual_interval;
    };
    CHECK(interval_of({0, 60, 75, 120, 180, 240}) == 3600);
    CHECK(interval_of({0, 60, 120}) == 0);
    CHECK(interval_of({0, 5, 60, 500, 520}) == 0);
}

TEST_CASE("neither a failure nor a missing backup can be accepted") {
    for (CheckResult result : {CheckResult{CheckResult::failed, "", "", "space_low"},
                               {CheckResult::warning, "", "", "no_backup"},
                               {CheckResult::warning, "", "", "space"}}) {
        result.accept("item", "no_backup,space_low");
        CHECK_FALSE(result.is_accepted);
    }
}

}  // namespace check_cases
