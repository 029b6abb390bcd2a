// `recover` on real brokers: its question, its refusals, its repetition, and the other two ways to
// a successor.
#include "tests/harness/administration.hpp"
#include "tests/recover/operator.hpp"

#include <csignal>
#include <future>

namespace command_cases {

using namespace harness;
using namespace recover_tests;
using Catch::Contains;
using schedule_tests::page_of;

namespace {

std::string identity_of(const Broker& node) {
    return node.eval("rabbit_hot_backup_identity:id().").as<erlang::Binary>()->bytes;
}

bool has_queues(const Broker& node) {
    return node.eval("rabbit_amqqueue:count().").as_unsigned() != 0U;
}

std::set<std::string> problems_of(const Broker& node) {
    return schedule_tests::codes_in(page_of(node).at("problems"));
}

// The yearly schedule of these tests is the only thing to complain about.
void check_protected_but_for_schedule(const Broker& node) {
    CHECK(problems_of(node) == std::set<std::string>{"schedule_rare"});
}

}  // namespace

TEST_CASE("nothing is taken over without a yes, or while the old broker lives") {
    const OffSite site;
    const auto epmd = std::make_shared<const Epmd>();
    Broker old({.epmd = epmd});
    publish_all(old, "orders", numbered("order", 3));
    schedule_copies(old, site.copies);
    const Broker near({.epmd = epmd, .cookie = old.cookie()});
    const Broker far;

    CHECK_THAT(type(far, "recover mistyped.recovery", 10), Contains("Name the recovery file"));
    CHECK_THAT(type(far, site.recover, 2), Contains(old.node()) && Contains("--rehearse"));
    CHECK_THAT(type(old, site.recover + " --yes", 2), Contains("it is not lost"));
    CHECK_THAT(type(near, site.recover + " --yes", 1), Contains("is running with its data"));

    INFO("a broker that cannot be reached shows itself by its copies");
    set_hot_backup(old, "schedule", "@every 10s");
    type(old, "run-now");
    auto refusal = std::async(std::launch::async, [&] {
        return far.shell("rabbitmq-hot-backup " + site.recover + " --yes", default_deadline);
    });
    while (refusal.wait_for(std::chrono::milliseconds(500)) != std::future_status::ready) {
        publish_all(old, "traffic", {"message"});
    }
    const auto refused = refusal.get();
    CHECK(refused.exit_code == 1);
    CHECK_THAT(refused.error_output, Contains("has just arrived"));
    CHECK_FALSE(has_queues(near));
    CHECK_FALSE(has_queues(far));

    INFO("a rehearsal's messages would be delivered again after a real loss");
    type(far, site.recover + " --rehearse");
    CHECK(take_all(old, "orders").size() == 3);
    type(old, "run-now");
    CHECK_THAT(type(far, site.recover + " --rehearse", 2), Contains("as after a rehearsal"));
    old.power_off();
    CHECK_THAT(type(far, site.recover + " --yes", 2), Contains("as after a rehearsal"));
}

TEST_CASE("an interrupted recovery resumes, and a repeated one adds nothing") {
    const OffSite site;
    const auto orders = numbered("order", 300);
    std::string first;
    {
        Broker old;
        first = identity_of(old);
        publish_all(old, "orders", orders);
        schedule_copies(old, site.copies);
    }
    Broker second;
    second.eval("vm_memory_monitor:set_vm_memory_high_watermark(0.0001).");
    {
        auto options = second.client_options();
        options.environment["TMPDIR"] = second.directory() / "home";
        Process blocked(cli_path(), {"recover", site.copies, "--yes", "-n", second.node()},
                        options);
        wait_for("the declarations", [&] { return has_queues(second); });
        blocked.signal(SIGKILL);
        blocked.wait();
    }
    second.eval("vm_memory_monitor:set_vm_memory_high_watermark(0.6).");
    CHECK_THAT(type(second, site.recover + " --yes"), Contains("has taken the place of"));
    check_protected_but_for_schedule(second);
    CHECK(take_all(second, "orders") == orders);

    AmqpClient(second.amqp_port()).delete_queue("orders");
    CHECK_THAT(type(second, site.recover), Contains("nothing is added"));
    CHECK_FALSE(has_queues(second));

    INFO("the command that version 2.0.0 printed stops after a second loss");
    publish_all(second, "orders", {"waiting"});
    type(second, "run-now");
    second.power_off();
    const Broker third;
    const auto kept =
        "restore latest --everything --repository " + site.copies + " --source " + first;
    CHECK_THAT(type(third, kept, 2), Contains(second.node()) && Contains("recover"));
    CHECK_FALSE(has_queues(third));
    type(third, site.recover + " --rehearse --source " + first);
    CHECK(take_all(third, "orders") == std::vector<std::string>{"waiting"});
}

TEST_CASE("a restored node becomes the successor by the command that its restore prints") {
    const OffSite site;
    Broker node({.plugins = {"rabbitmq_shovel"}});
    publish_all(node, "orders", numbered("order", 3));
    node.rabbitmqctl({"set_parameter", "shovel", "outgoing",
                      R"({"src-uri": "amqp://127.0.0.1:)" + std::to_string(node.amqp_port()) +
                          R"(", "src-queue": "out", "dest-uri": "amqp://", "dest-queue": "in"})"});
    schedule_copies(node, site.copies);
    const auto lost = export_of(node);
    node.power_off();
    std::filesystem::remove_all(node.data_base());
    std::filesystem::remove_all(node.repository());

    const auto restored = run_cli({"restore", "latest", "--hold-links", "--json", "-r", site.copies,
                                   "--target-dir", node.data_directory()},
                                  node.client_options());
    const std::string command = restored.line("summary").at("recover");
    node.start();
    const auto finished = node.shell(command + " --yes", std::chrono::minutes(10));
    INFO(finished.output << finished.error_output);
    REQUIRE(finished.exit_code == 0);
    check_same_export(lost, node);
    check_protected_but_for_schedule(node);
    CHECK(node.eval(
              "maps:get(succeeds, maps:get(timeline, rabbit_hot_backup_identity:current())).") !=
          erlang::list({}));
    CHECK(take_all(node, "orders") == numbered("order", 3));
}

TEST_CASE("a promotion by rabbitmqctl resumes the backups, and `recover` follows it elsewhere") {
    const OffSite site;
    const std::string own_copies = site.disk.path / "second-site";
    Broker primary;
    publish_all(primary, "orders", {"processed"});
    schedule_copies(primary, site.copies);
    const auto kept = site.recover + " --source " + identity_of(primary);
    Broker standby({.configuration = "hot_backup.standby.repository = " + site.copies +
                                     "\nhot_backup.copy_to = " + own_copies + '\n'});
    wait_for("the standby's first round", [&] { return has_queues(standby); });
    primary.power_off();

    CHECK_THAT(standby.rabbitmqctl({"hot_backup_standby", "promote"}),
               Contains("schedule has resumed") && Contains("left out: nothing"));
    wait_for("the first copy and drill", std::chrono::minutes(8),
             [&] { return problems_of(standby) == std::set<std::string>{"schedule_rare"}; });
    CHECK(take_all(standby, "orders").size() == 1);
    publish_all(standby, "orders", {"waiting"});
    type(standby, "run-now");
    standby.power_off();

    const Broker third;
    std::filesystem::rename(own_copies, own_copies + ".unmounted");
    CHECK_THAT(type(third, kept + " --yes", 1), Contains("newer backups are in " + own_copies));
    std::filesystem::rename(own_copies + ".unmounted", own_copies);
    type(third, kept + " --rehearse");
    CHECK(take_all(third, "orders") == std::vector<std::string>{"waiting"});
}

}  // namespace command_cases
