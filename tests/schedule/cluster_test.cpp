// What a cluster does by schedule: one backup of all nodes, whichever of them it is that makes it.
#include "tests/harness/cluster.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/webhook.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <ctime>
#include <future>

namespace cluster_cases {

using namespace harness;
using namespace schedule_tests;
using namespace std::chrono_literals;

namespace {

bool is_verified(const nlohmann::json& backup) {
    return backup["verified"].is_object() && backup["verified"]["outcome"] == "intact";
}

std::vector<std::string> ids(const Broker& node) {
    std::vector<std::string> found;
    for (const auto& backup : backups(node.repository())) {
        CHECK(backup["kind"] == "cluster");
        found.push_back(backup["backup"]);
    }
    return found;
}

// That all nodes have these many backups, the same ones, and have verified the newest.
void expect_backups(const Cluster& cluster, std::size_t count) {
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        const Broker& node = cluster.at(number);
        std::vector<nlohmann::json> listed;
        const auto are_there = [&] {
            listed = backups(node.repository());
            return listed.size() == count && is_verified(listed.back()) && is_idle(node);
        };
        try {
            wait_sparingly(std::to_string(count) + " backups at " + node.node(), are_there);
        } catch (const std::exception& error) {
            FAIL(error.what() << ", there are " << nlohmann::json(listed) << "\n"
                              << cluster.at(0).log() << cluster.at(1).log());
        }
        CHECK(ids(node) == ids(cluster.at(0)));
    }
}

int count(const std::string& text, const std::string& part) {
    int found = 0;
    for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) {
        ++found;
    }
    return found;
}

// Two members with one destination, which each reaches through a mount point of its own.
struct CommonCopy {
    TempDir files;
    Webhook webhook;
    Cluster cluster{2,
                    {.configuration = "hot_backup.min_free_space = 0\nhot_backup.notify.url = " +
                                      webhook.origin() + "\n"}};
    const Broker& conducts = cluster.at(0);
    const Broker& follows = cluster.at(1);

    CommonCopy() {
        std::filesystem::create_directory(files / "share");
        for (const Broker* node : {&conducts, &follows}) {
            set(*node, "copy_to", '"' + (files / node->node() / "copies").string() + '"');
        }
    }

    void mount(const Broker& node) const {
        std::filesystem::create_directory_symlink(files / "share", files / node.node());
    }

    std::size_t complete_copies() const {
        auto copies = backups(files / "share/copies");
        std::erase_if(copies, [](const nlohmann::json& copy) {
            return copy["parts"][0]["state"] != "here" || copy["parts"][1]["state"] != "here";
        });
        return copies.size();
    }

    // The outcome that the next round reports.
    std::string next_outcome(std::chrono::minutes timeout = 1min) {
        auto event = nlohmann::json::parse(webhook.next(timeout).body);
        while (event["kind"] != "backup") {
            event = nlohmann::json::parse(webhook.next(timeout).body);
        }
        UNSCOPED_INFO(event);
        return event["outcome"];
    }

    void retry_the_backup_and_then_a_copy() {
        mount(conducts);
        const std::string part = "(rabbit_hot_backup_sup, rabbit_hot_backup_part), ok.";
        follows.eval("ok = supervisor:terminate_child" + part);
        const auto due = std::time(nullptr) + 5;
        set(conducts, "schedule", '"' + schedule_due_at(due) + '"');
        REQUIRE(is_idle(conducts));  // the request also makes the node plan
        REQUIRE(std::time(nullptr) < due);
        REQUIRE(next_outcome() == "failed");
        CHECK(ids(conducts).empty());

        follows.eval("{ok, _} = supervisor:restart_child" + part);
        REQUIRE(next_outcome(3min) == "failed");
        CHECK(ids(conducts).size() == 1);
        CHECK(complete_copies() == 0);

        mount(follows);
        CHECK(next_outcome(5min) == "done");
        CHECK(ids(conducts).size() == 1);
        CHECK(complete_copies() == 1);
    }

    // No round reports a failure because of an earlier copy, or of one that is still running.
    void recover_with_a_frequent_schedule() {
        std::filesystem::remove(files / follows.node());
        REQUIRE(run_now(conducts) == "done");
        REQUIRE(next_outcome() == "failed");
        mount(follows);
        set_hot_backup(conducts, "schedule", "@every 5s");
        // The same outcome is repeated by the first round that ends about a minute later.
        for (int report = 0; report < 3; ++report) {
            CHECK(next_outcome(2min) == "done");
        }
        // The backups of an unchanged broker are not copied.
        AmqpClient client(conducts.amqp_port());
        client.declare_queue("changes");
        wait_sparingly("the copies of further rounds", [&] {
            client.publish("", "changes", "one more");
            return complete_copies() >= 5;
        });
    }

    // The retention must not wait for its verification, which would block the next round.
    void lose_a_member_during_a_round() {
        set_hot_backup(conducts, "schedule", "@yearly");
        wait_sparingly("the last round", [&] { return is_idle(conducts) && is_idle(follows); });
        set_hot_backup(conducts, "retention.keep_last", "1");
        const auto before = ids(conducts).size();
        follows.eval("sys:suspend(rabbit_hot_backup_controller).");
        auto round = std::async(std::launch::async, [&] {
            return conducts.shell("rabbitmq-hot-backup run-now", 3min);
        });
        wait_sparingly("the backup", [&] { return ids(conducts).size() > before; });
        cluster.at(1).kill9();
        const auto result = round.get();
        CHECK(result.exit_code == 1);
        CHECK_THAT(result.output + result.error_output, Catch::Contains("did not finish its part"));
        CHECK(ids(conducts).size() == before + 1);
    }
};

}  // namespace

TEST_CASE("a cluster has one backup by schedule, verified and kept on every node") {
    Webhook webhook;
    // Three nodes: Khepri needs a majority when one is down.
    Cluster cluster(
        3, {.configuration = "hot_backup.retention.keep_last = 2\nhot_backup.notify.url = " +
                             webhook.origin() + "\n"});
    std::vector<Broker*> nodes{&cluster.at(0), &cluster.at(1), &cluster.at(2)};
    std::ranges::sort(nodes, {}, &Broker::node);
    auto& conducts = *nodes.front();
    auto& follows = *nodes.back();

    const auto due = std::time(nullptr) + 10;
    for (const auto* node : nodes) {
        set(*node, "schedule", '"' + schedule_due_at(due) + '"');
        REQUIRE(is_idle(*node));  // the request also makes the node plan
    }
    REQUIRE(std::time(nullptr) < due);
    expect_backups(cluster, 1);
    CHECK(backups(follows.repository())[0]["coordinator"] == conducts.node());
    wait_for("the other node to leave it to the first",
             [&] { return count(follows.log(), "is due: " + conducts.node() + " runs it") == 1; });
    CHECK(nlohmann::json::parse(webhook.next().body)["node"] == conducts.node());
    CHECK(webhook.received().size() == 1);

    // Down when the next is due, and all started together.
    cluster.kill9();
    miss_scheduled_backup(nodes);
    for (auto* node : nodes) {
        node->start();
    }
    for (auto* node : nodes) {
        node->await();
    }
    cluster.wait_until_whole();
    expect_backups(cluster, 2);

    // The retention is that of each node.
    CHECK(run_now(follows) == "done");
    expect_backups(cluster, 2);
    CHECK(backups(follows.repository())[1]["coordinator"] == follows.node());

    const auto prune_as_configured = [&] {
        return run_cli({"prune", "--configured", "--json", "-n", conducts.node()},
                       conducts.client_options());
    };
    CHECK(prune_as_configured().line("summary").at("removed").empty());

    // Nothing goes anywhere while a part is not known to be intact.
    const TempDir files;
    damage_what_is_verified(follows, files / "program");
    CHECK(run_now(conducts) == "failed");
    expect_last_failure(conducts, "the part of " + follows.node());
    CHECK(prune_as_configured().exit_code == 1);
    CHECK(ids(conducts).size() == 3);
    set(follows, "executable", "\"" + cli_path().string() + "\"");

    // What a node has no room for is no backup.
    set(follows, "min_free_space", "1 bsl 60");
    CHECK(run_now(conducts) == "failed");
    expect_last_failure(conducts, "min_free_space");
    expect_last_failure(conducts, follows.node());
    set(follows, "min_free_space", "0");

    const auto listed = ids(conducts);
    set(conducts, "schedule_allow_missing", "false");
    follows.kill9();
    CHECK(run_now(conducts) == "failed");
    expect_last_failure(conducts, follows.node() + " is down or unreachable");
    CHECK(ids(conducts) == listed);
    set(conducts, "schedule_allow_missing", "true");
    CHECK(run_now(conducts) == "done");
    CHECK(backups(conducts.repository()).back()["missing"][0]["node"] == follows.node());
    set(conducts, "schedule_scope", "node");
    CHECK(run_now(conducts) == "done");
    CHECK(backups(conducts.repository()).back()["kind"] == "full");
}

TEST_CASE("a member that lacks space applies its retention, although the backup fails") {
    const Cluster cluster(2);
    const Broker& conducts = cluster.at(0);
    const Broker& follows = cluster.at(1);
    REQUIRE(run_now(conducts) == "done");
    REQUIRE(run_now(conducts) == "done");
    wait_for("the verification of the member's part", 60s, [&] {
        return backups(follows.repository()).back().value("verified", nlohmann::json()).is_object();
    });
    const auto newest = ids(follows).back();
    set(follows, "min_free_space", "1 bsl 60");
    set(follows, "retention", "[{keep_last,1}]");
    CHECK(run_now(conducts) == "failed");
    CHECK(ids(follows) == std::vector{newest});

    // With space again, a schedule below a minute makes backups of both, and both prune.
    set(follows, "min_free_space", "0");
    set(conducts, "retention", "[{keep_last,1}]");
    set_hot_backup(conducts, "schedule", "@every 2s");
    for (const Broker* node : {&conducts, &follows}) {
        wait_for("the retention at " + node->node(), 180s, [&] {
            const auto listed = backups(node->repository());
            return !listed.empty() && listed.front()["backup"] > newest &&
                   listed.front()["kind"] == "cluster" && is_verified(listed.front());
        });
    }
}

TEST_CASE("a shared repository is copied although the coordinator has no destination") {
    const TempDir files;
    const Cluster cluster(2);
    const Broker& conducts = cluster.at(0);
    const Broker& follows = cluster.at(1);
    const auto destination = '"' + (files / "copies").string() + '"';
    const auto wait_for_record = [](const Broker& node, const std::string& record) {
        wait_for(record + " at " + node.node(), 120s, [&] {
            return node
                .eval("case rabbit_hot_backup_last_copy:read() of " + record +
                      " -> true; _ -> false end.")
                .is_atom("true");
        });
    };
    set(follows, "repository", '"' + conducts.repository().string() + '"');
    set(follows, "copy_to", destination);
    REQUIRE(run_now(conducts) == "done");
    wait_for_record(follows, "{copied, _, _}");
    CHECK(run_cli({"verify", ids(conducts).back(), "-r", files / "copies"}).exit_code == 0);

    set(conducts, "copy_to", destination);
    REQUIRE(run_now(conducts) == "done");
    wait_for_record(conducts, "{copied, _, _}");
    wait_for_record(follows, "{left_to, _}");
    CHECK(backups(files / "copies").size() == 2);
}

TEST_CASE_METHOD(CommonCopy, "a failed round is retried, and reports its success") {
    retry_the_backup_and_then_a_copy();
    recover_with_a_frequent_schedule();
    lose_a_member_during_a_round();
}

}  // namespace cluster_cases
