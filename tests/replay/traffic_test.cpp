// Without a fault, the log has every message and no gap, however the message came and went.
#include "tests/harness/http_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/wait.hpp"
#include "tests/replay/logged_queue.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

#include <atomic>
#include <future>

namespace traffic_cases {
namespace {

using namespace replay_tests;
using nlohmann::json;

void route(LoggedQueue& queue, const std::string& label,
           const std::function<void(const Texts&)>& send) {
    INFO(queue.name << ": " << label.substr(0, 40));
    queue.pass(queue.new_bodies(6, label), send);
}

auto sender(AmqpClient& client, const std::string& exchange, const std::string& key,
            const harness::PublishOptions& options = {}) {
    return [=, &client](const Texts& bodies) {
        for (const auto& body : bodies) {
            client.send(exchange, key, body, options);
        }
    };
}

void call_api(const std::string& method, const std::string& path, const json& body) {
    const auto response = harness::HttpClient(site().front().management_port())
                              .request(method, "/api/" + path, body.dump());
    INFO(path << ": " << response.body);
    REQUIRE(response.status < 300);
}

void pass_by_amqp(LoggedQueue& queue) {
    const auto& name = queue.name;
    queue.pass();
    queue.pass();
    AmqpClient client(site().front().amqp_port());
    client.disable_confirms();
    client.bind_queue(name, "amq.topic", name);
    route(queue, "without confirms", sender(client, "amq.topic", name));
    route(queue, "transient", sender(client, "", name, {.persistent = false}));
    route(queue, "large" + std::string(20'000, '.'), sender(client, "", name));
    route(queue, "BCC",
          sender(client, "", "nowhere", {.headers = {{"BCC", {harness::AmqpArray{{name}}}}}}));
    queue.pass(Texts(20, "equal"), sender(client, "", name));
    client.use_transactions();
    route(queue, "transaction", [&](const Texts& bodies) {
        client.send("", name, "rolled back");
        client.roll_back();
        sender(client, "", name)(bodies);
        client.commit();
    });
}

void pass_by_other_protocols(LoggedQueue& queue) {
    const auto by_script = [&](const std::string& function, std::uint16_t port) {
        route(queue, function, [&](Texts words) {
            words.insert(words.begin(), {harness::source_path("tests/transfer/protocol_clients.py"),
                                         function, std::to_string(port), queue.name});
            const auto result = harness::run("/usr/bin/python3", words, {}, patience);
            INFO(result.error_output);
            REQUIRE(result.exit_code == 0);
        });
    };
    by_script("amqp_publish", site().front().amqp_port());
    by_script("mqtt_publish", site().mqtt_port());
    by_script("stomp_publish", site().stomp_port());
    route(queue, "HTTP", [&](const Texts& bodies) {
        for (const auto& body : bodies) {
            call_api("POST", "exchanges/%2F/amq.default/publish",
                     {{"routing_key", queue.name},
                      {"payload", body},
                      {"payload_encoding", "string"},
                      {"properties", json::object()}});
        }
    });
}

void pass_as_dead_letters(LoggedQueue& queue, const std::string& type,
                          harness::AmqpTable arguments = {}) {
    const auto source = "source." + queue.name + '.' + std::to_string(queue.numbered);
    arguments.insert(arguments.end(), {{"x-queue-type", {type}},
                                       {"x-message-ttl", {1}},
                                       {"x-dead-letter-exchange", {""}},
                                       {"x-dead-letter-routing-key", {queue.name}}});
    AmqpClient client(site().front().amqp_port());
    client.disable_confirms();
    client.declare_queue(source, {.arguments = arguments});
    route(queue, "dead letter of " + type, sender(client, "", source));
    client.delete_queue(source);
}

void pass_by_shovel(LoggedQueue& queue, const std::string& protocol) {
    const auto source = protocol + '.' + queue.name;
    AmqpClient client(site().front().amqp_port());
    client.disable_confirms();
    client.declare_queue(source);
    call_api("PUT", "parameters/shovel/%2F/" + source,
             {{"value",
               {{"src-protocol", protocol},
                {"src-uri", "amqp://"},
                {"src-queue", source},
                {"dest-protocol", protocol},
                {"dest-uri", "amqp://"},
                {"dest-exchange", "amq.topic"},
                {"dest-exchange-key", queue.name}}}});
    route(queue, protocol + " shovel", sender(client, "", source));
    call_api("DELETE", "parameters/shovel/%2F/" + source, {});
}

}  // namespace

TEST_CASE("the messages of every protocol and route are replayed", on_cluster_in_turn(0)) {
    for (auto& queue : both_types()) {
        pass_by_amqp(queue);
        site().roll_over();
        pass_by_other_protocols(queue);
        site().back_up();
        pass_as_dead_letters(queue, "classic");
        pass_as_dead_letters(queue, "quorum");
        pass_as_dead_letters(
            queue, "quorum",
            {{"x-overflow", {"reject-publish"}}, {"x-dead-letter-strategy", {"at-least-once"}}});
        site().roll_over();
        pass_by_shovel(queue, "amqp091");
        if (harness::can_check_from({4, 2, 0}, "a local shovel")) {
            pass_by_shovel(queue, "local");
        }
        site().roll_over();
        site().back_up();
        const auto printed = queue.printed();
        queue.check(printed);
        const auto restored = queue.restored();
        if (queue.type == "quorum" &&
            harness::tested_version() >= hot_backup::RabbitmqVersion{4, 3, 0}) {
            // Messages without a priority overtake those of the AMQP client, which have priority 0.
            CHECK(restored.exit_code == 0);
            CHECK(std::ranges::is_permutation(restored.bodies, printed.bodies));
        } else {
            queue.check(restored);
        }
    }
}

TEST_CASE("backups during traffic neither lose nor repeat a message") {
    auto queues = both_types();
    for (auto& queue : queues) {
        std::atomic<bool> is_done = false;
        auto clients = std::async(std::launch::async, [&] {
            constexpr std::size_t max_messages = 20'000;
            while (!is_done && queue.ledger.size() < max_messages) {
                site().await_links();
                queue.publish(200);
                queue.purge();
            }
        });
        for (int backup = 0; backup < (harness::is_soak() ? 30 : 2); ++backup) {
            site().run({"create", "--node", site().front().node()});
        }
        is_done = true;
        clients.get();
    }
    site().back_up();
    check_printed(queues);
}

TEST_CASE("a restore replays up to now, by a backup of its own", on_cluster_in_turn(3)) {
    site().back_up();
    for (auto& queue : both_types()) {
        queue.pass();
        queue.check(queue.restored());
    }
}

TEST_CASE("messages that expired or exceeded a length limit are replayed", on_cluster_in_turn(0)) {
    Queues queues;
    for (const auto& limits : std::vector<harness::AmqpTable>{
             {{"x-message-ttl", {0}}},
             {{"x-max-length", {3}}},
             {{"x-max-length", {3}}, {"x-overflow", {"reject-publish"}}}}) {
        std::ranges::move(both_types(limits), std::back_inserter(queues));
    }
    for (int backup = 0; backup < 2; ++backup) {
        for (auto& queue : queues) {
            queue.publish(20);
        }
        site().roll_over();
        site().back_up();
    }
    for (const auto& queue : queues) {
        queue.check(queue.restored());
        queue.remove();
    }
}

TEST_CASE("a queue that no backup has seen is replayed", on_cluster_in_turn(2)) {
    site().back_up();
    auto queues = both_types();
    traffic(queues);
    for (auto& queue : queues) {
        queue.publish(5);
        queue.remove();
    }
    site().roll_over();
    site().back_up();
    check_printed(queues);
    for (const auto& queue : queues) {
        queue.check(queue.found({queue.name}));
        const auto refused =
            site().attempt({"restore", "--into", site().front().node(), "--queue", queue.name,
                            "--since", queue.since, "--scratch", site().directory()});
        CHECK_THAT(refused.line("error").dump(),
                   Catch::Contains(queue.name) && Catch::Contains("import"));
    }
}

TEST_CASE("a redeclared queue is replayed with its predecessors", on_cluster_in_turn(1)) {
    auto queues = both_types();
    traffic(queues);
    site().back_up();
    for (int life = 0; life < 2; ++life) {
        for (auto& queue : queues) {
            queue.publish(5);
            queue.remove();
            queue.declare();
        }
        traffic(queues);
    }
    site().back_up();
    check_printed(queues);

    INFO("with the other type");
    std::swap(queues[0].declaration, queues[1].declaration);
    for (auto& queue : queues) {
        queue.pass();
        queue.remove();
        queue.declare();
    }
    traffic(queues);
    site().back_up();
    check_printed(queues);
}

TEST_CASE("a manual backup to another repository takes nothing from the log",
          on_cluster_in_turn(4)) {
    auto queues = both_types();
    site().back_up();
    traffic(queues);
    site().back_up({"--repository", site().directory() / "elsewhere"});
    traffic(queues);
    site().back_up();
    check_printed(queues);
}

TEST_CASE("scheduled backups, their retention and their copies keep the log",
          on_cluster_in_turn(2)) {
    const std::string copies = site().directory() / "copies";
    auto queues = both_types();
    site().set("retention.keep_last", "1");
    site().set("copy_to.retention.keep_last", "1");
    site().set("copy_to", copies);
    for (int backup = 0; backup < 3; ++backup) {
        traffic(queues);
        REQUIRE(schedule_tests::run_now(site().front()) == "done");
        site().await_idle_schedule();
    }
    for (const auto& node : site().nodes()) {
        harness::wait_for("the copies and their retention", patience, [&] {
            return node.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false");
        });
    }
    site().set("copy_to", "none");
    for (const auto& queue : queues) {
        queue.check(queue.restored({"--repository", copies}));
    }

    // This comes last, because so frequent a schedule postpones copies.
    site().set("schedule", "@every 2s");
    for (int round = 0; round < rounds(); ++round) {
        traffic(queues);
    }
    const auto end = moment();
    harness::wait_for("a scheduled backup", patience, [&] {
        return std::ranges::any_of(site().attempt({"list"}).lines, [&](const json& line) {
            return line.value("instant", "") > end;
        });
    });
    site().set("schedule", "none");
    // A paused schedule keeps it on, and the other cases share these nodes.
    site().set("undo_log", "false");
    site().set("retention.keep_last", "none");
    site().await_idle_schedule();
    site().run({"prune", "--keep-last", "1", "--retry-lock", "3min"});
    site().run({"verify", "--all"});
    check_printed(queues);
}

TEST_CASE("the log is encrypted, and a drill leaves it alone", "[single_node]") {
    auto queues = both_types();
    traffic(queues);
    const auto backup = site().back_up({"--compression", "none"});
    CHECK(harness::run("grep", {"-rqE", "log[.](classic|quorum)", site().front().repository()})
              .exit_code == 1);
    traffic(queues);
    site().run({"verify", backup, "--boot", "--rabbitmq-home", harness::rabbitmq_home(),
                "--scratch", site().directory()});
    site().back_up();
    check_printed(queues);
}

}  // namespace traffic_cases
