// Restores of a node that kept data outside its data directory.
#include "sidecar/restore/startup_check.hpp"
#include "tests/repository/sample.hpp"
#include "tests/restore/node_backup.hpp"

#include <catch2/catch.hpp>

namespace separate_disks_cases {

using namespace hot_backup;
using Catch::Contains;
using harness::read_file;
using harness::write_file;
using repository_test::error_of;
namespace fs = std::filesystem;

// Its disk has newer files than the backup.
struct NodeWithWalDisk {
    NodeWithWalDisk() {
        backup.summary.data_dir = backup.target();
        backup.file("data/schema.DAT", "")
            .root("quorum_wal", wal)
            .file("quorum_wal/01.wal", "backed up");
        fs::create_directories(wal / "lost+found");
        write_file(wal / "02.wal", "newer");
    }

    void check_disk_unchanged() const {
        CHECK(read_file(wal / "02.wal") == "newer");
        CHECK(std::distance(fs::directory_iterator(wal), {}) == 2);
    }

    restore_test::NodeBackup backup;
    Path wal = backup.parent() / "wal";
};

TEST_CASE_METHOD(NodeWithWalDisk, "separate disks: only the node's files are replaced") {
    write_file(wal / "notes", "newer");
    const auto node =
        backup.restore(backup.file("quorum_wal/notes", "old").write(), {.force = true});
    CHECK(read_file(wal / "01.wal") == "backed up");
    CHECK_FALSE(fs::exists(wal / "02.wal"));
    CHECK(read_file(node.moved_aside.at(0) / "02.wal") == "newer");
    CHECK(fs::read_symlink(backup.target() / "quorum_wal") == wal);
    CHECK(read_file(wal / "notes") == "newer");
    CHECK_THAT(node.warnings.at(0), Contains("wal/notes"));
    CHECK(node.moved_parts.empty());

    CHECK(storage_warnings(node, {{"quorum_wal", wal}}).empty());
    CHECK_THAT(storage_warnings(node, {}).at(0), Contains("must start with wal_data_dir"));
    CHECK_THAT(storage_warnings(node, {{"quorum_wal", wal}, {"stream", "/added/later"}}).at(0),
               Contains("this machine's") && Contains("/added/later"));
}

TEST_CASE_METHOD(NodeWithWalDisk, "separate disks: a failed restore changes nothing") {
    const auto id = backup.write();
    CHECK_THAT(error_of([&] { backup.restore(id); }).what(), Contains("already has"));
    backup.damage(id, "quorum_wal/01.wal");
    CHECK(error_of([&] { backup.restore(id, {.force = true}); }).code() == ErrorCode::damaged);
    check_disk_unchanged();
    fs::remove_all(wal);
    CHECK_THAT(error_of([&] { backup.restore(id); }).what(), Contains("(wal_data_dir): No such"));
    CHECK(backup.around().empty());
}

TEST_CASE_METHOD(NodeWithWalDisk, "separate disks: other restores leave them alone and warn") {
    const bool single = GENERATE(false, true);
    const auto target = single ? backup.target() : backup.parent() / "staging";
    const auto node = backup.restore(backup.write(),
                                     {.target = target, .force = true, .single_directory = single});
    check_disk_unchanged();
    CHECK(read_file(target / "quorum_wal/01.wal") == "backed up");
    CHECK_THAT(storage_warnings(node, {}).at(0),
               Contains("Set it to " + (target / "quorum_wal").string()));
}

TEST_CASE_METHOD(NodeWithWalDisk, "separate disks: a configured link must lead to the disk") {
    const auto link = backup.parent() / "link";
    backup.configuration(std::string(startup_paths_file),
                         format_startup_paths({{"quorum_wal", link}}));
    const auto node = backup.restore(backup.write(), {.force = true});
    CHECK_THAT(storage_warnings(node, {}).at(0), Contains(link.string()));
    fs::create_symlink(wal, link);
    CHECK(storage_warnings(node, {{"quorum_wal", link}}).empty());
}

TEST_CASE("separate disks: a log within the data directory moves with it") {
    restore_test::NodeBackup backup;
    backup.directory("data/wal")
        .configuration("advanced.config",
                       "[{ra,[{wal_data_dir,\"" + restore_test::original + "/wal\"}]}].");
    CHECK(backup.restore(backup.write()).moved_parts.at(0).to == backup.target() / "wal");
}

TEST_CASE("separate disks: each kind of configuration can set them") {
    CHECK(configured_storage(
              "raft.data_dir = /q",
              "[{ra, [{a, 1},\n{wal_data_dir, '/w'}]}, {osiris, [{data_dir, \"/s\"}]}].",
              "RABBITMQ_FEATURE_FLAGS_FILE=/f") ==
          StoragePaths{
              {"quorum", "/q"}, {"quorum_wal", "/w"}, {"stream", "/s"}, {"feature_flags", "/f"}});
    CHECK(configured_storage("", "% {ra, [{data_dir, \"/old\"}]}",
                             "STREAM_DIR=/$X\nSERVER_START_ARGS='-ra wal_data_dir \"/w\"'") ==
          StoragePaths{{"quorum_wal", "/w"}});
}

TEST_CASE("a restore names the plugins that are not part of RabbitMQ") {
    CHECK_FALSE(plugins_warning(
        {{"rabbitmq_shovel_management", "4.2.0"}, {"rabbitmq_hot_backup", "1.0.0"}}));
    CHECK_THAT(plugins_warning({{"rabbitmq_delayed_message_exchange", "4.2.0"}}).value(),
               Contains("rabbitmq_delayed_message_exchange 4.2.0"));
}

}  // namespace separate_disks_cases
