// `setup`, and the evidence behind the verdict, on a node and on a cluster.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <future>

namespace setup_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using nlohmann::json;
namespace fs = std::filesystem;

constexpr const char* base_configuration =
    "hot_backup.min_free_space = 0\ncollect_statistics = coarse\ncollect_statistics_interval = "
    "100\n";

json summary_of(const Broker& broker, const std::vector<std::string>& words) {
    const auto result = run_on(broker, words);
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result.line("summary");
}

Codes problems_of(const Broker& broker) {
    return codes_in(page_of(broker)["problems"]);
}

bool has_undo_log() {
    return tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0};
}

// The hourly schedule must not interfere with the rest of a test.
void postpone_schedule(const Broker& broker) {
    const auto hour = erlang::to_string(broker.eval("(element(1, time()) + 12) rem 24."));
    set_hot_backup(broker, "schedule", "0 " + hour + " * * *");
    wait_for("the round",
             [&] { return broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false"); });
}

struct NewBroker {
    OtherDisk disk;
    std::string copy = disk.path / "copy";
    Broker broker{{.configuration = std::string(base_configuration) +
                                    "hot_backup.drill.schedule = 0 0 29 2 *\n"}};

    void run_as_cron() const {
        summary_of(broker, {"create"});
        summary_of(broker, {"create"});
        REQUIRE(run_cli({"copy", "-r", broker.repository(), "--to", copy}).exit_code == 0);
        CHECK(problems_of(broker) == Codes{"no_schedule", "not_verified", "no_drill"});
        CHECK_THAT(run_on(broker, {"check", "--max-age", "1h"}).output,
                   !Catch::Contains("no_schedule") && !Catch::Contains("no_copy"));
        fs::remove_all(copy);
        CHECK(problems_of(broker).contains("no_copy"));
    }

    void change_nothing() const {
        for (const auto& bad : {copy + "/a/b", broker.repository().string(),
                                std::string("s3://KEY:s3/cret@bucket"), std::string("relative")}) {
            const auto refused = run_on(broker, {"setup", "--copy-to", bad});
            CHECK(refused.exit_code == 2);
            CHECK_THAT(refused.output, !Catch::Contains("cret"));
        }
        CHECK_THROWS(set_hot_backup(broker, "copy_to", "s3://KEY:s3/cret@bucket"));
        const auto plan = summary_of(broker, {"setup", "--copy-to", copy, "--dry-run"});
        CHECK(plan["set"]["schedule"] == "@hourly");
        CHECK(plan["kept"] == json{{"drill.schedule", "0 0 29 2 *"}});
        CHECK(plan["retention"].at(0)["kept"] == 2);
        CHECK(plan["data_bytes"] > 0);
        CHECK(plan["set"].contains("undo_log") == has_undo_log());
        CHECK_THAT(plan["notes"].dump(),
                   Catch::Contains(has_undo_log() ? "Purged messages stay" : "older than 3.13"));
        CHECK_FALSE(summary_of(broker, {"setup", "--no-undo-log", "--dry-run"})["set"].contains(
            "undo_log"));
        CHECK_THAT(run_on(broker, {"check"}).output, Catch::Contains("hot_backup.undo_log is off"));

        // This rule has never been applied.
        set_hot_backup(broker, "retention.keep_last", "1");
        CHECK(run_on(broker, {"setup"}).exit_code == 2);
        set_hot_backup(broker, "retention.keep_last", "none");
        CHECK(problems_of(broker).contains("no_schedule"));
        CHECK(backups(broker.repository()).size() == 2);
        CHECK_FALSE(fs::exists(copy));
    }

    void set_up() const {
        postpone_schedule(broker);
        CHECK(
            codes_in(summary_of(broker, {"setup", "--copy-to", copy})["protection"]["problems"]) ==
            Codes{"no_retention"});
        const auto again = summary_of(broker, {"setup", "--copy-to", copy, "--yes"});
        CHECK(again["set"] == json{{"retention.keep_within", "1d"}, {"retention.keep_daily", "7"}});
        CHECK(again["protection"]["verdict"] == "protected");
        CHECK(run_on(broker, {"setup", "--copy-to", copy + "2"}).exit_code == 2);

        // The drill still counts when its backup is gone, and the plugin has restarted.
        summary_of(broker, {"run-now"});
        REQUIRE(run_cli({"prune", "--keep-last", "1", "-r", broker.repository()}).exit_code == 0);
        broker.eval(
            "application:stop(rabbitmq_hot_backup), application:start(rabbitmq_hot_backup).");
        CHECK(problems_of(broker) == Codes{});
    }

    void count_non_durable_messages() const {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("kept");
        client.declare_queue("lost", {.durable = false, .exclusive = true});
        for (const auto* queue : {"kept", "lost", "lost"}) {
            client.publish("", queue, "m");
        }
        wait_for("the statistics", [&] {
            return broker.eval(
                       "lists:sum([element(4, R) || R <- ets:tab2list(queue_coarse_metrics)]).") ==
                   erlang::integer(3);
        });
        summary_of(broker, {"run-now"});
        CHECK(backups(broker.repository()).back()["messages"]["ready"] == 1);
        for (const auto& report : {page_of(broker), summary_of(broker, {"check"}),
                                   summary_of(broker, {"status"})["node"]["protection"]}) {
            CHECK(report["outcome"]["messages_covered"] == 1);
            CHECK(report["outcome"]["messages_total"] == 3);
            CHECK(report["outcome"]["machine_loss_seconds"].is_number());
            CHECK_THAT(report["outcome"]["lines"].dump(),
                       Catch::Contains("if the backup volume survives"));
        }
        CHECK(run_on(broker, {"check", "--strict"}).exit_code == 1);
        set_hot_backup(broker, "accepted_warnings", "non_durable_messages,backup_bad");
        CHECK(codes_in(page_of(broker)["accepted"]) == Codes{"non_durable_messages"});
        summary_of(broker, {"check", "--strict"});
    }

    void keep_undo_log_off() const {
        set_hot_backup(broker, "undo_log", "false");
        const auto plan = summary_of(broker, {"setup", "--dry-run"});
        CHECK(plan["kept"]["undo_log"] == "false");
        CHECK(plan["set"].empty());
    }

    void stop_during_round() const {
        const auto hook = broker.directory() / "hook";
        const auto started = broker.directory() / "hook-started";
        write_hook(hook, "touch " + started.string() + "; exec sleep 600");
        set(broker, "hook_before", '"' + hook.string() + '"');
        auto command = std::async(std::launch::async, [&] { return run_on(broker, {"run-now"}); });
        wait_for("the hook", [&] { return fs::exists(started); });
        broker.eval("application:stop(rabbitmq_hot_backup).");
        const auto result = command.get();
        CHECK(result.exit_code == 1);
        CHECK_THAT(result.output, Catch::Contains("the plugin was stopped"));
    }

    void lose_packs() const {
        const auto packs = broker.repository() / "packs";
        const auto has_bad_backup = [&] {
            return broker
                .eval(
                    R"([B || #{<<"verdict">> := <<"bad">>} = B <- element(1, rabbit_hot_backup_catalogue:list())] =/= [].)")
                .is_atom("true");
        };
        fs::rename(packs, broker.directory() / "packs");
        fs::create_directory(packs);
        CHECK(page_of(broker)["verdict"] == "unprotected");
        CHECK(has_bad_backup());
        fs::rename(broker.directory() / "packs", packs);
        CHECK_FALSE(has_bad_backup());

        // The repair that the hint names.
        fs::remove(copy + "/packs/" + page_of(broker)["last_copy"]["id"].get<std::string>() +
                   ".0001.pack");
        CHECK_THAT(run_on(broker, {"check"}).output, Catch::Contains("copy --to " + copy));
        REQUIRE(run_cli({"copy", "-r", broker.repository(), "--to", copy}).exit_code == 0);
        summary_of(broker, {"check", "--strict"});
    }
};

void fail_copy_of_member(const Broker& coordinator, const Broker& member) {
    const auto program = member.directory() / "cannot-copy";
    write_hook(program, "[ \"$1\" != copy ] && exec " + cli_path().string() + " \"$@\"");
    set(member, "executable", '"' + program.string() + '"');
    const auto complete = page_of(coordinator)["last_copy"];
    const auto failed = run_on(coordinator, {"run-now"});
    CHECK(failed.exit_code == 1);
    CHECK_THAT(failed.output, Catch::Contains("the copy step failed on " + member.node()));
    const auto status = summary_of(coordinator, {"status"})["node"]["protection"];
    for (const auto& report : {status, page_of(member)}) {
        REQUIRE(codes_in(report["problems"]) == Codes{"copy_failing"});
        CHECK(report["problems"][0]["nodes"] == json::array({member.node()}));
        CHECK(report["last_copy"] == complete);
    }
    for (const auto* node : {&coordinator, &member}) {
        const auto checked = summary_of(*node, {"check"});
        CHECK(checked["verdict"] == "warning");
        CHECK(checked["outcome"]["machine_loss_seconds"].is_null() ==
              status["outcome"]["machine_loss_seconds"].is_null());
    }

    set(member, "executable", '"' + cli_path().string() + '"');
    const auto round = summary_of(coordinator, {"run-now"})["round"];
    CHECK(page_of(member)["last_copy"]["id"] == round["backup"]);
}

}  // namespace

TEST_CASE_METHOD(NewBroker, "setup protects a node, and keeps its settings and backups") {
    run_as_cron();
    change_nothing();
    set_up();
    count_non_durable_messages();
    keep_undo_log_off();
    lose_packs();
    set_hot_backup(broker, "copy_to", broker.directory() / "copy");
    const auto report = summary_of(broker, {"run-now"})["protection"];
    CHECK(codes_in(report["problems"]) == Codes{"copy_on_same_disk"});
    CHECK(report["outcome"]["machine_loss_seconds"].is_null());
    set_hot_backup(broker, "retention.keep_daily", "none");
    set_hot_backup(broker, "retention.keep_within", "5min");
    CHECK(problems_of(broker).contains("short_history"));
    CHECK_THAT(broker.log(), !Catch::Contains("s3/cret"));
    stop_during_round();
}

TEST_CASE("setup on one node protects a cluster, which is restored from the copy alone") {
    const OtherDiskIfPossible disk;
    Cluster cluster(3, {.configuration = base_configuration});
    if (!disk.is_mounted) {
        set_hot_backup(cluster.at(0), "accepted_warnings", "copy_on_same_disk");
    }
    {
        AmqpClient client(cluster.at(2).amqp_port());
        for (const auto& type : queue_types()) {
            client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
            client.publish("", type, "first");
        }
    }
    postpone_schedule(cluster.at(0));
    std::vector<std::string> words{"setup", "--copy-to", disk.path, "--transient"};
    if (tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0}) {
        words.insert(words.end(), {"--message-log", "."});
    }
    const auto summary = summary_of(cluster.at(1), words);
    CHECK(summary["set"]["schedule.allow_missing"] == "true");
    CHECK(summary["protection"]["problems"] == json::array());
    for (std::size_t node = 0; node < cluster.size(); ++node) {
        CHECK(page_of(cluster.at(node))["problems"] == json::array());
    }
    summary_of(cluster.at(0), {"check", "--strict"});
    fail_copy_of_member(cluster.at(0), cluster.at(2));

    cluster.at(2).stop();
    CHECK(codes_in(page_of(cluster.at(0))["problems"]).contains("member_down"));
    CHECK(run_on(cluster.at(0), {"setup"}).exit_code == 12);
    cluster.kill9();
    const Broker replacement;
    summary_of(replacement, {"restore", "latest", "--all", "-r", disk.path});
    for (const auto* queue : {"classic", "quorum"}) {
        CHECK(AmqpClient(replacement.amqp_port()).get(queue) == "first");
    }

    fs::remove_all(disk.path / "packs");
    fs::create_directory(disk.path / "packs");
    CHECK_THAT(run_cli({"show", "-r", disk.path}).output, Catch::Contains("verdict     bad"));
}

}  // namespace setup_cases
