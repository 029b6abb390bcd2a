// The plugin's operations for a standby's follower, with the queues on another node than the
// session: docs/internals/protocol.md, "Standby".
#include "erlang_port/node_channel.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/fields.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace standby_operations_cases {

using namespace harness;
using namespace std::chrono_literals;
using Catch::Contains;
using erlang::binary;
using erlang::integer;

namespace {

const std::string following = R"({"state":"following"})";

erlang::Term flag(bool value) {
    return erlang::atom(value ? "true" : "false");
}

struct Taken {
    std::vector<erlang::Term> ids;
    std::vector<std::uint64_t> priorities;
    std::vector<std::uint64_t> received;
};

class Session {
public:
    explicit Session(const Broker& broker)
        : plugin_(std::make_unique<erlang::NodeChannel>(
              erlang::NodeOptions{.node = broker.node(), .cookie = broker.cookie()})) {}

    std::string look(const std::string& key) {
        const auto view = call(key == "state" ? "standby_look" : "standby_activity", {});
        return hot_backup::MapFields("view", view).text(key);
    }
    void lock(bool preempt = false) { call("standby_lock", {{"preempt", flag(preempt)}}); }
    void write(const std::string& state, bool reset) {
        call("standby_write", {{"state", binary(state)}, {"reset_activity", flag(reset)}});
    }
    std::string count(const std::string& queue) {
        const auto result =
            call("standby_count",
                 {{"queues", erlang::list({erlang::tuple({binary("/"), binary(queue)})})}});
        return erlang::to_string(hot_backup::MapFields("counts", result).list("counts").at(0), 20);
    }
    Taken take(const std::string& queue, std::uint64_t wanted, std::uint64_t held) {
        const auto result =
            on("standby_take", queue, {{"count", integer(wanted)}, {"held", integer(held)}});
        const hot_backup::MapFields fields("taken", result);
        Taken taken;
        for (const auto& message : fields.list("messages")) {
            taken.ids.push_back(*message.element(0));
            taken.priorities.push_back(message.element(1)->as_unsigned().value());
            taken.received.push_back(message.element(2)->as_unsigned().value());
        }
        return taken;
    }
    void settle(const std::string& queue, std::vector<erlang::Term> ids) {
        on("standby_settle", queue, {{"ids", erlang::list(std::move(ids))}});
    }
    void purge(const std::string& queue) { on("standby_purge", queue, {}); }

private:
    erlang::Map call(const std::string& operation, hot_backup::Broker::Pairs arguments) {
        return plugin_.call(operation, hot_backup::make_map(std::move(arguments)), 2min);
    }
    erlang::Map on(const std::string& operation, const std::string& queue,
                   hot_backup::Broker::Pairs arguments) {
        arguments.emplace_back("vhost", binary("/"));
        arguments.emplace_back("queue", binary(queue));
        return call(operation, std::move(arguments));
    }

    hot_backup::Broker plugin_;
};

Cluster& cluster() {
    static Cluster shared(2);
    return shared;
}

// Returns when the queue has confirmed the last one.
void fill(AmqpClient& client, const std::string& queue, int messages) {
    std::uint64_t last = 0;
    for (int number = 1; number <= messages; ++number) {
        last = client.send("", queue, std::to_string(number));
    }
    while (std::get<Confirm>(client.next_event(2min).value()).number != last) {
    }
}

std::unique_ptr<Session> follow(const Broker& broker) {
    auto session = std::make_unique<Session>(broker);
    session->lock(true);
    session->write(following, true);
    return session;
}

}  // namespace

TEST_CASE("a follower takes, holds, acknowledges and purges messages") {
    const std::string type = GENERATE("classic", "quorum");
    const bool single_active = GENERATE(false, true);
    const auto queue = type + (single_active ? "-single" : "");
    CAPTURE(queue);
    AmqpClient client(cluster().at(1).amqp_port());
    client.declare_queue("dead");
    client.declare_queue(queue,
                         {.auto_delete = type == "classic",
                          .arguments = {{"x-queue-type", {type}},
                                        {"x-single-active-consumer", {single_active}},
                                        {"x-expires", {std::int32_t{3'600'000}}},
                                        {"x-dead-letter-exchange", {std::string()}},
                                        {"x-dead-letter-routing-key", {std::string("dead")}}}});
    fill(client, queue, 2100);
    auto session = follow(cluster().at(single_active ? 1 : 0));
    CHECK(session->count(queue) == "2100");
    CHECK(session->count("absent") == "none");

    auto first = session->take(queue, 2000, 0);
    REQUIRE(first.ids.size() == 2000);
    CHECK((first.received.front() > 0) ==
          cluster().at(0).eval("code:which(mc) =/= non_existing.").is_atom("true"));
    CHECK(session->count(queue) == "2100");
    first.ids.erase(first.ids.begin() + 6);
    session->settle(queue, first.ids);
    CHECK(session->count(queue) == "101");
    CHECK_THROWS_WITH(session->take(queue, 1, 0), Contains("has 1 held messages, not 0"));
    CHECK_THROWS_WITH(session->settle(queue, first.ids), Contains("has no held message"));
    session->settle(queue, session->take(queue, 50, 1).ids);
    CHECK(session->count(queue) == "51");
    CHECK(session->look("activity").empty());

    // What a session held is requeued when it ends.
    session = follow(cluster().at(0));
    CHECK(session->take(queue, 0, 0).ids.empty());
    if (single_active) {  // RabbitMQ may refuse basic.get
        session->settle(queue, session->take(queue, 2, 0).ids);
    } else {
        CHECK(client.get(queue) == "7");
        CHECK(client.get(queue) == "2051");
    }
    session->write(following, true);
    CHECK(session->take(queue, 20, 0).ids.size() == 20);
    CHECK(session->take(queue, 2000, 20).ids.size() == 29);
    fill(client, queue, 3);
    session->write(following, true);
    session->purge(queue);
    CHECK(session->count(queue) == "0");
    CHECK(session->count("dead") == "0");
    CHECK(session->take(queue, 5, 0).ids.empty());
}

TEST_CASE("a follower learns the priorities of messages, and outlives a queue that it holds") {
    AmqpClient client(cluster().at(1).amqp_port());
    const QueueOptions options{.arguments = {{"x-max-priority", {std::int32_t{5}}}}};
    client.declare_queue("priorities", options);
    for (const auto priority : {std::uint8_t{2}, std::uint8_t{9}}) {
        client.send("", "priorities", "any", {.priority = priority});
        REQUIRE(client.next_event(2min));
    }
    fill(client, "priorities", 1);
    const auto session = follow(cluster().at(1));
    const auto taken = session->take("priorities", 3, 0);
    CHECK(taken.priorities == std::vector<std::uint64_t>{9, 2, 0});
    session->settle("priorities", {taken.ids.at(1)});
    CHECK(session->count("priorities") == "2");

    client.delete_queue("priorities");
    wait_for("the holder's end", 60s, [] {
        return cluster()
            .at(1)
            .eval("supervisor:which_children(rabbit_hot_backup_standby_sup) =:= [].")
            .is_atom("true");
    });
    client.declare_queue("priorities", options);
    fill(client, "priorities", 1);
    session->write(following, true);
    CHECK(session->take("priorities", 3, 0).ids.size() == 1);
}

TEST_CASE("one session in the cluster has the standby's lock") {
    const auto first = follow(cluster().at(0));
    Session second(cluster().at(1));
    CHECK_THROWS_WITH(second.lock(), Contains("another follower"));
    CHECK_THROWS_WITH(second.purge("any"), Contains("does not hold the standby's lock"));
    CHECK_THROWS_WITH(second.write(following, true), Contains("does not hold the standby's lock"));
    first->write(R"({"state":"stopped"})", false);
    second.lock(true);
    CHECK(second.look("state") == R"({"state":"stopped"})");
    CHECK_THROWS(first->look("state"));
}

TEST_CASE("the state of another broker makes no standby") {
    const auto session = follow(cluster().at(0));
    import_definitions(cluster().at(0), R"({"global_parameters": [{"name": "hot_backup_standby",
        "value": {"state": "following", "standby_identity": "another"}}]})");
    CHECK(session->look("state").empty());
}

TEST_CASE("nothing is removed from a standby that clients have used") {
    Broker& other = cluster().at(1);
    auto session = follow(cluster().at(0));
    const auto boots = session->look("boots");
    {
        AmqpClient client(other.amqp_port());
        client.declare_queue("used");
        CHECK(session->look("activity").empty());
        client.consume("used", 1);
        session->write(following, true);
        CHECK(session->look("activity") == "clients attached 1 consumer");
        client.cancel();
        fill(client, "used", 3);
        CHECK(client.get("used") == "1");
    }
    const std::string used = "clients published 3 messages and consumed 1 message";
    CHECK(session->look("activity") == used);
    CHECK_THROWS_WITH(session->purge("used"), Contains(used));
    CHECK_THROWS_WITH(session->take("used", 1, 0), Contains(used));
    CHECK(session->count("used") == "2");

    integration::enable_only(other, "");
    integration::enable_only(other, "rabbitmq_hot_backup");
    CHECK(session->look("activity") == used);
    CHECK(session->look("boots") == boots);

    other.eval("rabbit:stop().", 2min);
    CHECK_THROWS_WITH(session->purge("used"), Contains(other.node()));
    other.eval("rabbit:start().", 2min);
    cluster().wait_until_whole();
    CHECK(session->look("boots") != boots);
    CHECK_THAT(session->look("activity"), Contains("clients published"));
    session->write(following, true);
    CHECK(session->look("activity").empty());
}

}  // namespace standby_operations_cases
