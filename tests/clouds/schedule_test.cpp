// A node that backs itself up into Azurite, and copies to gs:// on a server of S3.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/azure_server.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

namespace schedule_cases {

using namespace harness;
using namespace std::chrono_literals;
using Catch::Contains;

TEST_CASE("a node's schedule keeps encrypted backups in Azure, and copies at gs://") {
    AzureServer::skip_unless_installed();
    S3Server::skip_unless_installed();
    const S3Server google;
    const AzureServer azure;
    const TempDir files;
    const std::string repository = "azure://backups/of/node";
    const std::string copies = "gs://backups/copies";
    const std::string key = files / "key";
    write_file(files / "azure", AzureServer::key);
    write_file(files / "hmac", std::string(S3Server::access_key) + ':' + S3Server::secret_key);

    const auto run_with = [](const Environment& environment, std::vector<std::string> arguments) {
        arguments.emplace_back("--json");
        const auto result = run_cli(arguments, {.environment = environment}, 5min);
        INFO(arguments.front() << ": " << result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result;
    };
    run_with(azure.environment(), {"key", "create", "-r", repository, "--key-file", key});

    const std::map<std::string, std::string> settings{{"azure.account", AzureServer::account},
                                                      {"azure.endpoint", azure.endpoint()},
                                                      {"azure.key_file", files / "azure"},
                                                      {"copy_to", copies},
                                                      {"copy_to.gs.endpoint", google.endpoint()},
                                                      {"gs.ca_file", google.ca_file()},
                                                      {"gs.hmac_file", files / "hmac"},
                                                      {"encryption.key_file", key},
                                                      {"retention.keep_last", "1"}};
    BrokerOptions options;
    for (const auto& [name, value] : settings) {
        options.configuration += "hot_backup." + name + " = " + value + '\n';
    }
    const Broker broker(std::move(options));
    schedule_tests::set(broker, "repository", '"' + repository + '"');
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    client.publish("", "orders", "one of them");

    // Who asks the node needs no variable.
    const auto at_node = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--cookie-file", broker.cookie_file()});
        return run_with(broker.client_environment(), arguments);
    };
    Environment stores = azure.environment();
    stores.insert({{"HOT_BACKUP_GS_ENDPOINT", google.endpoint()},
                   {"HOT_BACKUP_GS_CA_FILE", google.ca_file()},
                   {"GS_ACCESS_KEY_ID", S3Server::access_key},
                   {"GS_SECRET_ACCESS_KEY", S3Server::secret_key},
                   {"RABBITMQ_HOT_BACKUP_KEY_FILE", key}});
    const auto count = [&](const std::string& place) {
        const auto listed = run_cli({"list", "-r", place, "--json"}, {.environment = stores});
        return std::ranges::count_if(listed.lines, [](const nlohmann::json& line) {
            return line.value("message_type", "") == "summary";
        });
    };
    for (const int round : {1, 2}) {
        REQUIRE(schedule_tests::run_now(broker) == "done");
        wait_for("the copy", 120s,
                 [&] { return schedule_tests::is_idle(broker) && count(copies) == round; });
    }
    schedule_tests::expect_last_failure(broker, "none");
    CHECK(count(repository) == 1);
    run_with(stores, {"verify", "--all", "-r", copies});
    CHECK(at_node({"create", "--node", broker.node()}).line("summary").at("repository") ==
          repository);
    client.delete_queue("orders");
    at_node({"restore", "latest", "--into", broker.node(), "--queue", "//orders"});
    CHECK(client.get("orders") == "one of them");

    // A lock that Azure cannot give fails the write, and leaves the backups readable.
    stores["HOT_BACKUP_S3_LOCK"] = "30d";
    const auto locked =
        run_cli({"copy", "latest", "-r", repository, "--to", "azure://backups/locked"},
                {.environment = stores});
    CHECK(locked.exit_code != 0);
    CHECK_THAT(locked.error_output, Contains("object lock is not supported for azure://"));
    CHECK(count("azure://backups/locked") == 0);
    CHECK(count(repository) == 2);

    // An unknown scheme is reported, and no backup goes anywhere else.
    schedule_tests::set(broker, "repository", "\"sftp://host/backups\"");
    CHECK(schedule_tests::run_now(broker) != "done");
    schedule_tests::expect_last_failure(broker, "unknown scheme");
    CHECK_THAT(erlang::to_string(broker.eval("rabbit_hot_backup_settings:problems()."), 4000),
               Contains("unknown scheme"));
    CHECK_THAT(broker.log(), !Contains(AzureServer::key) && !Contains(S3Server::secret_key));
}

}  // namespace schedule_cases
