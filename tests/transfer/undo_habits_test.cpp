// After an undo, the application works as before, whatever its habits are.
#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <regex>

namespace undo_habits_cases {
namespace {

using Catch::Contains;
using harness::AmqpClient;

struct Unlogged {
    harness::Broker& node = harness::shared_broker();

    AmqpClient client() const { return AmqpClient(node.amqp_port()); }
    std::optional<std::size_t> depth(const std::string& queue) const {
        return harness::depth_of(node, queue);
    }

    bool exists(const std::string& queue, const std::string& vhost = "/") const {
        const auto lookup = "catch begin " + harness::lookup_queue(vhost, queue) + " true end.";
        return node.eval(lookup).is_atom("true");
    }

    // Returns all of its output.
    std::string shell(const std::string& line, int status) const {
        const auto result =
            node.shell("export TMPDIR=$HOME; exec 2>&1; " + line, harness::default_deadline);
        CAPTURE(line, result.output);
        REQUIRE(result.exit_code == status);
        return result.output;
    }
    std::string type(const std::string& arguments, int status = 0) const {
        return shell("rabbitmq-hot-backup " + arguments, status);
    }

    // Runs the first line that has a command of our program.
    std::string paste(const std::string& output, int status = 0) const {
        std::smatch match;
        CAPTURE(output);
        REQUIRE(std::regex_search(output, match, std::regex("\n  (.*rabbitmq-hot-backup .*)\n")));
        return shell(match[1], status);
    }

    void fill(const std::string& queue, std::size_t messages, bool persistent = true) const {
        const auto before = depth(queue).value();
        auto publisher = client();
        publisher.disable_confirms();
        for (std::size_t number = 0; number < messages; ++number) {
            publisher.send("", queue, std::to_string(before + number), {.persistent = persistent});
        }
        harness::await_depth(node, queue, before + messages);
    }

    void await_end(const std::string& queue) const {
        harness::wait_for("the end of " + queue, [&] { return !exists(queue); });
    }
};

struct Logged : Unlogged {
    Logged() {
        harness::skip_without_undo_log();
        harness::set_hot_backup(node, "transient_messages", "true");
        harness::set_hot_backup(node, "undo_log", "true");
        harness::await_undo_log(node, "#{problem := none, spool_bytes := B} when B > 0");
    }

    // Returns the option for the time from now on.
    std::string back_up() const {
        type("create");
        return " --since " + hot_backup::to_text(hot_backup::now());
    }
};

}  // namespace

TEST_CASE_METHOD(Unlogged, "a queue gets its routes through non-durable exchanges back") {
    auto application = client();
    application.declare_queue("basket");
    application.declare_exchange("shop", "fanout");
    application.declare_exchange("bus", "direct", {.durable = false});
    application.declare_exchange("unbound", "direct", {.durable = false});
    application.bind_exchange("bus", "shop", "");
    application.bind_queue("basket", "bus", "price");
    type("create");
    CHECK_THAT(type("definitions latest"), Contains("basket") && !Contains("bus"));
    application.delete_queue("basket");
    application.delete_exchange("unbound");

    SECTION("by an undo, while the exchange exists") {
        // Without a log, a deletion is never proven complete.
        CHECK_THAT(type("undo basket --yes", 1), !Contains("lacks a binding"));
    }
    SECTION("by a restore, which declares it") {
        application.delete_exchange("bus");
        CHECK_THAT(type("restore latest --everything --into " + node.node()), !Contains("unbound"));
    }
    SECTION("by a restore over AMQP") {
        application.delete_exchange("bus");
        type("restore latest --queue basket --into amqp://guest:guest@127.0.0.1:" +
             std::to_string(node.amqp_port()));
    }
    application.publish("shop", "price", "new");
    CHECK(application.get("basket") == "new");
    CHECK_NOTHROW(application.declare_exchange("bus", "direct", {.durable = false}));
    application.delete_queue("basket");
}

TEST_CASE_METHOD(Unlogged, "a restore warns and goes on if a non-durable exchange is refused") {
    harness::add_user(node, "restorer", "secret");
    node.eval(R"(rabbit_auth_backend_internal:set_permissions(
        <<"restorer">>, <<"/">>, <<"^cart$">>, <<".*">>, <<".*">>, <<"test">>).)");
    client().declare_queue("cart");
    client().declare_exchange("feed", "fanout", {.durable = false});
    client().bind_queue("cart", "feed", "");
    fill("cart", 3);
    type("create");
    client().delete_queue("cart");
    client().delete_exchange("feed");
    CHECK_THAT(type("restore latest --queue cart --into amqp://restorer:secret@127.0.0.1:" +
                    std::to_string(node.amqp_port())),
               Contains("exchange feed in vhost / is not restored"));
    harness::await_depth(node, "cart", 3);
}

TEST_CASE_METHOD(Logged, "routine deletions are marked, and only a name undoes them") {
    const harness::AmqpTable expires{{"x-expires", {3000}}};
    const std::vector<std::string> routine{"instance", "result", "mqtt-subscription-aqos1"};
    client().declare_queue("orders");
    client().declare_queue("instance", {.auto_delete = true});
    client().declare_queue("mqtt-subscription-aqos1");
    const auto since = back_up();
    client().declare_queue("result", {.arguments = expires});
    for (const auto& queue : routine) {
        fill(queue, 1);
    }
    fill("orders", 3);
    client().purge_queue("instance");
    client().consume("instance", 1);
    client().delete_queue("mqtt-subscription-aqos1");
    client().purge_queue("orders");
    await_end("instance");
    await_end("result");

    const auto list = type("undo" + since);
    CHECK_THAT(list, Contains("orders") && Contains("3 routine deletions") && !Contains("result"));
    CHECK_THAT(type("undo --no-backup --verbose" + since), Contains("//result, expired (routine)"));
    CHECK_THAT(type("undo --no-backup --json" + since), Contains(R"("routine":true)"));
    CHECK_THAT(type("undo '*' --dry-run" + since), Contains("3 messages to orders"));
    CHECK_THAT(type("undo --all" + since), Contains("ended routinely"));
    CHECK(depth("orders") == 3U);
    for (const auto& queue : routine) {
        CHECK_FALSE(exists(queue));
    }
    type("undo mqtt-subscription-aqos1");
    CHECK(depth("mqtt-subscription-aqos1") == 1U);
}

TEST_CASE_METHOD(Logged, "an accident is not routine because its queue could end by itself") {
    client().declare_queue("worker", {.auto_delete = true});
    client().declare_queue("weekly", {.arguments = {{"x-expires", {600'000}}}});
    const auto since = back_up();
    fill("worker", 2);
    fill("weekly", 2);
    client().delete_queue("worker");
    harness::set_policy(
        node, {.name = "hasty", .pattern = "^weekly$", .definition = R"({"expires": 1})"});
    await_end("weekly");

    paste(type("undo --all" + since, 1));
    CHECK(depth("worker") == 2U);
    CHECK(depth("weekly") == 2U);
}

TEST_CASE_METHOD(Logged, "--all leaves a vhost's queue that was deleted before --since") {
    harness::add_vhost(node, "crm");
    AmqpClient(node.amqp_port(), "crm").declare_queue("retired");
    AmqpClient(node.amqp_port(), "crm").declare_queue("leads");
    type("create");
    AmqpClient(node.amqp_port(), "crm").delete_queue("retired");
    const auto since = hot_backup::to_text(hot_backup::now());
    node.eval(R"(ok = rabbit_vhost:delete(<<"crm">>, <<"test">>).)");

    type("undo --all --vhost crm --since " + since);
    CHECK(harness::depth_of(node, "leads", "crm") == 0U);
    CHECK_FALSE(exists("retired", "crm"));
}

TEST_CASE_METHOD(Logged, "an excluded queue is named, and does not fail --all") {
    client().declare_queue("cache");
    client().declare_queue("bills");
    harness::set_hot_backup(node, "undo_log.exclude", "^cache$");
    const auto since = back_up();
    fill("bills", 3);
    client().purge_queue("bills");
    CHECK_THAT(type("undo --all" + since), Contains("undo_log.exclude"));
    CHECK(depth("bills") == 3U);
}

TEST_CASE_METHOD(Logged, "an undo names a purge shortly before the last backup") {
    client().declare_queue("twice");
    back_up();
    fill("twice", 50);
    client().purge_queue("twice");
    back_up();
    fill("twice", 2);
    client().purge_queue("twice");
    paste(type("undo twice"));
    CHECK(depth("twice") == 52U);
}

TEST_CASE_METHOD(Logged,
                 "a restart is exact for a long backlog, and an event for transient messages") {
    constexpr std::size_t backlog = 12'000;
    client().declare_queue("sms");
    client().declare_queue("unlimited");
    fill("sms", 30, false);
    const auto since = back_up();
    fill("unlimited", backlog);
    auto consumer = client();
    consumer.consume("unlimited", 0);
    for (std::size_t number = 0; number < backlog; ++number) {
        const auto delivery = consumer.next_delivery(harness::default_deadline).value();
        if (number % 10 == 5) {
            consumer.acknowledge(delivery.tag);
        }
    }
    harness::await_depth(node, "unlimited", backlog / 10 * 9);
    consumer.abandon();
    node.stop();
    node.start();
    client().purge_queue("unlimited");

    type("undo unlimited");
    CHECK(depth("unlimited") == backlog / 10 * 9);
    const auto list = type("undo" + since);
    CHECK_THAT(list, Contains("//sms, transient messages at a restart"));
    CHECK_THAT(type("undo sms --yes", 1), Contains("after the restart"));
    CHECK(depth("sms") == 30U);
}

TEST_CASE_METHOD(Logged, "after a faulty consumer, the advice restores what arrived later too") {
    client().declare_queue("payments", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
    fill("payments", 50);
    back_up();
    fill("payments", 20);
    auto consumer = std::make_optional<AmqpClient>(node.amqp_port());
    consumer->consume("payments", 0);
    for (int number = 0; number < 70; ++number) {
        consumer->acknowledge(consumer->next_delivery(harness::default_deadline).value().tag);
    }
    harness::await_depth(node, "payments", 0);
    consumer.reset();
    CHECK_THAT(paste(type("undo payments", 1)), !Contains("partial"));
    harness::await_depth(node, "payments", 70);
}

TEST_CASE_METHOD(Logged, "undo stays exact after retention has thinned the backups") {
    using Bodies = std::vector<std::string>;
    const std::vector<std::string> types{"classic", "quorum"};
    std::map<std::string, Bodies> ledger;
    unsigned published = 0;
    auto application = client();
    const auto publish = [&](std::initializer_list<const char*> roles, unsigned messages) {
        for (const auto& kind : types) {
            for (const char* role : roles) {
                for (unsigned left = messages; left > 0; --left) {
                    const auto body = std::to_string(published++);
                    application.publish("", kind + role, body);
                    ledger[kind + role].push_back(body);
                }
            }
        }
    };
    const auto consume_all = [&](const std::string& queue) {
        Bodies bodies;
        while (auto body = application.get(queue)) {
            bodies.push_back(std::move(*body));
        }
        CAPTURE(queue);
        CHECK(bodies == std::exchange(ledger[queue], {}));
    };
    // Each backup has a backlog that is gone in the next one, and follows a routine expiry.
    const auto expire_one = [&] {
        const auto queue = "result." + std::to_string(published);
        application.declare_queue(queue, {.arguments = {{"x-expires", {500}}}});
        application.publish("", queue, "unread");
        harness::wait_for("the expiry", [&] { return !exists(queue); });
    };
    const auto work = [&](unsigned backups) {
        for (; backups > 0; --backups) {
            for (const auto& kind : types) {
                consume_all(kind + "-busy");
            }
            publish({"-busy"}, 12);
            expire_one();
            back_up();
        }
    };
    for (const auto& kind : types) {
        for (const char* role : {"-busy", "-purged", "-deleted"}) {
            application.declare_queue(kind + role, {.arguments = {{"x-queue-type", {kind}}}});
        }
    }
    // The first backup has this queue, and retention deletes the record of its expiry.
    std::optional<AmqpClient> reader(std::in_place, node.amqp_port());
    reader->declare_queue("result.first", {.arguments = {{"x-expires", {3000}}}});
    reader->consume("result.first", 1);
    application.publish("", "result.first", "unread");
    const auto since = back_up();
    type("protect latest");
    reader.reset();
    harness::wait_for("the expiry", [&] { return !exists("result.first"); });
    work(2);
    publish({"-purged", "-deleted"}, 15);
    application.declare_exchange("short-lived", "fanout");
    work(3);
    publish({"-purged", "-deleted"}, 5);
    for (const auto& kind : types) {
        application.purge_queue(kind + "-purged");
        application.delete_queue(kind + "-deleted");
    }
    work(4);
    application.delete_exchange("short-lived");
    work(5);

    const auto thin = [&] {
        using namespace hot_backup;
        const auto repository = Repository::open(posix_file_system(), node.repository());
        const Lock lock(repository.file_system(), repository.directory(), "prune");
        const auto plan = plan_prune(repository, {.rules = {.within = std::chrono::minutes(1)},
                                                  .time = now() + std::chrono::hours(23)});
        return prune(repository, lock, plan).removed.size();
    };
    CHECK(thin() >= 6);
    CHECK(thin() == 0);

    CHECK_THAT(type("undo" + since),
               Contains("short-lived") && !Contains("-busy") && !Contains("result."));
    CHECK_THAT(type("undo quorum-busy" + since, 1), !Contains("not covered"));
    type("undo classic-purged");
    type("undo quorum-deleted");
    type("undo --all --yes" + since);
    for (const auto& kind : types) {
        for (const char* role : {"-busy", "-purged", "-deleted"}) {
            consume_all(kind + role);
        }
    }
    type("undo --exchange short-lived");
    CHECK_NOTHROW(application.bind_queue("classic-busy", "short-lived", ""));
}

// It ends the node's data, so it is the last case.
TEST_CASE_METHOD(Unlogged, "after a reset, undo prints the restore and does not obstruct it") {
    client().declare_queue("survivor");
    fill("survivor", 5);
    type("create");
    for (const std::string command : {"stop_app", "reset", "start_app"}) {
        node.rabbitmqctl({command});
    }
    client().declare_queue("survivor");

    const auto answer = type("undo survivor", 1);
    CHECK_THAT(answer, Contains("reset") && !Contains("set_hot_backup"));
    CHECK_THAT(type("restore latest --queue survivor --dry-run --into " + node.node()),
               Contains("5 messages"));
    paste(answer);
    harness::await_depth(node, "survivor", 5);
}

}  // namespace undo_habits_cases
