// When `undo` finds no event, the command that it prints gets the data back.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <regex>

namespace undo_advice_cases {
namespace {

using Catch::Contains;
using harness::AmqpClient;
using harness::Broker;

Broker& node() {
    return harness::shared_broker();
}

// Returns all of its output.
std::string type(const Broker& broker, const std::string& arguments, int status) {
    const auto result = broker.shell("TMPDIR=$HOME rabbitmq-hot-backup " + arguments + " 2>&1",
                                     harness::default_deadline);
    CAPTURE(arguments, result.output);
    REQUIRE(result.exit_code == status);
    return result.output;
}

std::string first_match(const std::string& text, const std::string& pattern) {
    std::smatch match;
    CAPTURE(text, pattern);
    REQUIRE(std::regex_search(text, match, std::regex(pattern)));
    return match[1];
}

std::string suggestion(const std::string& output) {
    return first_match(output, "run:\n  rabbitmq-hot-backup (.*)\n");
}

std::string without_dry_run(const std::string& arguments) {
    return first_match(arguments, "(.*) --dry-run$");
}

std::string back_up(const Broker& broker) {
    return first_match(type(broker, "create", 0), R"((\d{8}T[\d.]+Z))");
}

void fill(AmqpClient& client, const std::string& queue, const std::string& kind, int messages) {
    client.declare_queue(queue, transfer_tests::of_type(kind));
    for (int number = 0; number < messages; ++number) {
        client.publish("", queue, std::to_string(number));
    }
}

std::vector<std::string> take(AmqpClient& client, const std::string& queue, std::size_t messages) {
    const auto depth = harness::depth_of(node(), queue).value();
    std::vector<std::string> bodies;
    while (bodies.size() < messages) {
        bodies.push_back(client.get(queue).value());
    }
    harness::await_depth(node(), queue, depth - messages);
    return bodies;
}

}  // namespace

TEST_CASE("undo and a restore of latest lead to a removed definition") {
    AmqpClient client(node().amqp_port());
    client.declare_queue("paid");
    harness::add_user(node(), "shopapp", "secret");
    const auto id = back_up(node());
    const std::string recipe =
        "restore latest --everything --definitions-only --into " + node().node();
    CHECK_THAT(type(node(), recipe, 0), !Contains("earlier"));
    node().eval(R"(rabbit_auth_backend_internal:delete_user(<<"shopapp">>, <<"test">>).)");

    const auto list = type(node(), "undo", 0);
    CHECK_THAT(list, Contains("user shopapp"));
    CHECK_THAT(type(node(), recipe, 0), Contains(id) && Contains("user shopapp"));
    CHECK_THAT(type(node(), "restore latest --queue paid", 0), !Contains(id));
    const auto event = first_match(list, R"(\n(\w{8}) .*user shopapp)");
    const auto command = suggestion(type(node(), "undo --no-backup shopapp", 1));
    CHECK(command == "undo --event " + event);
    CHECK(suggestion(type(node(), "undo --no-backup " + event, 1)) == command);
    CHECK_THAT(type(node(), "undo --no-backup shopapp --json", 1), Contains(command + '`'));
    CHECK_THAT(type(node(), "undo --no-backup paid", 1), !Contains("shopapp"));
    type(node(), command, 0);
    node().eval(R"({ok, _} = rabbit_auth_backend_internal:lookup_user(<<"shopapp">>).)");
    CHECK_THAT(type(node(), "undo shopapp", 1), !Contains(event));
}

TEST_CASE("undo leads from a wrong name to the purge") {
    harness::skip_without_quorum_reader();
    harness::add_vhost(node(), "shop");
    AmqpClient client(node().amqp_port(), "shop");
    fill(client, "my carts", "quorum", 5);
    client.declare_exchange("events", "fanout");
    back_up(node());
    client.purge_queue("my carts");
    const auto event = first_match(type(node(), "undo", 0), R"(\n(\w{8}) .*my carts)");

    const std::string right = "undo 'shop/my carts'";
    const std::vector<std::pair<std::string, std::string>> mistakes{
        {"'my carts'", right},
        {"'shop/my crats'", right},
        {"'shpo/my carts' --as copy --dry-run", right + " --as copy --dry-run"},
        {event, right + " --event " + event},
        {"other --event " + event, right + " --event " + event},
        {"shop/events", "undo --exchange shop/events"},
        {"shop/events --as copy", "undo --exchange shop/events --dry-run"},
        {"shop --as copy", "undo --vhost shop --dry-run"},
        {"--vhost shpo", "undo --vhost shop"},
        {"--vhost shpo --hold-links", "undo --vhost shop --hold-links"}};
    for (const auto& [typed, meant] : mistakes) {
        CAPTURE(typed);
        CHECK(suggestion(type(node(), "undo --no-backup " + typed, 1)) == meant);
    }
    CHECK_THAT(type(node(), "undo --no-backup unheard-of", 1), Contains("no queue of that name"));

    // The suggestion must not reach a purge that --since has ruled out.
    const auto since = " --since " + hot_backup::to_text(hot_backup::now());
    type(node(), suggestion(type(node(), "undo 'my carts'" + since, 1)), 1);
    CHECK(client.queue_length("my carts") == 0);

    AmqpClient(node().amqp_port()).declare_queue("my carts");
    type(node(), suggestion(type(node(), "undo 'my carts'", 1)), 0);
    CHECK(client.queue_length("my carts") == 5);
}

TEST_CASE("undo leads to the backup with the messages that a client took from a classic queue") {
    AmqpClient client(node().amqp_port());
    fill(client, "bills", "classic", 30);
    const auto id = back_up(node());
    const auto taken = take(client, "bills", 12);
    // A later, small loss neither hides it nor is repeated.
    back_up(node());
    take(client, "bills", 1);

    const auto answer = type(node(), "undo bills", 1);
    CHECK_THAT(answer, Contains("lacks 12 of them") && Contains("Get messages"));
    CHECK_THAT(type(node(), "restore latest --missing --queue bills", 0), Contains(id));
    type(node(), suggestion(answer), 0);
    CHECK_THAT(type(node(), "undo --no-backup bills", 1), Contains("already got messages"));
    take(client, "bills", 17);
    CHECK(take(client, "bills", 12) == taken);
    CHECK(client.queue_length("bills") == 0);
}

TEST_CASE("an earlier purge does not hide the messages that a client took") {
    const std::string kind = GENERATE("classic", "quorum");
    if (kind == "quorum") {
        harness::skip_without_quorum_reader();
    }
    CAPTURE(kind);
    AmqpClient client(node().amqp_port());
    fill(client, kind, kind, 2);
    back_up(node());
    client.purge_queue(kind);
    back_up(node());
    fill(client, kind, kind, 30);
    back_up(node());
    const auto taken = take(client, kind, 12);

    const auto answer = type(node(), "undo --yes " + kind, kind == "quorum" ? 0 : 1);
    CAPTURE(answer);
    const auto command = suggestion(answer);
    // No policy has changed, so undo has restored the purge.
    take(client, kind, 20);
    const auto repeated = type(node(), "undo --no-backup " + kind, kind == "quorum" ? 0 : 1);
    CHECK(suggestion(repeated) == command);
    type(node(), command, 0);
    type(node(), command, 0);
    CHECK(take(client, kind, 12) == taken);
    CHECK(client.queue_length(kind) == 0);
}

TEST_CASE("undo names the transient messages that a backup omitted") {
    AmqpClient client(node().amqp_port());
    client.declare_queue("sms");
    client.send("", "sms", "text", {.persistent = false});
    REQUIRE(client.next_event(harness::default_deadline));
    type(node(), "create --no-transient", 0);
    client.purge_queue("sms");
    CHECK_THAT(type(node(), "undo sms", 1),
               Contains("omitted 1 transient message") && Contains("transient_messages true"));
}

TEST_CASE("undo and a restore of latest name the backups of an earlier host name") {
    AmqpClient old_client(node().amqp_port());
    fill(old_client, "orders", "classic", 3);
    const auto id = back_up(node());
    const Broker renamed({.repository = node().repository()});
    AmqpClient client(renamed.amqp_port());
    fill(client, "orders", "classic", 0);

    const auto answer = type(renamed, "undo orders", 1);
    CHECK_THAT(answer, Contains(node().node()));
    const auto recovery = "restore latest --everything --into " + renamed.node();
    CHECK_THAT(type(renamed, recovery, 2), Contains("ambiguous") && Contains(id));
    CHECK_THAT(type(renamed, "restore latest --queue orders --into " + renamed.node(), 0),
               Contains(id));
    type(renamed, without_dry_run(suggestion(answer)), 0);
    CHECK(client.queue_length("orders") == 3);
    type(renamed, recovery + " --dry-run", 0);

    // A broker that is still backed up only shares the repository.
    back_up(node());
    CHECK_THAT(type(renamed, "undo orders", 1), !Contains("host name"));
}

TEST_CASE("undo leads to a restore if the reader declines the queue") {
    AmqpClient client(node().amqp_port());
    fill(client, "declined", "quorum", 3);
    if (harness::has_quorum_reader()) {
        // RabbitMQ logs it, and then ignores it.
        node().eval(harness::lookup_queue("/", "declined") +
                    "ra:process_command(amqqueue:get_pid(Q), {future_command, 1}, 60000).");
    }
    const auto id = back_up(node());
    client.delete_queue("declined");

    CHECK_THAT(type(node(), "undo declined", 1), Contains("queue declined in vhost /") &&
                                                     Contains("restore ID --queue NAME") &&
                                                     Contains("also repeats"));
    type(node(), "restore " + id + " --queue declined", 0);
    CHECK(take(client, "declined", 3) == std::vector<std::string>{"0", "1", "2"});
}

}  // namespace undo_advice_cases
