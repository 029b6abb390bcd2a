// --keep-deadlines, --overdue, and what else a queue that dead-letters needs. tests/applications
// measures the times.
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/death_history.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/vhost_scene.hpp"

namespace deadlines_cases {
namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using Clock = std::chrono::steady_clock;

constexpr std::int32_t hour = 3'600'000;

struct DelayScene : VhostScene {
    DelayScene() {
        if (broker.version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
            harness::skip("quorum queues have TTLs from RabbitMQ 3.10 on");
        }
        auto channel = client();
        channel.declare_exchange("in", "fanout");
        channel.declare_exchange("out", "direct");
        channel.declare_queue("work", of_type("quorum"));
        channel.bind_queue("work", "out", "key");
    }

    // The queue has its type as its name.
    void declare_delay(const std::string& type,
                       harness::AmqpTable arguments = {{"x-message-ttl", {hour}}}) const {
        arguments.insert(arguments.end(),
                         {{"x-queue-type", {type}}, {"x-dead-letter-exchange", {"out"}}});
        client().declare_queue(type, {.arguments = arguments});
        client().bind_queue(type, "in", "");
    }

    void await_count(const std::string& queue, std::size_t messages) const {
        harness::wait_for("the messages of " + queue,
                          [&] { return count(broker, vhost, queue) == messages; });
    }

    // Both delay queues get a message that is in the backup, and has expired since. Consumers hold
    // it until then, however long the backup takes.
    void back_up_overdue() const {
        {
            auto classic = client();
            auto quorum = client();
            classic.consume("classic", 1);
            quorum.consume("quorum", 1);
            publish("in", "key", {.expiration = "500"});
            REQUIRE((classic.next_delivery(1min) && quorum.next_delivery(1min)));
            back_up();
        }
        await_count("work", 2);
    }

    void use_amqp(const std::string& user) {
        into = "amqp://" + user + ":guest@127.0.0.1:" + std::to_string(broker.amqp_port());
    }
};

}  // namespace

TEST_CASE_METHOD(DelayScene, "a message keeps its due time through repeated restores") {
    const std::string type = GENERATE("classic", "quorum");
    declare_delay(type);
    // A dead letter has a stored form.
    client().declare_queue("first", {.arguments = {{"x-message-ttl", {0}},
                                                   {"x-dead-letter-exchange", {"in"}},
                                                   {"x-dead-letter-routing-key", {"key"}}}});
    const auto begun = Clock::now();
    publish("", "first");
    publish("in", "key");
    await_count(type, 2);
    for (int round = 0; round < 2; ++round) {
        back_up();
        client().delete_queue(type);
        CHECK_THAT(restore({"--no-keep-deadlines", "--dry-run"}), Contains("delays start again"));
        CHECK_THAT(restore(), !Contains("again"));
        CHECK_THAT(restore({"--missing"}), Contains("2 already there"));
    }
    const auto restored = consume_all(broker, vhost, type);
    REQUIRE(restored.size() == 2);
    for (const auto& message : restored) {
        const auto waited =
            1ms *
            (hour -
             std::stoi(hot_backup::BasicProperties::decode(message.properties).expiration.value()));
        CHECK(waited > 0ms);
        CHECK(waited < Clock::now() - begun);
    }
}

TEST_CASE_METHOD(DelayScene, "a queue that has had consumers gets no added expiration") {
    const std::string type = GENERATE("classic", "quorum");
    declare_delay(type);
    publish("in", "key");
    // As with the management plugin, for the channels that open meanwhile.
    broker.eval("application:set_env(rabbit, collect_statistics, fine).");
    const auto consumed = consume_all(broker, vhost, type);
    broker.eval("application:set_env(rabbit, collect_statistics, none).");
    REQUIRE(consumed.size() == 1);
    await_count(type, 0);
    publish("in", "key");
    publish("in", "key", {.expiration = "7200000"});
    publish("in", "key", {.expiration = "1800000"});
    back_up();
    recreate_vhost();
    CHECK_THAT(restore(), Contains("the TTL of 2 messages starts again"));
    const auto restored = consume_all(broker, vhost, type);
    REQUIRE(restored.size() == 3);
    const auto expiration_of = [&](std::size_t position) {
        return hot_backup::BasicProperties::decode(restored[position].properties).expiration;
    };
    CHECK_FALSE(expiration_of(0));
    CHECK(expiration_of(1) == "7200000");
    CHECK(std::stoi(expiration_of(2).value()) < 1'800'000);
}

TEST_CASE_METHOD(DelayScene,
                 "an overdue message is dead-lettered at once only if its target takes it") {
    declare_delay("classic");
    declare_delay("quorum");
    back_up_overdue();
    recreate_vhost();
    CHECK_THAT(restore({"--keep-deadlines"}), !Contains("again"));
    for (await_count("work", 2); const auto& message : consume_all(broker, vhost, "work")) {
        CHECK_THAT(message.properties,
                   Contains(std::string("original-expirationS\0\0\0\1", 24) + "1"));
    }
    client().delete_queue("work");
    client().declare_queue(
        "other", {.arguments = {{"x-max-length", {0}}, {"x-overflow", {"reject-publish"}}}});
    client().bind_queue("other", "out", "another key");
    CHECK_THAT(restore({"--append", "--queue", "classic"}),
               Contains("1 message has expired, and stays in the backup"));
    CHECK(count(broker, vhost, "classic") == 0);
    client().bind_queue("other", "out", "key");
    CHECK_THAT(restore({"--append", "--queue", "quorum"}),
               Contains("queue other, is full or down"));
}

TEST_CASE_METHOD(DelayScene,
                 "a waiting dead letter is not restored behind messages that are not due") {
    declare_delay("quorum", {{"x-message-ttl", {hour}},
                             {"x-overflow", {"reject-publish"}},
                             {"x-dead-letter-strategy", {"at-least-once"}}});
    publish("in", "unrouted", {.expiration = "0"});
    publish("in", "key");
    await_count("quorum", 1);
    back_up();
    client().delete_queue("quorum");
    client().bind_queue("work", "out", "unrouted");
    restore({"--keep-deadlines"});
    await_count("work", 1);
    CHECK_THAT(restore({"--append"}), Contains("may be late"));
}

TEST_CASE_METHOD(DelayScene, "--overdue gives each target exactly the dead letters that it lacks") {
    declare_delay("classic");
    declare_delay("quorum");
    client().declare_queue("intact");
    client().bind_queue("intact", "out", "key");
    back_up_overdue();
    await_count("intact", 2);
    client().purge_queue("work");
    restore({"--overdue"});
    restore({"--overdue"});
    CHECK(count(broker, vhost, "intact") == 2);
    std::multiset<std::string> origins;
    for (const auto& message : consume_all(broker, vhost, "work")) {
        CHECK(message.exchange == "out");
        CHECK_FALSE(hot_backup::BasicProperties::decode(message.properties).expiration);
        origins.insert(hot_backup::find_dead_letter_origin(message.properties).value().queue);
    }
    CHECK(origins == std::multiset<std::string>{"classic", "quorum"});

    publish("in", "key");
    back_up();
    client().purge_queue("classic");
    CHECK_THAT(restore({"--overdue"}), Contains("no message has expired"));
}

TEST_CASE_METHOD(DelayScene,
                 "over AMQP a delay queue keeps its routing keys, or gets no messages") {
    declare_delay("classic");
    declare_delay("quorum");
    back_up_overdue();
    recreate_vhost();
    use_amqp("guest");
    restore();
    await_count("work", 2);
    CHECK_THAT(
        erlang::to_string(broker.eval(
            R"([X || {_, _, _, <<"hot-backup", _/binary>> = X} <- rabbit_exchange:list_names()].)")),
        Catch::Equals("[]"));

    harness::add_user(broker, "narrow", "guest");
    broker.eval(
        R"(ok = rabbit_auth_backend_internal:set_permissions(<<"narrow">>, <<"scene">>, <<"^[^h]">>, <<".*">>, <<".*">>, <<>>).)");
    use_amqp("narrow");
    CHECK_THAT(restore({"--append"}, 1), Contains("^hot-backup-restore-"));
    CHECK(count(broker, vhost, "classic") == 0);

    // The keys are not needed where all take the same path.
    client().delete_exchange("out");
    client().declare_exchange("out", "topic");
    client().bind_queue("work", "out", "#");
    publish("in", "key");
    back_up();
    client().purge_queue("classic");
    CHECK_THAT(restore({"--append", "--default-exchange", "--queue", "classic"}),
               Contains("keeps the keys was refused"));
    CHECK(count(broker, vhost, "classic") == 1);
}

TEST_CASE_METHOD(DelayScene, "a queue's lease is renewed after its last message") {
    declare_delay("quorum", {{"x-message-ttl", {hour}}, {"x-expires", {hour + 10'000}}});
    publish("in", "key");
    const auto commands = [] {
        return target_broker()
            .eval(
                R"({ok, {{Index, _}, _}, _} = ra:local_query({scene_quorum, node()}, fun(_) -> ok end), Index.)")
            .as_unsigned()
            .value();
    };
    std::uint64_t before = 0;
    transfer({"scene/quorum"},
             {.callbacks = {.progress = [&](std::uint64_t) { before = commands(); }}});
    // The publisher's registration, its message and its exit; the renewal's subscription and
    // cancellation.
    CHECK(commands() >= before + 5);
    CHECK(count(target_broker(), vhost, "quorum") == 1);
}

TEST_CASE_METHOD(VhostScene,
                 "--to-origin reads the error headers of NServiceBus, MassTransit and Spring") {
    auto channel = client();
    for (const auto* queue : {"error", "sales", "submit order", "billing"}) {
        channel.declare_queue(queue);
    }
    channel.declare_queue("retry", {.arguments = {{"x-message-ttl", {0}},
                                                  {"x-dead-letter-exchange", {""}},
                                                  {"x-dead-letter-routing-key", {"error"}}}});
    channel.bind_queue("billing", "amq.topic", "invoice.*");
    channel.bind_queue("sales", "amq.topic", "invoice.both");
    publish("", "retry", {.headers = {{"NServiceBus.FailedQ", {"sales"}}}});
    publish("", "error",
            {.headers = {
                 {"MT-Fault-InputAddress", {"rabbitmq://host/scene/submit%20order?bind=a/b"}}}});
    for (const auto* key : {"invoice.new", "invoice.both"}) {
        publish("", "error",
                {.headers = {{"x-original-exchange", {"amq.topic"}},
                             {"x-original-routingKey", {key}}}});
    }
    harness::wait_for("the retry", [&] { return count(broker, vhost, "error") == 4; });
    back_up();
    CHECK_THAT(restore({"--queue", "error", "--to-origin"}, 1),
               Contains("1 unroutable message") && Contains("exactly one queue"));
    CHECK(count(broker, vhost, "sales") == 1);
    CHECK(count(broker, vhost, "submit order") == 1);
    CHECK(consume_all(broker, vhost, "billing").at(0).routing_key == "invoice.new");
}

}  // namespace deadlines_cases
