// A member whose plugin is of another release counts as absent, and a failed call to the plugin is
// a problem. upgrade_test.cpp has the real previous release.
#include "sidecar/base/version.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

namespace releases_cases {

using namespace harness;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

// Changes the version of the loaded application. Its program and its code stay the same.
void pose_as(const Broker& node, std::string_view version) {
    node.eval(
        "{ok, Now} = application:get_key(rabbitmq_hot_backup, vsn),"
        "[{Key, Record}] = ets:lookup(ac_tab, {loaded, rabbitmq_hot_backup}),"
        "Edit = fun(Field) when Field =:= Now -> \"" +
        std::string(version) +
        "\"; (Field) -> Field end,"
        "ets:insert(ac_tab, {Key, list_to_tuple(lists:map(Edit, tuple_to_list(Record)))}).");
}

// With Khepri, that is the hard case. With Mnesia, any member will do.
std::size_t leader_of_store(const Cluster& cluster) {
    const auto leader = cluster.at(0).eval(
        "case rabbit_hot_backup_compat:metadata_store() of"
        " khepri -> rabbit_hot_backup_khepri:leader(); mnesia -> node() end.");
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        if (leader.is_atom(cluster.at(number).node())) {
            return number;
        }
    }
    throw std::runtime_error("the metadata store has no leader");
}

// Returns all that it prints.
std::string run_on(const Broker& node, const std::string& command, int expected_status) {
    const auto result = node.shell(command, 5min);
    INFO(command << '\n' << result.output << result.error_output);
    CHECK(result.exit_code == expected_status);
    return result.output + result.error_output;
}

std::size_t jobs_of(const Broker& node) {
    return node.eval("length(rabbit_hot_backup_jobs:history()).").as_unsigned().value();
}

}  // namespace

TEST_CASE("a member of another release counts as absent, even if it leads the metadata store") {
    const TempDir files;
    const Cluster cluster(3, {.repository = files / "shared"});
    const auto leader = leader_of_store(cluster);
    const Broker& other = cluster.at(leader);
    const Broker& node = cluster.at((leader + 1) % cluster.size());
    const auto mismatch = other.node() + " runs version 0.9.0 of the plugin";
    pose_as(other, "0.9.0");
    AmqpClient client(node.amqp_port());
    client.declare_queue("orders");
    client.publish("", "orders", "first");

    CHECK_THAT(run_on(node, "rabbitmq-hot-backup create --no-allow-missing", 1),
               Contains(mismatch) && Contains("or pass --allow-missing " + other.node()));
    CHECK_THAT(run_on(node, "rabbitmq-hot-backup setup", 12), Contains(mismatch));

    // It comes first or last in the election, and must lose in either case.
    set_hot_backup(node, "schedule", "0 0 1 1 *");
    const auto elected = node.eval("rabbit_hot_backup_election:look().");
    CHECK(elected != erlang::tuple({erlang::atom("left_to"), erlang::atom(other.node())}));
    REQUIRE(schedule_tests::run_now(node) == "done");
    CHECK(schedule_tests::backups(node.repository()).back().at("parts").size() == 2);
    CHECK(jobs_of(other) == 0);
    CHECK_THAT(run_on(node, "rabbitmq-hot-backup messages latest --queue orders", 0),
               Contains("first"));
    run_on(node, "rabbitmq-hot-backup verify latest --boot", 0);

    const auto verdict = run_on(node, "rabbitmq-hot-backup status --json", 0);
    CHECK_THAT(verdict,
               Contains(other.node() + " counts as absent, because it runs version 0.9.0"));
    CHECK_THAT(verdict, Contains(R"("verdict":"warning")"));

    CHECK_THAT(run_on(other, "rabbitmq-hot-backup create --this-node", 12), Contains(mismatch));
    CHECK_THAT(run_on(other, "rabbitmq-hot-backup check", 1),
               Contains(mismatch) && !Contains("copy_to is not set"));
    const auto plan = erlang::to_string(other.eval("rabbit_hot_backup_members:plan(#{})."), 1000);
    const bool has_khepri =
        other.eval("rabbit_hot_backup_compat:metadata_store().").is_atom("khepri");
    CHECK_THAT(plan, Contains(has_khepri ? "--allow-missing would not help" : "or pass"));
    CHECK_THAT(run_on(other, "rabbitmq-hot-backup status --json", 0),
               Contains(mismatch) && Contains(R"("verdict":"unprotected")"));
    // RabbitMQ before 3.10.12 finds the commands of a plugin in a directory only with ERL_LIBS.
    const auto ctl =
        other.tool("rabbitmqctl", {"hot_backup"}, {{"ERL_LIBS", built_path("plugins")}});
    CHECK(ctl.exit_code == 69);
    CHECK_THAT(ctl.output + ctl.error_output, Contains(mismatch));
    CHECK_THAT(erlang::to_string(other.eval("rabbit_hot_backup_protection:report()."), 1000),
               Contains("the plugin has started the program of another version"));

    pose_as(other, hot_backup::program_version);
    REQUIRE(schedule_tests::run_now(node) == "done");
    CHECK(schedule_tests::backups(node.repository()).back().at("parts").size() == 3);
    CHECK_THAT(run_on(node, "rabbitmq-hot-backup status --json", 0), !Contains("member_down"));
}

TEST_CASE("a failed call to the plugin makes the verdict unprotected") {
    const Broker node;
    REQUIRE(schedule_tests::run_now(node) == "done");
    run_on(node, "rabbitmq-hot-backup check", 0);

    // It answers the question for a failed notification with an exception.
    node.eval(
        "unregister(rabbit_hot_backup_controller),"
        "register(rabbit_hot_backup_controller, spawn(fun Serve() ->"
        " receive {'$gen_call', {From, _}, _} -> exit(From, planted); _ -> ok end,"
        " Serve() end)).");
    const std::string problem = "the request status failed on " + node.node();
    CHECK_THAT(run_on(node, "rabbitmq-hot-backup check", 1), Contains(problem));
    CHECK_THAT(run_on(node, "rabbitmq-hot-backup status --json", 0),
               Contains(problem) && Contains(R"("verdict":"unprotected")"));
}

}  // namespace releases_cases
