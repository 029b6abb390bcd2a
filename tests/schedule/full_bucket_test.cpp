// The schedule recognizes a full bucket by the cause of the error.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

namespace full_bucket_cases {

using namespace harness;
using namespace schedule_tests;

TEST_CASE("retention runs when a backup exceeds the bucket's quota") {
    S3Server::skip_unless_installed(S3Product::minio);
    const S3Server server(S3Product::minio);
    const Broker broker({.configuration = "hot_backup.compression = none\n",
                         .environment = server.environment(),
                         .repository = "s3://backups/r"});
    auto options = broker.client_options();
    options.environment.merge(server.environment());
    const auto status = [&] {
        return run_cli({"status", "--json", "-n", broker.node()}, options).line("summary");
    };
    for (int count = 0; count < 3; ++count) {
        REQUIRE(run_now(broker) == "done");
    }
    const auto newest = status().at("last_good").at("backup");
    AmqpClient client(broker.amqp_port());
    client.declare_queue("large");
    client.publish("", "large", std::string(4'000'000, 'x'));
    server.administer({"quota", "set", "store/backups", "--size", "3MB"});
    const auto refused = run_cli({"create", "--json", "-n", broker.node()}, options);
    INFO(refused.output);
    CHECK(refused.line("error").value("cause", "") == "no_space");

    set_hot_backup(broker, "retention.keep_last", "1");
    CHECK(run_now(broker) == "failed");
    CHECK_THAT(last_failure(broker), Catch::Contains("no_space"));
    CHECK(status().at("backups") == 1);
    CHECK(status().at("last_good").at("backup") == newest);
}

}  // namespace full_bucket_cases
