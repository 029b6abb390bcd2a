// The steps that a restore prints on a machine that has nothing of the old one.
#include "tests/harness/cli.hpp"
#include "tests/restore/node_backup.hpp"

#include <catch2/catch.hpp>

namespace new_host_cases {

TEST_CASE("a restore names the host names and the key file that a new machine lacks") {
    using Catch::Contains;
    // Too long for DNS, so no server is asked.
    const std::string host(64, 'b');
    const harness::TempDir files;
    const std::string key = files / "backup.key";
    restore_test::NodeBackup backup;
    backup.summary.node = "rabbit@localhost";
    backup.file("data/cluster_nodes.config", "{[rabbit@localhost,rabbit@" + host + "],[]}.")
        .configuration("rabbitmq.conf", "hot_backup.encryption.key_file = " + key + "\n");
    const auto id = backup.write();
    const auto refused =
        harness::run_cli({"restore", id, "--repository", backup.repository().directory(),
                          "--target-dir", files / "node"},
                         {.environment = {{"HOME", files.path()}}});
    CHECK(refused.exit_code == 1);
    CHECK_THAT(refused.error_output, Contains("--assume-down rabbit@" + host));
    CHECK_FALSE(std::filesystem::exists(files / "node"));

    const auto restore = [&] {
        const harness::TempDir machine;
        const auto result =
            harness::run_cli({"restore", id, "--repository", backup.repository().directory(),
                              "--target-dir", machine / "node", "--assume-down", "rabbit@" + host},
                             {.environment = {{"HOME", files.path()}}});
        INFO(result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output + result.error_output;
    };
    const auto names_key = Contains("will fail without " + key);
    CHECK_THAT(restore(), names_key && Contains("echo 'ADDRESS " + host + "' >> /etc/hosts") &&
                              Contains("the same Erlang cookie"));
    harness::write_file(key, "");
    CHECK_THAT(restore(), !names_key);
}

}  // namespace new_host_cases
