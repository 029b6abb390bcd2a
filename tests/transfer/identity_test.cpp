// --missing and --since recognize messages after retries, annotations and restores.
#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace identity_cases {
namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;
using Words = std::vector<std::string>;

// A repository, and a vhost that is deleted at the end.
class Scene {
public:
    explicit Scene(std::string name, hot_backup::RabbitmqVersion oldest = {3, 10, 0})
        : vhost(std::move(name)) {
        if (harness::tested_version() < oldest) {
            harness::skip("this RabbitMQ is too old for the queue readers or the client");
        }
        harness::add_vhost(broker, vhost);
    }
    ~Scene() { CHECK_NOTHROW(broker.eval("rabbit_vhost:delete(<<\"" + vhost + "\">>, <<>>).")); }

    AmqpClient client() const { return AmqpClient(broker.amqp_port(), vhost); }
    std::string url(const std::string& user = "guest") const {
        return "amqp://" + user + "@127.0.0.1:" + std::to_string(broker.amqp_port());
    }

    void publish(const std::string& queue, const std::string& text,
                 const harness::PublishOptions& options = {}) const {
        auto publisher = client();
        wait_for_confirms(publisher, publisher.send("", queue, text, options));
    }
    void back_up() const {
        REQUIRE(harness::create_backup(broker, directory_ / "r").exit_code == 0);
    }

    harness::CliResult run(const std::string& queue, Words arguments) const {
        if (std::ranges::count(arguments, "--into") == 0) {
            arguments.insert(arguments.end(),
                             {"--into", broker.node(), "--cookie-file", broker.cookie_file()});
        }
        arguments.insert(arguments.begin(),
                         {"restore", "--queue", vhost + "/" + queue, "--repository",
                          directory_ / "r", "--scratch", directory_.path(), "--json"});
        return harness::run_cli(arguments, {broker.client_environment()});
    }
    // Returns the output.
    std::string restores(int messages, const std::string& queue, const Words& arguments) const {
        const auto result = run(queue, arguments);
        CAPTURE(queue, arguments, result.output, result.error_output);
        REQUIRE(result.exit_code == 0);
        CHECK(result.line("summary").at("messages") == messages);
        return result.output;
    }

    const harness::Broker& broker = source_broker();
    const std::string vhost;

private:
    harness::TempDir directory_;
};

const std::string whole_period = "--since=1 day ago";

harness::QueueOptions dead_letters_to(const std::string& queue, const std::string& type) {
    auto options = of_type(type);
    options.arguments.push_back({"x-dead-letter-exchange", {std::string()}});
    options.arguments.push_back({"x-dead-letter-routing-key", {queue}});
    return options;
}

}  // namespace

TEST_CASE("identity: a message survives a retry loop") {
    const Scene scene("identity.retry");
    auto worker = scene.client();
    auto retrier = scene.client();
    worker.declare_queue("work", dead_letters_to("retry", "quorum"));
    worker.declare_queue("retry", dead_letters_to("work", "classic"));
    worker.bind_queue("work", "amq.fanout", "");
    wait_for_confirms(worker, worker.send("amq.fanout", "key", "job", {.expiration = "86400000"}));
    scene.back_up();

    worker.consume("work", 1);
    retrier.consume("retry", 1);
    for (int round = 0; round < 2; ++round) {
        worker.nack(worker.next_delivery(30s).value().tag, false);
        retrier.nack(retrier.next_delivery(30s).value().tag, false);
    }
    REQUIRE(worker.next_delivery(30s));
    scene.restores(0, "work", {"latest", "--missing"});
    scene.back_up();
    scene.restores(1, "work", {whole_period, "--as", "copy"});
    scene.restores(0, "work", {"latest", "--missing", "--as", "copy"});
}

TEST_CASE("identity: a message survives a consumer's annotations, which are restored") {
    const Scene scene("identity.modified", {4, 1, 0});
    const auto modify = [&](const std::string& queue) {
        const auto result =
            harness::run("/usr/bin/python3",
                         {harness::source_path("tests/transfer/protocol_clients.py"), "amqp_modify",
                          std::to_string(scene.broker.amqp_port()), scene.vhost, queue},
                         {}, 3min);
        INFO(result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output;
    };
    auto options = of_type("quorum");
    options.arguments.push_back({"x-delivery-limit", {std::int32_t{100'000}}});
    scene.client().declare_queue("work", options);
    scene.publish("work", "job", {.headers = {{"x-reason", {std::string("new")}}}});
    scene.back_up();
    CHECK_THAT(modify("work"), !Contains("x-opt-tried"));
    scene.restores(0, "work", {"latest", "--missing"});
    scene.back_up();
    scene.restores(1, "work", {whole_period, "--as", "period"});
    scene.restores(1, "work", {"latest", "--as", "copy"});
    CHECK_THAT(modify("copy"), Contains("['first', 'second']"));
    scene.restores(0, "work", {"latest", "--missing", "--as", "copy"});
}

TEST_CASE("identity: a period spans a stream that was restored, or that replaced a queue") {
    const Scene scene("identity.streams");
    const Words streams{"plugin", "amqp"};
    for (const auto& stream : streams) {
        auto client = scene.client();
        client.declare_queue(stream, of_type("stream"));
        client.bind_queue(stream, "amq.direct", stream);
        client.publish("amq.direct", stream, "same");
        client.publish("amq.direct", stream, "same");
    }
    fill(scene.broker, scene.vhost, "migrated", "classic", 2);
    scene.back_up();
    for (const auto& queue : {"plugin", "amqp", "migrated"}) {
        scene.client().delete_queue(queue);
    }
    scene.restores(2, "plugin", {"latest"});
    scene.restores(2, "amqp", {"latest", "--into", scene.url()});
    scene.client().publish("amq.direct", "plugin", "same");
    scene.client().declare_queue("migrated", of_type("stream"));
    scene.publish("migrated", "new");
    scene.back_up();

    for (const auto& stream : streams) {
        CHECK_THAT(scene.restores(0, stream, {whole_period, "--missing"}),
                   Contains("recreated, and 2 messages were skipped"));
    }
    scene.restores(3, "plugin", {whole_period, "--as", "all"});
    CHECK_THAT(scene.restores(3, "migrated", {whole_period, "--as", "both"}),
               Contains("was not a stream"));
}

TEST_CASE("identity: --match-by recognizes a republished message") {
    const Scene scene("identity.key");
    scene.client().declare_queue("work");
    for (const std::string id : {"1", "2", "3"}) {
        scene.publish("work", "job " + id, {.message_id = id});
    }
    scene.publish("work", "anonymous");
    scene.back_up();
    scene.client().purge_queue("work");
    scene.publish("work", "job 1", {.message_id = "1", .type = "retry"});
    scene.publish("work", "edited", {.message_id = "2"});
    const auto check_warnings = [](const std::string& output) {
        CHECK_THAT(output, Contains("1 message has no ID") && Contains("1 message was skipped"));
    };
    check_warnings(scene.restores(2, "work", {"latest", "--missing", "--match-by", "message-id"}));
    scene.back_up();
    check_warnings(
        scene.restores(4, "work", {whole_period, "--as", "copy", "--match-by", "message-id"}));
}

TEST_CASE("restricted AMQP access: a publish-only user, and a connection limit") {
    const Scene scene("restricted");
    fill(scene.broker, scene.vhost, "orders", "classic", 1);
    scene.client().bind_queue("orders", "amq.fanout", "");
    scene.back_up();
    scene.broker.eval(R"(U = <<"publisher">>, M = rabbit_auth_backend_internal,
        ok = M:add_user(U, <<"guest">>, <<>>),
        ok = M:set_permissions(U, <<"restricted">>, <<"^$">>, <<"^amq.default$">>, <<"^$">>, <<>>).)");
    CHECK_THAT(
        scene.restores(1, "orders", {"latest", "--append", "--into", scene.url("publisher:guest")}),
        Contains("check that it exists"));
    scene.broker.eval(R"(ok = rabbit_auth_backend_internal:delete_user(<<"publisher">>, <<>>),
        ok = rabbit_vhost_limit:set(<<"restricted">>, [{<<"max-connections">>, 0}], <<>>).)");
    CHECK_THAT(scene.run("orders", {"latest", "--into", scene.url()}).output,
               Contains("raise the limit"));
}

}  // namespace identity_cases
