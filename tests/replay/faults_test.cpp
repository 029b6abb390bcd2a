// After a fault, every confirmed message is replayed or lies in a reported gap.
#include "tests/harness/administration.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/replay/logged_queue.hpp"

#include <catch2/catch.hpp>

namespace faults_cases {
namespace {

using namespace replay_tests;
using hot_backup::now;

Queues backed_up_queues() {
    auto queues = both_types();
    traffic(queues);
    site().back_up();
    return queues;
}

// For faults that always cost classic queues some messages.
void check_loss(Queues& queues, Interval at_risk) {
    traffic(queues);
    site().back_up();
    check_printed(queues, {}, at_risk);
    for (const auto& queue : queues) {
        const auto replay = queue.restored();
        queue.check(replay, at_risk);
        CHECK((queue.type == "quorum" || replay.bodies.size() < queue.ledger.size()));
    }
    check_recovery(queues);
}

// Does what rabbitmq-plugins does, without starting a VM for each node.
void switch_plugin(bool is_enabled) {
    const std::string plugins = is_enabled ? "[rabbitmq_hot_backup | Others]" : "Others";
    const std::string script = R"(
        File = os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE"),
        {ok, [Enabled]} = file:consult(File),
        Others = lists:delete(rabbitmq_hot_backup, Enabled),
        ok = file:write_file(File, io_lib:format("~p.~n", [)" +
                               plugins + R"(])),
        {ok, _, _} = rabbit_plugins:ensure(File).)";
    for (const auto& node : site().nodes()) {
        node.eval(script, patience);
    }
}

}  // namespace

TEST_CASE("a clean restart leaves no gap", on_cluster_in_turn(3)) {
    auto queues = backed_up_queues();
    for (int round = 0; round < rounds(); ++round) {
        for (auto& node : site().nodes()) {
            for (auto& queue : queues) {
                queue.pass();
                queue.publish(5);
            }
            site().await_links();
            node.stop();
            site().start_stopped_nodes();
            for (const auto& queue : queues) {
                queue.await_depth(5);
                queue.purge();
            }
        }
        traffic(queues);
        site().back_up();
        check_printed(queues);
    }
}

TEST_CASE("kill -9 leaves a gap only in a classic queue", "[single_node]") {
    auto queues = backed_up_queues();
    harness::sync_metadata(site().front());
    for (int round = 0; round < rounds(); ++round) {
        const auto start = now();
        traffic(queues);
        traffic_during(queues, [] { site().front().kill9(); });
        site().start_stopped_nodes();
        const Interval at_risk{start, now()};
        std::ranges::for_each(queues, &LoggedQueue::purge);
        traffic(queues);
        site().back_up();
        const auto classic = queues[0].restored();
        CHECK_FALSE(classic.gaps.empty());
        queues[0].check(classic, at_risk);
        queues[1].check(queues[1].restored());
        check_recovery(queues);
    }
}

TEST_CASE("a full spool leaves a gap, but waiting messages come from the backup",
          on_cluster_in_turn(2)) {
    auto queues = backed_up_queues();
    const std::string padding(20'000, '.');
    // Refuses the backups that a half-full spool requests.
    site().set("min_free_space", "1000TiB");
    site().set("message_log.max_spool", "1MiB");
    site().await_status("#{max_spool := 1048576}");
    const auto start = now();
    for (int round = 0; round < 5; ++round) {
        for (auto& queue : queues) {
            queue.publish(20, padding);
            queue.purge();
        }
        site().roll_over();
    }
    harness::await_message_log(*queues[0].home, "#{dropping := true}");
    traffic(queues);
    const Interval at_risk{start, now()};
    for (auto& queue : queues) {
        queue.publish(10, "waiting" + padding);
    }
    site().roll_over();
    site().roll_over();
    site().set("message_log.max_spool", "2GiB");
    site().await_status("#{max_spool := 2147483648}");
    site().await_idle_schedule();
    site().back_up();
    site().await_status("#{dropping := false}");
    site().set("min_free_space", "0");
    std::ranges::for_each(queues, &LoggedQueue::purge);
    check_loss(queues, at_risk);
}

TEST_CASE("a disabled plugin leaves a gap", on_cluster_in_turn(0)) {
    auto queues = backed_up_queues();
    const auto start = now();
    traffic(queues);
    switch_plugin(false);
    traffic(queues);
    switch_plugin(true);
    site().await_status("#{problem := none}");
    check_loss(queues, {start, now()});
}

TEST_CASE("a queue that the pattern left out for a while has a gap", on_cluster_in_turn(4)) {
    auto queues = backed_up_queues();
    const auto select = [](const std::string& pattern) {
        site().set("message_log.queues", pattern);
        site().await_status("#{pattern := <<\"" + pattern + "\">>}");
        site().back_up();
    };
    const auto start = now();
    select("^other");
    traffic(queues);
    site().back_up();
    select("^log[.]");
    check_loss(queues, {start, now()});
}

TEST_CASE("a deleted backup leaves a gap", on_cluster_in_turn(4)) {
    auto queues = backed_up_queues();
    const auto start = now();
    traffic(queues);
    const Interval at_risk{start, now()};
    const auto deleted = site().back_up();
    if (GENERATE(true, false)) {
        traffic(queues);
        site().back_up();
    }
    site().run({"delete", deleted, "--force", "--retry-lock", "3min"});
    check_loss(queues, at_risk);
}

// The new timeline reuses the Raft indexes of the abandoned one.
TEST_CASE("after a rollback, one timeline follows the other, with a gap between them",
          on_cluster_in_turn(1)) {
    auto queues = both_types();
    traffic(queues);
    for (auto& queue : queues) {
        queue.publish(5, "in both timelines");
    }
    const auto restored = site().back_up();
    std::ranges::for_each(queues, &LoggedQueue::purge);
    traffic(queues);
    const auto abandoned = queues;
    const auto end_of_abandoned = moment();
    site().back_up();
    const auto start = now();
    traffic(queues);
    auto& nodes = site().nodes();
    std::ranges::for_each(nodes, &harness::Broker::stop);
    for (const auto& node : nodes) {
        Texts command{"restore", restored, "--target-dir", node.data_directory(), "--force"};
        if (nodes.size() > 1) {
            command.insert(command.end(), {"--part", node.node()});
        }
        site().run(command);
    }
    site().start_stopped_nodes();
    const Interval at_risk{start, now()};
    for (const auto& queue : queues) {
        queue.await_depth(5);
        queue.purge();
    }
    check_loss(queues, at_risk);
    check_printed(abandoned, {"--until", end_of_abandoned});
}

}  // namespace faults_cases
