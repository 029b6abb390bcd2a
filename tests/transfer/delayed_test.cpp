// Messages that wait in an exchange until they are due.
#include "sidecar/rabbitmq/message/message_properties.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/standby/support.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <chrono>
#include <cstdlib>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

namespace delayed_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using harness::AmqpClient;
using harness::Broker;

constexpr std::int64_t an_hour = 3'600'000;
constexpr std::size_t many = 4000;

// The directory of the real plugin, compiled for the brokers' release, to be used in place of ours.
const char* const real_plugin = std::getenv("HOT_BACKUP_DELAYED_MESSAGE_EXCHANGE");

void start_delaying(const Broker& broker) {
    if (real_plugin != nullptr) {
        broker.eval("true = code:add_pathz(\"" + std::string(real_plugin) +
                    "/ebin\"), ok = rabbit:start_apps([rabbitmq_delayed_message_exchange]).");
    } else {
        broker.eval("{ok, M, B} = compile:file(\"" +
                    harness::source_path("tests/transfer/rabbit_delayed_message.erl") +
                    "\", [binary, return_errors]), {module, M} = code:load_binary(M, \"\", B), "
                    "ok = M:start().");
    }
}

void stop_delaying(const Broker& broker) {
    if (real_plugin != nullptr) {
        broker.eval("rabbit:stop_apps([rabbitmq_delayed_message_exchange]).");
    } else {
        broker.eval(
            "ok = gen_server:stop(rabbit_delayed_message), "
            "rabbit_registry:unregister(exchange, <<\"x-delayed-message\">>).");
    }
}

// The request to suspend is queued before the message's timer starts, so it is handled first.
void suspend_after_next_message(const Broker& broker) {
    broker.eval(R"(ok = sys:install(rabbit_delayed_message, {
        fun(_, {in, {'$gen_call', _, {delay_message, _, _, _}}}, _) ->
               self() ! {system, {spawn(fun() -> ok end), ignored}, suspend},
               done;
           (State, _, _) -> State
        end, none}).)");
}

struct Waiting {
    std::uint64_t messages = 0;
    std::uint64_t first = 0;  // when they are due, in milliseconds
    std::uint64_t last = 0;
};

Waiting waiting(const Broker& broker, const std::string& exchange, const std::string& vhost = "/") {
    const auto found = broker.eval(
        "Table = list_to_atom(\"rabbit_delayed_message\" ++ atom_to_list(node())), "
        "Due = [element(2, Key) || Key <- mnesia:dirty_all_keys(Table), "
        "element(2, element(3, Key)) =:= rabbit_misc:r(<<\"" +
        vhost + "\">>, exchange, <<\"" + exchange +
        "\">>), _ <- mnesia:dirty_read(Table, Key)], "
        "{length(Due), lists:min([1 bsl 60 | Due]), lists:max([0 | Due])}.");
    const auto number = [&](std::size_t n) { return found.element(n)->as_unsigned().value(); };
    return {number(0), number(1), number(2)};
}

harness::PublishOptions delayed_by(std::int64_t milliseconds) {
    return {.headers = {{"x-delay", {milliseconds}}}};
}

// An exchange that delays, and a queue that is bound to it.
void declare(AmqpClient& client, const std::string& exchange, const std::string& queue) {
    client.declare_exchange(exchange, "x-delayed-message",
                            {.arguments = {{"x-delayed-type", {std::string("direct")}}}});
    client.declare_queue(queue);
    client.bind_queue(queue, exchange, queue);
}

// The same scene each time, as a backup gives it.
void fill_exchange(const std::string& exchange, const std::string& queue) {
    AmqpClient client(source_broker().amqp_port());
    client.delete_exchange(exchange);
    declare(client, exchange, queue);
    for (std::size_t n = 0; n < many; ++n) {
        client.send(exchange, queue, body(n), delayed_by(an_hour + static_cast<std::int64_t>(n)));
    }
    wait_for_confirms(client, many);
}

struct CutOff {};

hot_backup::Error error_of(const std::function<void()>& function) {
    try {
        function();
    } catch (const hot_backup::Error& error) {
        return error;
    }
    throw std::logic_error("there was no error");
}

struct Brokers {
    Brokers() {
        static const bool started = [] {
            start_delaying(source_broker());
            start_delaying(target_broker());
            return true;
        }();
        CHECK(started);
    }
};

TEST_CASE("a promotion restores delayed messages without the repository") {
    standby_test::skip_without_standby();
    const Brokers brokers;
    const Broker standby;
    start_delaying(standby);
    harness::add_vhost(source_broker(), "followed");
    harness::allow_guest(source_broker(), "followed");
    AmqpClient client(source_broker().amqp_port(), "followed");
    declare(client, "later", "due");
    client.send("later", "due", "a message", delayed_by(an_hour));
    wait_for_confirms(client, 1);
    {
        const harness::TempDir lost;
        REQUIRE(harness::create_backup(source_broker(), lost / "repository").exit_code == 0);
        standby_test::expect_standby(standby,
                                     {"--once", "-r", lost / "repository", "--vhost", "followed"});
    }
    CHECK(waiting(standby, "later", "followed").messages == 0);
    standby_test::expect_standby(standby, {"promote", "--as-is"});
    CHECK(waiting(standby, "later", "followed").messages == 1);
    client.delete_exchange("later");
    client.delete_queue("due");
    harness::second_act(standby);
}

TEST_CASE("a delayed message comes when it is due, with all that it was published with") {
    const Brokers brokers;
    AmqpClient client(source_broker().amqp_port());
    declare(client, "soon", "due");
    client.declare_queue("hidden");
    client.bind_queue("hidden", "soon", "hidden");
    // What is bound to the exchange keeps the name of the one that the message was published to.
    client.declare_exchange("front", "fanout");
    client.bind_exchange("soon", "front", "");
    harness::PublishOptions options{
        .priority = 3,
        .headers = {{"x-delay", {std::int64_t{-50}}},
                    {"BCC", {harness::AmqpArray{{std::string("hidden")}}}},
                    {"number", {std::int32_t{7}}}},
        .content_type = "text/plain",
        .correlation_id = "correlation",
        .expiration = "86400000",
        .message_id = "id-1",
        .timestamp = 1795332761,
        .user_id = "guest"};
    // One that is not delayed shows how it is to look.
    client.send("front", "due", "a message", options);
    options.headers[0].value = {std::int64_t{50}};
    suspend_after_next_message(source_broker());
    client.send("front", "due", "a message", options);
    wait_for_confirms(client, 2);
    const auto expected = consume_all(source_broker(), "/", "due").at(0);
    // Its time comes before the transfer does.
    harness::wait_for("the due time", 60s, [due = waiting(source_broker(), "soon").first] {
        return source_broker().eval("erlang:system_time(millisecond).").as_unsigned() > due;
    });

    const auto done = transfer({"//due", "//hidden"}, {.delayed = true});
    source_broker().eval("sys:resume(rabbit_delayed_message).");
    REQUIRE(done.plan.delayed.size() == 1);
    CHECK(done.plan.delayed[0].messages == 1);
    REQUIRE(done.outcomes.size() == 3);
    CHECK(done.outcomes[2].messages == 1);
    harness::wait_for("the message", 10s, [] { return count(target_broker(), "/", "due") == 1; });
    const auto found = consume_all(target_broker(), "/", "due").at(0);
    CHECK(found.body == expected.body);
    CHECK(found.exchange == expected.exchange);
    CHECK(found.routing_key == expected.routing_key);
    // The plugin writes the header anew: -50, in four bytes or in eight.
    CHECK_THAT(found.properties, Catch::Contains("x-delay") && Catch::Contains("\xFF\xFF\xFF\xCE"));
    CHECK(hot_backup::without_headers(found.properties, {"x-delay"}) ==
          hot_backup::without_headers(expected.properties, {"x-delay"}));
    // Nobody sees BCC, and yet it counts: beside the one that the queue had, there is this one.
    CHECK(count(target_broker(), "/", "hidden") == 2);
    CHECK(waiting(target_broker(), "soon").messages == 0);
}

TEST_CASE("delayed messages wait for the time that is left; nothing comes twice after a cut",
          "[any_release]") {
    const Brokers brokers;
    const harness::TempDir directory;
    const auto journal = directory.path() / "journal";
    fill_exchange("later", "orders");
    const auto before = waiting(source_broker(), "later");
    Callbacks callbacks;
    callbacks.progress = [](std::uint64_t messages) {
        if (messages == many / 2) {
            throw CutOff{};
        }
    };
    CHECK_THROWS_AS(
        transfer({"//orders"}, {.journal = journal, .callbacks = callbacks, .delayed = true}),
        CutOff);
    const auto done = transfer({"//orders"}, {.journal = journal, .delayed = true});
    CHECK(done.resumed);
    REQUIRE(done.outcomes.size() == 2);
    CHECK(done.outcomes[1].messages == many);
    CHECK(done.outcomes[1].earlier > 0);
    CHECK(done.outcomes[1].doubtful_begin == done.outcomes[1].doubtful_end);
    const auto after = waiting(target_broker(), "later");
    CHECK(after.messages == many);
    // Their times are the old ones, but for the moment in which they are counted anew.
    CHECK(after.first >= before.first);
    CHECK(after.first < before.first + 5000);
    CHECK(after.last >= before.last);
    CHECK(after.last < before.last + 5000);
}

TEST_CASE("delayed messages of single queues are counted, and come on request only") {
    const Brokers brokers;
    fill_exchange("counted", "some");
    const auto left = transfer({"//some"});
    REQUIRE(left.plan.delayed.size() == 1);
    CHECK_FALSE(left.plan.delayed[0].wanted);
    // With Khepri their table is not a part of the metadata, so only a boot can count them.
    const bool khepri = harness::tested_version() >= hot_backup::RabbitmqVersion{4, 2, 0};
    CHECK(left.plan.delayed[0].messages == (khepri ? std::nullopt : std::optional(many)));
    CHECK(waiting(target_broker(), "counted").messages == 0);

    const auto only = transfer({"//some"}, {.delayed_only = true});
    CHECK(only.plan.queues.empty());
    CHECK(waiting(target_broker(), "counted").messages == many);
}

TEST_CASE("a target without the plugin is told which one it needs, and gets its messages then",
          "[any_release]") {
    const Brokers brokers;
    const harness::TempDir directory;
    const Wishes wishes{.journal = directory.path() / "journal", .delayed = true};
    fill_exchange("missed", "others");
    {
        AmqpClient client(source_broker().amqp_port());
        client.publish("", "others", "a message");
    }
    stop_delaying(target_broker());
    const auto error = error_of([&] { transfer({"//others"}, wishes); });
    CHECK_THAT(
        error.what(),
        Catch::Contains("delayed messages of exchange missed in vhost / were not restored") &&
            Catch::Contains("rabbitmq_delayed_message_exchange"));
    // All others are there.
    CHECK(count(target_broker(), "/", "others") == 1);
    start_delaying(target_broker());
    transfer({"//others"}, wishes);
    CHECK(count(target_broker(), "/", "others") == 1);
    CHECK(waiting(target_broker(), "missed").messages == many);
}

TEST_CASE("a vhost comes back from a backup with its delayed messages") {
    const Brokers brokers;
    const auto& broker = source_broker();
    harness::add_vhost(broker, "delays");
    AmqpClient client(broker.amqp_port(), "delays");
    declare(client, "later", "orders");
    for (std::size_t n = 0; n < many; ++n) {
        client.send("later", "orders", body(n), delayed_by(an_hour));
    }
    wait_for_confirms(client, many);
    const harness::TempDir directory;
    const auto repository = directory.path() / "repository";
    const auto created = harness::create_backup(broker, repository);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);

    const auto& target = target_broker();
    const auto run = [&](const std::vector<std::string>& more) {
        std::vector<std::string> all{
            "restore",   "latest",         "--repository",  repository,
            "--into",    target.node(),    "--cookie-file", target.cookie_file(),
            "--scratch", directory.path(), "--json"};
        all.insert(all.end(), more.begin(), more.end());
        return harness::run_cli(all, {target.client_environment()}, 5min);
    };
    const auto planned = run({"--queue", "delays/orders", "--dry-run"});
    INFO(planned.output << planned.error_output);
    REQUIRE(planned.exit_code == 0);
    CHECK(planned.line("delayed")["exchange"] == "later");
    CHECK(planned.line("delayed")["wanted"] == false);
    const auto restored = run({"--vhost", "delays"});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK(restored.line("exchange")["messages"] == many);
    CHECK(restored.line("summary")["delayed"] == many);
    CHECK(restored.line("summary")["messages"] == 0);
    CHECK(waiting(target, "later", "delays").messages == many);
}

}  // namespace

}  // namespace delayed_cases
