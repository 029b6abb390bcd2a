// `undo`: its choice of the event, its options, and what keeps it from delivering twice.
#include "tests/harness/administration.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/replay/undo_support.hpp"

#include <csignal>

namespace undo_cases {
namespace {

using namespace replay_tests;
using Catch::Contains;

std::vector<nlohmann::json> events_of(const std::string& name, const std::string& since) {
    auto lines = undo({"--since", since}).lines;
    std::erase_if(lines, [&](const auto& line) {
        return line.at("message_type") != "event" || line.at("name") != name;
    });
    return lines;
}

void fill(AmqpClient& client, const std::string& queue, int messages,
          const std::string& body = "m") {
    for (int number = 0; number < messages; ++number) {
        client.publish("", queue, body + std::to_string(number));
    }
}

nlohmann::json definitions_of(const std::string& vhost) {
    const harness::HttpClient http(site().front().management_port());
    auto all = http.request("GET", "/api/definitions/" + vhost).json();
    all["permissions"] = http.request("GET", "/api/vhosts/" + vhost + "/permissions").json();
    for (auto& list : all) {
        if (list.is_array()) {
            std::sort(list.begin(), list.end());
        }
    }
    return all;
}

}  // namespace

TEST_CASE("undo lists events, and restores the last or the chosen one in order", "[undo]") {
    for (auto& queue : both_types()) {
        const auto first = queue.publish(7);
        queue.purge();
        const auto second = queue.publish(4);
        queue.purge();
        AmqpClient(site().front().amqp_port()).purge_queue(queue.name);
        const auto events = events_of(queue.name, queue.since);
        REQUIRE(events.size() == 2);
        CHECK(events[0].at("kind") == "purge");
        CHECK(events[1].at("messages") == 7);
        CHECK(
            undo({queue.name, "--dry-run", "--no-backup"}).line("queue").at("expected_messages") ==
            4);
        CHECK(drain(queue.name).empty());
        undo_expecting(0, {queue.name, "--as", "copy-of-" + queue.name, "--no-backup"});
        CHECK(drain("copy-of-" + queue.name) == second);
        undo_expecting(0, {queue.name, "--no-backup"});
        CHECK(drain(queue.name) == second);
        undo_expecting(0, {queue.name, "--event", events[1].at("event"), "--no-backup"});
        CHECK(drain(queue.name) == first);
        CHECK(undo_expecting(0, {queue.name}) == 0);
        CHECK(undo_expecting(0, {queue.name, "--again", "--no-backup"}) == 4);
        CHECK(undo_expecting(0, {queue.name, "--again", "--no-backup"}) == 0);
        CHECK(events_of(queue.name, queue.since).at(1).at("undone") == true);
        CHECK(undo({queue.name, "--event", "12345678", "--since", queue.since, "--no-backup"})
                  .exit_code == 1);
    }
}

TEST_CASE("undo completes a plain restore, which points to it", "[undo]") {
    for (auto& queue : both_types()) {
        auto all = queue.publish(2);
        const auto backup = site().back_up();
        std::ranges::move(queue.publish(8), std::back_inserter(all));
        queue.purge();
        const Texts restore{"restore",  backup,   "--queue",
                            queue.name, "--into", site().front().node()};
        CHECK(site().run(restore).line("summary").at("undo").at("has_log") == true);
        const std::string command =
            site()
                .run({"history", "--queue", queue.name, "--since", queue.since})
                .line("summary")
                .at("undo_command");
        const auto result = site().front().shell(command + " --verbose", patience);
        CAPTURE(command, result.output, result.error_output);
        CHECK(result.exit_code == 0);
        CHECK_THAT(result.output, Contains("from the message log") && Contains(": complete"));
        CHECK(drain(queue.name) == all);

        INFO("consumers have taken the messages of the restore");
        queue.publish(3);
        queue.purge();
        auto again = restore;
        again.emplace_back("--append");
        site().run(again);
        drain(queue.name);
        CHECK(undo_expecting(1, {queue.name}) == 3);
    }
}

TEST_CASE("undo tells equal messages apart, and skips those that the queue rejected", "[undo]") {
    LoggedQueue queue("classic", {{"x-max-length", {3000}}, {"x-overflow", {"reject-publish"}}});
    AmqpClient client(site().front().amqp_port());
    client.disable_confirms();
    for (int sent = 0; sent < 3100; ++sent) {
        client.send("", queue.name, sent < 3000 ? "same" : "rejected", {.persistent = false});
    }
    REQUIRE(client.get(queue.name));
    AmqpClient consumer(site().front().amqp_port());
    consumer.consume(queue.name, 3);
    REQUIRE(consumer.next_delivery(patience));
    client.send("", queue.name, "last");
    const harness::HttpClient http(site().front().management_port());
    REQUIRE(http.request("DELETE", "/api/queues/%2F/" + queue.name + "?if-unused=true").status ==
            400);
    client.purge_queue(queue.name);
    CHECK(undo_expecting(0, {queue.name}) == 2997);
    Texts expected(2996, "same");
    expected.emplace_back("last");
    CHECK(drain(queue.name) == expected);
}

TEST_CASE("a queue that no backup defines is undone once it is declared", "[undo]") {
    for (const bool durable :
         {true, site().front().version() >= hot_backup::RabbitmqVersion{4, 3, 0}}) {
        static int declared = 0;
        const auto name = "log.brief" + std::to_string(++declared);
        AmqpClient client(site().front().amqp_port());
        client.declare_queue(name, {.durable = durable});
        fill(client, name, 3);
        client.delete_queue(name);
        CHECK_THAT(undo({name}).line("error").at("hint"), Contains("Declare the queue"));
        client.declare_queue(name, {.durable = durable});
        undo_expecting(0, {name});
        CHECK(drain(name) == Texts{"m0", "m1", "m2"});
    }
}

TEST_CASE("a logged queue that is deleted again after an undo is restored again", "[undo]") {
    for (auto& queue : both_types()) {
        AmqpClient client(site().front().amqp_port());
        client.bind_queue(queue.name, "amq.direct", queue.name);
        auto all = queue.publish(2);
        site().back_up();
        // No backup sees the queue between the first undo and the second deletion.
        for (const auto& arguments :
             {Texts{queue.name, "--no-backup"}, Texts{queue.name}, Texts{queue.name}}) {
            site().await_links();
            queue.remove();
            site().back_up();
            CHECK(undo_expecting(0, arguments) == all.size());
            client.publish("amq.direct", queue.name, all.emplace_back("routed"));
        }
        CHECK(drain(queue.name) == all);
    }
}

TEST_CASE("a drop is not called a purge, and a small one does not hide a large one", "[undo]") {
    const auto since = moment();
    AmqpClient client(site().front().amqp_port());
    client.declare_queue("dropped");
    fill(client, "dropped", 30);
    site().back_up();
    // With a consumer, the counters cannot show which messages were purged.
    const auto consume_and_purge = [&] {
        REQUIRE(client.get("dropped"));
        client.purge_queue("dropped");
    };
    consume_and_purge();
    fill(client, "dropped", 2, "new");
    site().back_up();
    consume_and_purge();
    const auto events = events_of("dropped", since);
    REQUIRE(events.size() == 1);
    CHECK(events[0].at("kind") == "drop");
    const std::string id = events[0].at("event");
    CHECK_THAT(undo({"dropped", "--no-backup"}).line("error").at("hint"),
               Contains("--event " + id));
    CHECK(undo_expecting(1, {"dropped", "--event", id, "--no-backup", "--yes"}) == 30);
    site().back_up();
    drain("dropped");
    CHECK(undo_expecting(1, {"dropped"}) == 0);
}

TEST_CASE("an interrupted undo resumes, and a concurrent one is refused", "[undo]") {
    LoggedQueue queue("classic");
    const auto all = queue.publish(60, std::string(50'000, '.'));
    queue.purge();
    site().back_up();
    harness::Process slow(
        harness::cli_path(),
        {"undo", queue.name, "--no-backup", "--rate-limit", "1MB", "--node", site().front().node(),
         "--repository", site().front().repository(), "--key-file", site().directory() / "key",
         "--scratch", site().directory()},
        site().front().client_options());
    harness::wait_for("the first messages", patience,
                      [&] { return harness::depth_of(site().front(), queue.name) > 0U; });
    slow.signal(SIGSTOP);
    CHECK(undo({queue.name, "--no-backup"}).exit_code == 11);
    slow.signal(SIGKILL);
    slow.wait();
    undo_expecting(0, {queue.name, "--no-backup"});
    CHECK(drain(queue.name) == all);
}

TEST_CASE("undo restores a vhost and an exchange, also through rabbitmqctl", "[undo]") {
    auto& node = site().front();
    harness::add_vhost(node, "shop");
    harness::set_policy(node, {"shop", "unused", "^temporary", R"({"max-length": 5})"});
    {
        AmqpClient client(node.amqp_port(), "shop");
        for (const auto* exchange : {"in", "events", "out", "unbound"}) {
            client.declare_exchange(exchange, "topic");
        }
        client.bind_exchange("events", "in", "#");
        client.bind_exchange("out", "events", "#");
        client.declare_queue("log.a/b", transfer_tests::of_type("classic"));
        client.declare_queue("quorum", transfer_tests::of_type("quorum"));
        client.bind_queue("log.a/b", "events", "#");
        client.bind_queue("quorum", "out", "#");
        site().roll_over();
        site().back_up();
        client.publish("in", "key", "after the backup");
    }
    const auto before = definitions_of("shop");
    const auto delete_shop = [&] {
        REQUIRE(harness::HttpClient(node.management_port())
                    .request("DELETE", "/api/vhosts/shop")
                    .status == 204);
    };
    delete_shop();
    CHECK(undo_expecting(0, {"--vhost", "shop"}) == 2);
    CHECK(definitions_of("shop") == before);
    CHECK(drain("log.a/b", "shop") == Texts{"after the backup"});
    CHECK(drain("quorum", "shop") == Texts{"after the backup"});
    CHECK(undo_expecting(0, {"--vhost", "shop"}) == 0);
    CHECK(undo_expecting(0, {"shop/log.a/b", "--no-backup"}) == 0);

    AmqpClient(node.amqp_port(), "shop").delete_exchange("events");
    CHECK_THAT(node.rabbitmqctl({"hot_backup_undo", "--since", moment()}),
               Contains("exchange shop/events"));
    CHECK_THAT(node.rabbitmqctl({"hot_backup_undo", "--vhost", "shop", "--exchange", "events",
                                 "--no-backup", "--dry-run"}),
               Contains("Nothing was changed"));
    CHECK_THAT(node.rabbitmqctl(
                   {"hot_backup_undo", "--vhost", "shop", "--exchange", "events", "--no-backup"}),
               Contains("4 definitions"));
    CHECK(definitions_of("shop") == before);

    INFO("the application has declared some of it again");
    AmqpClient(node.amqp_port(), "shop").publish("in", "key", "again");
    site().back_up();
    delete_shop();
    harness::add_vhost(node, "shop");
    AmqpClient(node.amqp_port(), "shop").declare_queue("log.a/b");
    CHECK(undo_expecting(0, {"--vhost", "shop"}) == 2);
    CHECK(drain("quorum", "shop") == Texts{"again"});
}

}  // namespace undo_cases
