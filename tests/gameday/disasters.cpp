#include "tests/gameday/disasters.hpp"

#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace gameday {

using namespace harness;
using hot_backup::now;

namespace {

constexpr auto total_loss_recipe = "Everything is lost";
constexpr auto one_node_recipe = "One node of a cluster is lost";

bool includes_node(const Nodes& nodes, Node node) {
    return std::ranges::find(nodes, node) != nodes.end();
}

void set_kept_backups(Site& site, int count) {
    set_hot_backup(site.at(node_a), "retention.keep_last", std::to_string(count));
}

}  // namespace

// Returns a backup that has messages of every client. The queues have newer ones too.
Backup GameDay::begin(Location location) {
    for (const Node node : {node_c, node_b}) {
        if (!site_.at(node).running()) {
            replace_node(node);
        }
    }
    for (Client& client : clients_) {
        client.start();
    }
    await_traffic();
    auto backup = next_backup(site_, all_nodes, location);
    await_traffic();
    return backup;
}

void GameDay::await_traffic(bool replicated_only) {
    const auto since = now();
    for (Client& client : clients_) {
        if (client.is_replicated() || !replicated_only) {
            wait_for("messages in " + client.workload().queue, time_limit,
                     [&] { return client.ledger().accepted_since(since) >= 3; });
        }
    }
}

void GameDay::audit() {
    for (Client& client : clients_) {
        client.audit();
    }
}

// Call while all nodes are down. The clients keep trying to connect.
void GameDay::expect_state_of(const Backup& backup) {
    for (Client& client : clients_) {
        client.stop();  // it may still be recording a confirm
        client.ledger().allow_loss_since(client.is_transient() ? Timestamp() : backup.started);
        client.ledger().roll_back(backup.finished);
        client.resume();
    }
}

void GameDay::purge_queues() {
    // Retention has no safeguard for a purge: it must cover the time until somebody notices.
    set_kept_backups(site_, 1000);
    const auto backup = begin();
    std::vector<Client*> purged;
    for (Client& client : clients_) {
        if (client.workload().queue == "orders" || client.workload().queue == "payments") {
            client.stop();
            client.purge();
            client.ledger().allow_loss_since(backup.started);
            purged.push_back(&client);
        }
    }
    next_backup(site_, all_nodes);
    for (const Client* client : purged) {
        const auto& queue = client->workload().queue;
        // "If the queue was emptied before the latest backup, use the ID that history prints."
        const auto falls = site_.query(node_a, "history --exact --queue " + queue, "fall");
        REQUIRE_FALSE(falls.empty());
        const std::string id = falls.back().at("restore_from");
        const auto steps = site_.recipe("A queue was purged or deleted", node_a,
                                        {{"orders", queue}, {"latest", id}});
        site_.run_all(node_a, steps.at(0));
    }
    audit();
    set_kept_backups(site_, kept_backups);
}

void GameDay::partition_network() {
    const Nodes majority{node_b, node_a};
    begin(Location::copies);
    site_.isolate(node_c);
    site_.await(majority);
    site_.await({node_c});
    await_traffic(true);
    next_backup(site_, majority);
    const auto before = last_complete_backup(site_, all_nodes);
    // Both sides now have a coordinator.
    attempt_backup(site_, node_c);
    CHECK(parse_backup(site_.query(node_a, "show latest").at(0)).parts == majority.size());
    for (int round = 0; round < kept_backups; ++round) {
        next_backup(site_, majority);
    }
    check_kept(site_, all_nodes, before);
    // Mnesia recovers from a partition only by a restart of one side. An orderly shutdown of that
    // side can hang.
    if (site_.at(node_a).eval("rabbit_feature_flags:is_enabled(khepri_db).").is_atom("false")) {
        site_.at(node_c).power_off();
    }
    site_.reconnect();
    if (!site_.at(node_c).running()) {
        site_.at(node_c).start();
    }
    site_.await(all_nodes);
    audit();
    await_retention(site_);
    // Neither side took the other for a clone.
    CHECK(last_complete_backup(site_, all_nodes).timeline == before.timeline);
}

// Joins an empty node, after the cluster has forgotten the old one.
void GameDay::replace_node(Node node) {
    const tools::Names name{{"rabbit@c", site_.at(node).node()}};
    site_.reconnect();
    const auto joining = site_.recipe(one_node_recipe, node, name).at(1);
    for (const auto& command : joining) {
        site_.run(node, command);
        if (command.starts_with("systemctl start")) {
            site_.at(node).await();
        }
    }
    const auto add_replica = site_.recipe(one_node_recipe, node_a, name).at(2).at(0);
    Result added;
    wait_for("the stream's replicas to catch up", time_limit, [&] {
        added = site_.attempt(node_a, add_replica);
        return added.error_output.find("out_of_sync_replica") == std::string::npos;
    });
    REQUIRE(added.exit_code == 0);
    site_.await(site_.running());
}

void GameDay::lose_one_node() {
    const Nodes survivors{node_b, node_a};
    begin(Location::copies);
    site_.lose_machine(node_c);
    Client& orders = clients_.front();
    orders.stop();
    next_backup(site_, survivors);
    const auto before = last_complete_backup(site_, {node_a});
    const auto location = site_.safe_location();
    const auto with_orders = last_complete_backup(site_, {node_c}, location);
    orders.ledger().allow_loss_since(with_orders.started);
    if (site_.shares_repository()) {
        const std::string restore = "rabbitmq-hot-backup restore latest --queue orders";
        const auto too_early = site_.attempt(node_a, restore);
        CHECK(too_early.exit_code == 1);
        CHECK_THAT(too_early.error_output,
                   Catch::Contains(site_.at(node_c).node() + ", which is down"));
        // The latest backup lacks the queue's node, so the restore turns to an earlier one.
        const auto renamed = site_.attempt(node_a, restore + " --as orders.copy --dry-run");
        CHECK(renamed.exit_code == 1);
        CHECK_THAT(renamed.error_output, Catch::Contains("from backup " + with_orders.id));
    }

    wait_for("new leaders", time_limit, [&] {
        const auto listed = site_.attempt(node_a, "rabbitmqctl list_queues name leader");
        return listed.exit_code == 0 &&
               listed.output.find(site_.at(node_c).node()) == std::string::npos;
    });
    site_.run_all(node_a, site_.recipe(one_node_recipe, node_a).at(0));
    replace_node();
    // A slow operator: retention has run before the classic queue is restored.
    await_retention(site_);
    const auto falls = site_.query(
        node_a, "history --exact --queue orders" + site_.repository_option(node_c, location),
        "fall");
    REQUIRE_FALSE(falls.empty());
    site_.run(node_a, falls.back().at("command"));
    audit();
    check_kept(site_, {node_a}, before);
    CHECK(last_complete_backup(site_, all_nodes).timeline == before.timeline);
    check_kept(site_, {node_c}, with_orders, location);
}

void GameDay::restore_cluster(const Backup& backup) {
    const auto newest = last_complete_backup(site_, all_nodes);
    expect_state_of(backup);
    // "Start all nodes at the same time": each step runs on every machine before the next.
    const auto steps_of = [&](Node node) {
        return site_
            .recipe("The whole cluster is lost", node,
                    {{" ID ", " " + backup.id + " "}, {"rabbit@a", site_.at(node).node()}})
            .at(0);
    };
    for (std::size_t step = 0; step < steps_of(node_a).size(); ++step) {
        for (const Node node : all_nodes) {
            site_.run(node, steps_of(node).at(step));
        }
    }
    site_.await(all_nodes);
    audit();
    await_retention(site_);
    check_kept(site_, all_nodes, newest);
}

void GameDay::lose_whole_cluster() {
    begin();
    for (const Node node : all_nodes) {
        site_.lose_disk(node);
    }
    restore_cluster(last_complete_backup(site_, all_nodes));
}

void GameDay::roll_back() {
    begin();
    const std::string id = site_.query(node_a, "protect latest").at(0).at("backup");
    const auto backup = parse_backup(site_.query(node_a, "show " + id).at(0));
    await_retention(site_);
    for (const Node node : all_nodes) {
        site_.run(node, "systemctl stop rabbitmq-server");
    }
    // "Roll back a cluster as a whole."
    restore_cluster(backup);
    check_kept(site_, all_nodes, backup);
}

// From the bucket, or from the off-site copy of its node. That copy may lag behind `backup`, or be
// ahead of it.
void GameDay::restore_lost_queue(Client& client, const Backup& backup) {
    const Node home = client.workload().home;
    const auto location = site_.safe_location();
    const auto last = last_complete_backup(site_, {home}, location);
    const auto& source = last.id < backup.id ? last : backup;
    client.ledger().allow_loss_since(source.started);
    const auto steps = site_.recipe(one_node_recipe, node_a,
                                    {{"orders", client.workload().queue}, {"latest", source.id}});
    site_.run(node_a, steps.at(3).at(0) + site_.repository_option(home, location));
}

void GameDay::lose_most_of_cluster(const Nodes& lost) {
    const auto earlier = begin(site_.safe_location());
    next_backup(site_, all_nodes);
    Nodes survivors;
    for (const Node node : all_nodes) {
        if (includes_node(lost, node)) {
            site_.lose_machine(node);
        } else {
            site_.lose_disk(node);
            survivors.push_back(node);
        }
    }
    const auto backup = last_complete_backup(site_, survivors);
    expect_state_of(backup);
    for (Client& client : clients_) {
        if (client.is_replicated() && survivors.size() == 1) {
            // A single member may lag behind the majority.
            client.ledger().allow_loss_since(earlier.started);
        }
    }
    constexpr auto heading = "Most of a cluster is lost for good";
    std::string assume_down;
    for (const Node node : lost) {
        assume_down += " --assume-down " + site_.at(node).node();
    }
    for (const Node node : survivors) {
        const tools::Names own{{" ID ", " " + backup.id + " "},
                               {"rabbit@a", site_.at(node).node()}};
        const auto steps = site_.recipe(heading, node, own).at(0);
        for (const auto& step : steps) {
            // A restore cannot tell a machine that does not respond from one that is cut off.
            if (const auto result = site_.attempt(node, step); result.exit_code != 0) {
                REQUIRE_THAT(result.error_output,
                             Catch::Contains("--assume-down " + site_.at(lost.front()).node()));
                site_.run(node, step + assume_down);
            }
        }
    }
    const auto names =
        includes_node(lost, node_b) ? tools::Names{} : tools::Names{{" --lost rabbit@b", ""}};
    // On a busy machine, a boot can take longer than the default.
    site_.run(node_a, site_.recipe(heading, node_a, names).at(1).at(0) + " --wait 5min");
    site_.await(survivors);
    for (Client& client : clients_) {
        if (!client.is_replicated() && includes_node(lost, client.workload().home)) {
            restore_lost_queue(client, backup);
        }
    }
    audit();
    await_retention(site_);
    check_kept(site_, survivors, backup);
}

void GameDay::return_of_lost_nodes() {
    const Nodes lost{node_c, node_b};
    const auto backup = begin(site_.safe_location());
    for (Client& client : clients_) {
        client.stop();
        client.ledger().allow_loss_since(backup.started);
    }
    for (const Node node : lost) {
        site_.at(node).power_off();
    }
    site_.await({node_a});
    site_.run(node_a, site_.recipe("Most of a cluster is lost for good", node_a).at(1).at(0));
    for (const Node node : lost) {
        write_file(site_.at(node).data_directory() / "force_load", "");
        site_.at(node).start();
    }
    site_.await(lost);
    site_.run_all(node_a, {"systemctl stop rabbitmq-server", "systemctl start rabbitmq-server"});
    site_.await({node_a});
    next_backup(site_, {node_a});
    for (const Node node : lost) {
        site_.lose_disk(node);
    }
    for (Client& client : clients_) {
        if (client.is_transient()) {
            client.ledger().allow_loss_since({});
        }
        if (!client.is_replicated() && includes_node(lost, client.workload().home)) {
            restore_lost_queue(client, backup);
        }
    }
    audit();
}

void GameDay::restore_into_new_cluster(const Backup& backup) {
    for (const Node node : all_nodes) {
        site_.at(node).start();
    }
    for (const Node node : all_nodes) {
        site_.at(node).await();
        if (node != node_c) {
            join(site_.at(node), site_.at(node_c).node());
        }
    }
    site_.await(all_nodes);
    const auto recipe = site_.recipe(total_loss_recipe, node_a, site_.offsite_names(node_a));
    site_.run(node_a, recipe.at(1).at(0) + " --yes --source " + backup.id);
}

void GameDay::lose_everything(bool restores_nodes) {
    begin(Location::copies);
    for (const Node node : all_nodes) {
        site_.lose_machine(node);
    }
    site_.reconnect();
    const auto backup = last_complete_backup(site_, all_nodes, Location::copies);
    expect_state_of(backup);
    std::ranges::for_each(clients_, &Client::stop);
    if (restores_nodes) {
        for (const Node node : all_nodes) {
            auto names = site_.offsite_names(node);
            names.insert(names.end(), {{" ID ", " " + backup.id + " "},
                                       {"rabbit@a", site_.at(node).node()},
                                       {"/etc/rabbitmq", site_.at(node).directory()}});
            site_.run_all(node, site_.recipe(total_loss_recipe, node, names).at(2));
        }
        for (const Node node : all_nodes) {
            site_.at(node).start();
        }
        site_.await(all_nodes);
    } else {
        restore_into_new_cluster(backup);
    }
    audit();
    next_backup(site_, all_nodes, Location::copies);
    check_kept(site_, all_nodes, backup, Location::copies);
}

void GameDay::play_second_act() {
    narrate("second act");
    SecondAct act{.quorum_queue = "payments", .classic_queue = "orders"};
    for (const Node node : site_.running()) {
        if (site_.copies(node) != site_.copies(node_a)) {
            act.other_copies.push_back(site_.copies(node));
        }
    }
    set_kept_backups(site_, 1000);  // an undo needs the backup before the purge
    second_act(site_.at(node_a), act);
    set_kept_backups(site_, kept_backups);
}

}  // namespace gameday
