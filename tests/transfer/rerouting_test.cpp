// `restore --via-exchange` and `restore --to-origin`, as an operator runs them.
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace rerouting_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Words = std::vector<std::string>;

struct Scene {
    harness::Broker& broker = source_broker();
    harness::AmqpClient client{broker.amqp_port()};
    harness::TempDir directory;
    std::filesystem::path repository = directory.path() / "repository";
    std::string into = broker.node();

    void back_up() const { REQUIRE(harness::create_backup(broker, repository).exit_code == 0); }

    harness::CliResult restore(int status, const std::string& queue, Words words) const {
        words.insert(words.begin(),
                     {"restore", "latest", "--repository", repository, "--into", into, "--json",
                      "--scratch", directory.path(), "--queue", "//" + queue});
        if (into == broker.node()) {
            words.insert(words.end(), {"--cookie-file", broker.cookie_file()});
        }
        auto result = harness::run_cli(words, {broker.client_environment()});
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == status);
        return result;
    }

    // "EXCHANGE KEY BODY" of each message.
    Words take(const std::string& queue, std::optional<std::size_t> of_stream = {}) const {
        Words found;
        for (const auto& message : consume_all(broker, "/", queue, of_stream)) {
            found.push_back(message.exchange + " " + message.routing_key + " " + message.body);
        }
        if (!of_stream) {
            await_settled(broker, queue);
        }
        return found;
    }
};

TEST_CASE("--via-exchange follows the live bindings, and names unroutable messages") {
    Scene scene;
    auto& client = scene.client;
    client.declare_exchange("via", "topic");
    client.declare_queue("via.old");
    client.bind_queue("via.old", "via", "#");
    for (const auto* key : {"eu.1", "us.2", "eu.3", "asia.4"}) {
        client.publish("via", key, "m");
    }
    scene.back_up();
    client.delete_queue("via.old");
    client.declare_queue("via.eu", of_type("quorum"));
    client.bind_queue("via.eu", "via", "eu.*");
    client.declare_queue("via.west");
    client.bind_queue("via.west", "via", "eu.*");
    client.bind_queue("via.west", "via", "us.*");

    CHECK(scene.restore(1, "via.old", {"--via-exchange", "--dry-run"})
              .line("summary")
              .at("unroutable") == 1);
    CHECK(count(scene.broker, "/", "via.eu") == 0);
    CHECK_THAT(scene.restore(1, "via.old", {"--via-exchange"}).output,
               Catch::Contains("1 unroutable message (4)"));
    // Repeating the command neither duplicates messages nor hides the one that is left.
    scene.restore(1, "via.old", {"--via-exchange"});
    client.bind_queue("via.west", "via", "asia.*");
    CHECK_THAT(scene.restore(1, "via.old", {"--via-exchange"}).output,
               Catch::Contains("bindings have changed"));
    scene.restore(0, "via.old", {"--via-exchange", "--message", "4", "--missing"});
    CHECK(scene.take("via.eu") == Words{"via eu.1 m", "via eu.3 m"});
    CHECK(scene.take("via.west") ==
          Words{"via eu.1 m", "via us.2 m", "via eu.3 m", "via asia.4 m"});

    client.declare_exchange("via.named", "fanout");
    const auto type = harness::queue_types().back();
    client.declare_queue("via.last", of_type(type));
    client.bind_queue("via.last", "via.named", "");
    scene.restore(0, "via.old", {"--via-exchange=via.named", "--routing-key", "us.*"});
    CHECK(scene.take("via.last", type == "stream" ? std::optional<std::size_t>(1) : std::nullopt) ==
          Words{"via.named us.2 m"});

    client.declare_queue("via.short", {.arguments = {{"x-max-length", {std::int32_t{4}}}}});
    client.bind_queue("via.short", "via.named", "");
    client.publish("", "via.short", "live");
    CHECK_THAT(scene.restore(1, "via.old", {"--via-exchange=via.named"}).output,
               Catch::Contains("--allow-eviction"));
    CHECK(scene.take("via.short") == Words{" via.short live"});
    for (const auto* queue : {"via.eu", "via.west", "via.last", "via.short"}) {
        client.delete_queue(queue);
    }
}

TEST_CASE("--via-exchange fails if messages expire into a missing dead letter exchange") {
    Scene scene;
    fill(scene.broker, "/", "expiry.source", "classic", 2);
    scene.back_up();
    scene.client.declare_exchange("expiry", "fanout");
    scene.client.declare_queue(
        "expiry.target", {.arguments = {{"x-message-ttl", {0}},
                                        {"x-dead-letter-exchange", {std::string("absent")}}}});
    scene.client.bind_queue("expiry.target", "expiry", "");
    CHECK_THAT(scene.restore(1, "expiry.source", {"--via-exchange=expiry"}).output,
               Catch::Contains("dropped 2 messages"));
    scene.client.delete_queue("expiry.target");

    // The definitions do not include this queue.
    scene.client.declare_queue("expiry.exclusive", {.durable = false, .exclusive = true});
    scene.client.bind_queue("expiry.exclusive", "expiry", "");
    scene.restore(0, "expiry.source", {"--via-exchange=expiry"});
    CHECK(scene.client.get("expiry.exclusive") == body(0));
    scene.client.delete_queue("expiry.source");
}

TEST_CASE("--to-origin returns each dead letter to its queue, and to no other") {
    Scene scene;
    auto& client = scene.client;
    client.declare_exchange("origin", "fanout");
    client.declare_queue("origin.dead");
    const Words types{"classic", "quorum"};
    for (const auto& type : types) {
        auto options = of_type(type);
        options.arguments.push_back({"x-dead-letter-exchange", {std::string()}});
        options.arguments.push_back({"x-dead-letter-routing-key", {std::string("origin.dead")}});
        client.declare_queue("origin." + type, options);
        client.bind_queue("origin." + type, "origin", "");
    }
    const std::string job(1000, 'j');
    client.publish("origin", "key", job);
    std::size_t dead = 0;
    for (const auto& type : types) {
        harness::AmqpClient consumer(scene.broker.amqp_port());
        consumer.consume("origin." + type, 1);
        consumer.nack(consumer.next_delivery(1min).value().tag, false);
        ++dead;
        harness::wait_for("the dead letter", 1min,
                          [&] { return count(scene.broker, "/", "origin.dead") == dead; });
    }
    client.publish("", "origin.dead", "never died");
    scene.back_up();

    CHECK_THAT(scene.restore(1, "origin.dead", {"--to-origin"}).output,
               Catch::Contains("message 3: it has no x-death header"));
    if (harness::can_check_quorum_reader()) {
        scene.restore(0, "origin.dead", {"--to-origin", "--missing", "--message", "1-2"});
    }
    for (const auto& type : types) {
        CHECK(scene.take("origin." + type) == Words{"origin key " + job});
    }
    scene.into = "amqp://guest:guest@127.0.0.1:" + std::to_string(scene.broker.amqp_port());
    scene.restore(0, "origin.dead", {"--to-origin", "--default-exchange", "--message", "2"});
    CHECK(scene.take("origin.quorum") == Words{" origin.quorum " + job});

    // The hint names the backup's number, not the position among one destination's messages.
    const auto set_size_limit = [&](const std::string& bytes) {
        return scene.broker.eval("New = " + bytes +
                                 ", {ok, Old} = application:get_env(rabbit, max_message_size), "
                                 "application:set_env(rabbit, max_message_size, New), "
                                 "persistent_term:put(max_message_size, New), Old.");
    };
    const auto size_limit = set_size_limit("500");
    const auto refused =
        scene.restore(1, "origin.dead", {"--to-origin", "--append", "--message", "2-3"});
    set_size_limit(std::to_string(*size_limit.as<std::int64_t>()));
    CHECK_THAT(refused.output, Catch::Contains("all but message 2 of the backup"));

    scene.restore(2, "origin.dead", {"--via-exchange"});
    CHECK(count(scene.broker, "/", "origin.dead") == 3);
    for (const auto* queue : {"origin.classic", "origin.quorum", "origin.dead"}) {
        client.delete_queue(queue);
    }
}

}  // namespace

}  // namespace rerouting_cases
