// Restores in containers: new volumes, --if-lost, nodes that cannot be seen, and printed commands.
#include "tests/harness/cli.hpp"
#include "tests/harness/port.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/restore/node_backup.hpp"
#include "tests/schedule/other_disk.hpp"

#include <catch2/catch.hpp>

#include <sys/stat.h>
#include <unistd.h>

namespace container_cases {
namespace {

using namespace harness;
using Catch::Contains;
using Words = std::vector<std::string>;
namespace fs = std::filesystem;

struct Container {
    restore_test::NodeBackup backup;
    TempDir volume;
    TempDir files;
    fs::path data = volume / "mnesia/rabbit@localhost";
    fs::path repository = backup.repository().directory();
    Port unused_port;
    Environment environment{{"HOME", files.path()},
                            {"ERL_EPMD_PORT", std::to_string(unused_port.number())},
                            {"RABBITMQ_CONFIG_FILE", files / "rabbitmq.conf"}};

    std::string back_up() {
        backup.summary.node = "rabbit@localhost";
        return backup.file("data/schema.DAT", "backed up").write();
    }

    CliResult restore(Words words, const Words& launcher = {}) const {
        words.insert(words.begin(), {"restore", "latest", "--target-dir", data, "-r", repository});
        return run_cli(words, {.environment = environment, .launcher = launcher});
    }

    std::string outcome(Words words = {}) const {
        words.insert(words.end(), {"--if-lost", "--json"});
        const auto result = restore(words);
        INFO(result.output);
        REQUIRE(result.exit_code == 0);
        return result.line("summary").at("outcome");
    }

    std::string refusal() const {
        const auto result = restore({"--if-lost"});
        CHECK(result.exit_code != 0);
        CHECK_FALSE(fs::exists(data));
        return result.error_output;
    }

    void leave_interrupted_restore() const {
        const fs::path staging = data.string() + ".restoring~";
        fs::create_directories(staging / "data");
        write_file(staging / "restore", "");
        write_file(staging / "data/schema.DAT", "half");
    }
};

}  // namespace

TEST_CASE_METHOD(Container, "a restore creates one missing level, for the volume's owner") {
    back_up();
    const uid_t owner = ::geteuid() == 0 ? 999 : ::geteuid();
    REQUIRE(::chown(volume.path().c_str(), owner, ::getegid()) == 0);
    CHECK(restore({"--dry-run"}).exit_code == 0);
    CHECK(fs::is_empty(volume.path()));
    CHECK(restore({"--force"}).exit_code == 0);
    for (const auto& path : {data.parent_path(), data / "schema.DAT"}) {
        struct stat status {};
        REQUIRE(::stat(path.c_str(), &status) == 0);
        CHECK(status.st_uid == owner);
    }
    data = volume / "two/levels/rabbit@localhost";
    CHECK(restore({}).exit_code == 2);
}

TEST_CASE_METHOD(Container, "--if-lost restores once, and then needs no repository or key") {
    back_up();
    leave_interrupted_restore();
    CHECK(outcome({"--dry-run"}) == "restored");
    CHECK(outcome() == "restored");
    CHECK(read_file(data / "schema.DAT") == "backed up");
    write_file(data / "schema.DAT", "newer");
    CHECK(outcome() == "has_data");
    repository = "unknown://storage";
    CHECK(outcome({"--key-file", files / "absent"}) == "has_data");
    CHECK(restore({"--if-lost", "--force"}).exit_code == 2);
    CHECK(read_file(data / "schema.DAT") == "newer");
}

TEST_CASE_METHOD(Container, "--if-lost lets a node start empty only if it never had a backup") {
    CHECK(outcome() == "new_repository");
    SECTION("all backups were deleted") {
        REQUIRE(
            run_cli({"delete", back_up(), "--force", "-r", repository}, {environment}).exit_code ==
            0);
        CHECK_THAT(refusal(), Contains("no backup is left"));
    }
    SECTION("the volume is not mounted") {
        repository = files / "backups";
        CHECK_THAT(refusal(), Contains("Mount the backup volume"));
        fs::create_directory(repository);
        CHECK_THAT(refusal(), Contains("Mount the backup volume"));
    }
    SECTION("a restore had begun") {
        leave_interrupted_restore();
        CHECK_THAT(refusal(), Contains("its backups are no longer in"));
    }
    SECTION("the off-site copy has survived") {
        Container copy;
        copy.back_up();
        write_file(files / "rabbitmq.conf", "hot_backup.copy_to = " + copy.repository.string());
        CHECK_THAT(refusal(), Contains("--repository " + copy.repository.string()));
    }
}

TEST_CASE_METHOD(Container, "--if-lost accepts a new backup volume") {
    const schedule_tests::OtherDisk disk;
    fs::create_directory(disk.path / "lost+found");
    repository = disk.path;
    CHECK(outcome() == "new_repository");
    repository = disk.path / "backups";
    CHECK(outcome() == "new_repository");
    fs::create_directory(disk.path / "backup");
    CHECK_THAT(refusal(), Contains("neither a repository nor a new, mounted volume"));
}

TEST_CASE_METHOD(Container, "--if-lost does not restore in doubt") {
    back_up();
    fs::create_directory(data.parent_path());
    SECTION("another node name") {
        data.replace_filename("other@localhost");
        CHECK_THAT(refusal(), Contains("the backups are of rabbit@localhost"));
    }
    SECTION("data under another name") {
        fs::create_directories(data.parent_path() / "other@localhost/quorum");
        CHECK_THAT(refusal(), Contains("other@localhost is a data directory"));
    }
    SECTION("a reset") {
        write_file(data.string() + "-backup_identity", "");
        CHECK_THAT(refusal(), Contains("may have been reset"));
    }
    SECTION("a link to an unmounted disk") {
        fs::create_symlink(files / "absent", data);
        CHECK_THAT(refusal(), Contains("broken symbolic link"));
    }
    SECTION("an unreadable newer backup") {
        const auto newer = backup.write();
        fs::remove(backup.repository().manifest_path(newer));
        write_file(backup.repository().manifest_path(newer), "corrupt");
        CHECK_THAT(refusal(), Contains("the newer backup " + newer));
    }
    SECTION("a member that is down, or an unreadable list of members") {
        const std::string list = "data/cluster_nodes.config";
        const auto id = backup.file(list, "{[rabbit@localhost,peer@localhost],[]}.").write();
        CHECK_THAT(refusal(), Contains("peer@localhost: down"));
        backup.damage(id, list);
        CHECK_THAT(refusal(), Contains("members in its backup cannot be read"));
    }
}

TEST_CASE_METHOD(Container, "a container's root finds a node without the plugin") {
    if (::geteuid() != 0) {
        skip("only root may start a process as another user");
    }
    back_up();
    REQUIRE(restore({"--owner", "0"}).exit_code == 0);
    // Root's VM has more capabilities than the command, which can therefore not inspect it.
    const std::string user = GENERATE("999", "0");
    const std::string hold_file =
        R"(exec 9< "$0"; exec setpriv --reuid "$1" --regid "$1" --clear-groups sh -c "$2")";
    const Process node("sh", {"-c", hold_file, data / "schema.DAT", user,
                              "printf beam.smp > /proc/self/comm; echo ready; kill -STOP $$"});
    wait_for("the process", [&] { return !node.output().empty(); });
    const auto pid = std::to_string(node.pid());
    const Words without_ptrace{"setpriv", "--bounding-set=-sys_ptrace"};
    if (user == "0") {
        CHECK_THAT(restore({"--force"}, without_ptrace).error_output,
                   Contains("process ID " + pid));
        write_file(data.string() + ".pid", pid);
    }
    const auto refused = restore({"--force"}, without_ptrace);
    CHECK(refused.exit_code == 1);
    CHECK_THAT(refused.error_output, Contains("a running node uses") && Contains("process " + pid));
}

TEST_CASE_METHOD(Container, "printed commands need neither systemd nor the program in PATH") {
    environment["PATH"] = files.path();
    CHECK_THAT(restore({}).error_output,
               Contains("`" + fs::canonical(cli_path()).string() + " create`"));
    fs::create_symlink(cli_path(), files / "rabbitmq-hot-backup");
    CHECK_THAT(restore({}).error_output, Contains("`rabbitmq-hot-backup create`"));

    backup.summary.data_dir = data;
    back_up();
    CHECK_THAT(restore({}).output, Contains("Start the node's container") &&
                                       !Contains("systemctl") && !Contains("echo"));
    fs::create_symlink("/bin/true", files / "systemctl");
    CHECK_THAT(restore({"--force"}).output, Contains("systemctl start rabbitmq-server"));
}

}  // namespace container_cases
