// A node with separate disks and scattered configuration files is restored, and started as before.
#include "tests/harness/amqp_client.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace own_configuration_cases {

using namespace harness;
using Catch::Contains;
namespace fs = std::filesystem;

namespace {

BrokerOptions scattered_node(const TempDir& files) {
    const auto path = [&](const char* name) { return (files / name).string(); };
    for (const char* disk : {"wal", "raft", "streams"}) {
        fs::create_directory(files / disk);
    }
    fs::create_symlink(files / "raft", files / "raft-link");
    write_file(files / "inetrc", "");
    write_file(files / "more.config", "[].\n");
    write_file(files / "key.pem", "key");
    write_file(files / "cert.pem", "certificate");
    write_file(files / "tls", "[{server, [{keyfile, \"" + path("key.pem") + "\"}]}].\n");
    write_file(files / "args", "-ssl_dist_optfile " + path("tls") + "\n");
    return {.application_settings = {{"ra", separate_wal_settings(files / "wal")}},
            .environment = {{"RABBITMQ_QUORUM_DIR", path("raft-link")},
                            {"RABBITMQ_STREAM_DIR", path("streams")},
                            {"RABBITMQ_FEATURE_FLAGS_FILE", path("feature_flags")},
                            {"ERL_INETRC", path("inetrc")}},
            .erlang_arguments = "-config " + path("more") + " -args_file " + path("args") +
                                " -ssl_dist_opt server_certfile " + path("cert.pem")};
}

nlohmann::json summary_of(const CliResult& result) {
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result.line("summary");
}

nlohmann::json restore_to(const Broker& broker, const fs::path& target) {
    return summary_of(run_cli({"restore", "latest", "--force", "--json", "--repository",
                               broker.repository(), "--target-dir", target}));
}

void check_referenced_files(const Broker& broker, const TempDir& files) {
    // Added after the boot, because the oldest releases have no `include`.
    const auto conf = broker.directory() / "rabbitmq.conf";
    const auto original = read_file(conf);
    write_file(conf, original + "include site.conf\n");
    write_file(broker.directory() / "site.conf", "heartbeat = 30\n");
    CHECK_THAT(summary_of(create_backup(broker, broker.repository())).at("absent_files").dump(),
               Contains("key.pem") && Contains("cert.pem") && Contains("args_file") &&
                   Contains("ssl_dist_optfile") && !Contains("inetrc") &&
                   !Contains("more.config") && !Contains("site.conf"));
    CHECK(summary_of(create_backup(broker, broker.repository(), {"--secrets"}))
              .at("absent_files")
              .empty());
    write_file(conf, original);

    CHECK(restore_to(broker, files / "staging").at("separate").empty());
    CHECK(fs::exists(files / "staging-configuration/site.conf"));
    for (const char* name : {"inetrc", "more.config", "key.pem", "cert.pem", "tls", "args"}) {
        CHECK(read_file(files / "staging-configuration/named" / (files / name).relative_path()) ==
              read_file(files / name));
    }
}

}  // namespace

TEST_CASE("a node with separate disks starts with its own configuration") {
    const TempDir files;
    Broker broker(scattered_node(files));
    std::vector<std::string> queues{"quorum"};
    if (broker.version() >= hot_backup::RabbitmqVersion{3, 9, 0}) {
        queues.emplace_back("stream");
    }
    const auto publish = [&](const std::string& body) {
        AmqpClient client(broker.amqp_port());
        for (const auto& type : queues) {
            client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
            client.publish("", type, body);
        }
    };
    publish("before the backup");
    check_referenced_files(broker, files);
    publish("rolled back");
    broker.kill9();
    fs::remove(files / "feature_flags");

    CHECK(restore_to(broker, broker.data_directory()).at("moved").empty());
    CHECK(fs::exists(files / "feature_flags"));
    broker.start();
    integration::wait_for_streams(broker);
    publish("after the restore");

    // The next backup has the restored data, and none of the files that were moved aside.
    const auto id =
        summary_of(create_backup(broker, broker.repository())).at("backup").get<std::string>();
    for (const auto& queue : queues) {
        CHECK_THAT(run_cli({"messages", id, "--queue", queue, "--json", "--repository",
                            broker.repository()})
                       .output,
                   Contains("before the backup") && Contains("after the restore") &&
                       !Contains("rolled back"));
    }
    CHECK(AmqpClient(broker.amqp_port()).get("quorum") == "before the backup");
}

}  // namespace own_configuration_cases
