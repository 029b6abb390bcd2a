// The identity of a node's data: what keeps it, what changes it, and who is told.
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace identity_cases {

using namespace harness;
using namespace integration;
using namespace schedule_tests;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

std::string identity_of(const Broker& broker) {
    const auto id =
        broker.eval("rabbit_hot_backup_identity:refresh(), rabbit_hot_backup_identity:id().");
    REQUIRE(id.as<erlang::Binary>() != nullptr);
    return id.as<erlang::Binary>()->bytes;
}

bool reports_change(const Broker& broker) {
    return broker.eval("maps:get(identity_change, rabbit_hot_backup_overview:status()) =/= null.")
        .is_atom("true");
}

bool is_healthy(const Broker& broker) {
    return broker.eval("rabbit_hot_backup_health:last_verified(3600).").is_atom("ok");
}

std::string definitions_with(const std::string& internal_cluster_id) {
    return R"({"vhosts":[{"name":"/"}],
        "queues":[{"vhost":"/","name":"orders","durable":true,"auto_delete":false,"arguments":{}}],
        "global_parameters":[{"name":"internal_cluster_id","value":")" +
           internal_cluster_id + R"("}]})";
}

void lose_volume(Broker& broker) {
    broker.kill9();
    std::filesystem::remove_all(broker.data_base());
    std::filesystem::create_directory(broker.data_base());
}

std::size_t count_backups(const std::filesystem::path& repository, const std::string& identity) {
    return static_cast<std::size_t>(std::ranges::count_if(
        backups(repository), [&](const auto& backup) { return backup["identity"] == identity; }));
}

}  // namespace

TEST_CASE("a node that has lost its volume is reported, and does not prune its earlier backups") {
    const TempDir files;
    std::ofstream(files / "definitions.json") << R"({"vhosts":[{"name":"/"}]})";
    BrokerOptions options;
    options.configuration =
        "hot_backup.retention.keep_last = 1\nhot_backup.copy_to = " + (files / "copies").string() +
        "\nhot_backup.copy_to.retention.keep_last = 1\nload_definitions = " +
        (files / "definitions.json").string() + "\n";
    Broker broker(std::move(options));
    const auto real = identity_of(broker);
    import_definitions(broker, definitions_with(real));
    REQUIRE(run_now(broker) == "done");
    const std::string backup = backups(broker.repository()).back()["backup"];
    wait_for("the copy", 60s, [&] { return count_backups(files / "copies", real) == 1; });
    CHECK_FALSE(reports_change(broker));

    lose_volume(broker);
    std::ofstream(files / "definitions.json") << definitions_with(real);
    broker.start();
    const auto successor = identity_of(broker);
    REQUIRE(successor != real);
    REQUIRE(run_now(broker) == "done");
    REQUIRE(run_now(broker) == "done");
    const auto listed = backups(broker.repository());
    REQUIRE(listed.size() == 2);
    CHECK(listed.front()["backup"] == backup);
    wait_for("the retention among the copies", 60s, [&] {
        const auto copies = backups(files / "copies");
        return copies.size() == 2 && copies.back()["backup"] == listed.back()["backup"];
    });
    CHECK(count_backups(files / "copies", real) == 1);
    CHECK_THAT(broker.log(), Contains("the identity of this node's data has changed"));
    CHECK(run_cli({"restore", "latest", "--target-dir", files / broker.node(), "-r",
                   broker.repository()})
              .exit_code == 2);

    broker.kill9();
    broker.start();
    CHECK(identity_of(broker) == successor);
    CHECK(reports_change(broker));
    CHECK_FALSE(is_healthy(broker));
    CHECK_THAT(broker.rabbitmqctl({"hot_backup_status", "--acknowledge-identity"}),
               !Contains("WARNING"));
    CHECK(is_healthy(broker));
    broker.kill9();
    broker.start();
    CHECK_FALSE(reports_change(broker));

    broker.kill9();
    REQUIRE(run_cli({"restore", "--source", real, "--force", "--target-dir",
                     broker.data_directory(), "-r", broker.repository()})
                .exit_code == 0);
    broker.start();
    CHECK(identity_of(broker) == real);
    CHECK_FALSE(reports_change(broker));
    CHECK_FALSE(
        std::filesystem::exists(broker.data_directory() / "rabbitmq_metadata/hot_backup_identity"));
}

TEST_CASE("an import does not change the identity, and a reset does") {
    Broker broker;
    const auto identity = identity_of(broker);
    CHECK(broker.eval("rabbit_runtime_parameters:value_global(internal_cluster_id).") ==
          erlang::binary(identity));
    import_definitions(broker, definitions_with("of-another-broker"));
    sync_metadata(broker);
    broker.kill9();

    const TempDir files;
    const auto made = run_cli(
        {"create", "--from-directory", broker.data_directory(), "-r", files / "r", "--json"});
    INFO(made.output);
    CHECK(made.line("summary")["identity"] == identity);

    broker.start();
    CHECK(identity_of(broker) == identity);
    broker.eval("ok = rabbit:stop().", 2min);
    broker.rabbitmqctl({"reset"});
    broker.eval("ok = rabbit:start().", 2min);
    CHECK(identity_of(broker) != identity);
}

TEST_CASE(
    "a new member takes the cluster's identity, and reports it if the join discarded queues") {
    const Cluster cluster(1);
    const Broker newcomer({.cookie = cluster.cookie()});
    const bool had_queues = GENERATE(false, true);
    if (had_queues) {
        import_definitions(newcomer, definitions_with(identity_of(newcomer)));
    }
    REQUIRE(run_now(newcomer) == "done");

    join(newcomer, cluster.at(0).node());
    REQUIRE(identity_of(newcomer) == identity_of(cluster.at(0)));
    REQUIRE(run_now(newcomer) == "done");
    CHECK(backups(newcomer.repository()).back()["identity"] == identity_of(cluster.at(0)));
    CHECK(reports_change(newcomer) == had_queues);
    if (had_queues) {
        // Any member can acknowledge it.
        cluster.at(0).rabbitmqctl({"hot_backup_status", "--acknowledge-identity"});
        CHECK_FALSE(reports_change(newcomer));
    }
}

}  // namespace identity_cases
