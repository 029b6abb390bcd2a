// A restore does not harm what is in the live broker.
#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace harm_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using Words = std::vector<std::string>;

// A vhost that is deleted afterwards.
struct Scene {
    const std::string vhost = "harm";
    harness::TempDir directory;
    harness::Broker& broker = source_broker();
    std::string repository = directory.path() / "repository";
    std::string into = broker.node();

    Scene() {
        harness::skip_without_quorum_reader();
        harness::add_vhost(broker, vhost);
    }
    ~Scene() { CHECK_NOTHROW(broker.eval(R"(rabbit_vhost:delete(<<"harm">>, <<"test">>).)")); }

    harness::AmqpClient client() const { return harness::AmqpClient(broker.amqp_port(), vhost); }
    std::size_t length(const std::string& queue) const { return count(broker, vhost, queue); }
    void back_up() const { REQUIRE(harness::create_backup(broker, repository).exit_code == 0); }

    void declare(const std::string& queue, const std::string& type,
                 harness::AmqpTable arguments = {}) const {
        arguments.push_back({"x-queue-type", {type}});
        client().declare_queue(queue, {.arguments = arguments});
    }

    // Each body has 1,000 bytes.
    void publish(const std::string& queue, int messages, char letter = 'o') const {
        auto publisher = client();
        for (int n = 0; n < messages; ++n) {
            publisher.publish("", queue, std::string(1000, letter));
        }
    }

    harness::CliResult run(Words words, int status) const {
        words.insert(words.end(), {"-r", repository, "--scratch", directory.path(), "--json"});
        if (into == broker.node()) {
            words.insert(words.end(), {"--cookie-file", broker.cookie_file()});
        }
        auto result = harness::run_cli(words, {broker.client_environment()});
        CAPTURE(words, result.output, result.error_output);
        REQUIRE(result.exit_code == status);
        return result;
    }

    harness::CliResult restore(const std::string& queue, Words words = {}, int status = 0) const {
        words.insert(words.begin(),
                     {"restore", "latest", "--into", into, "--queue", vhost + "/" + queue});
        return run(words, status);
    }

    void check_refused(const std::string& queue, const Words& words = {}) const {
        CHECK_THAT(restore(queue, words, 1).line("error").dump(), Contains("gets nothing") &&
                                                                      Contains("would exceed") &&
                                                                      Contains("--allow-eviction"));
    }
};

// The arguments of the first command under "Definitions are gone".
Words definitions_recipe(const std::string& node) {
    const auto manual = harness::read_file(harness::source_path("docs/restore.md"));
    const std::string program = "\nrabbitmq-hot-backup ";
    const auto begin =
        manual.find(program, manual.find("\n## Definitions are gone")) + program.size();
    std::istringstream line(manual.substr(begin, manual.find('\n', begin) - begin));
    Words words;
    for (std::string word; line >> word;) {
        words.push_back(word == "rabbit@HOST" ? node : word);
    }
    return words;
}

}  // namespace

TEST_CASE("harm: a restore stops before it evicts live messages") {
    const Scene scene;
    harness::set_policy(scene.broker,
                        {scene.vhost, "cap", "^bytes", R"({"max-length-bytes":10500})"});
    scene.declare("length", "classic", {{"x-max-length", {10}}});
    scene.declare("bytes", "quorum");
    scene.declare("log", "stream", {{"x-max-length-bytes", {15'000}}});
    for (const auto* queue : {"length", "bytes", "log"}) {
        scene.publish(queue, 10);
    }
    scene.back_up();
    for (const auto* queue : {"length", "bytes"}) {
        scene.restore(queue, {"--missing"});
        scene.client().purge_queue(queue);
        scene.publish(queue, 8, 'n');
        scene.check_refused(queue, {"--missing", "--dry-run"});
        scene.check_refused(queue, {"--since", "1 hour ago"});
        scene.check_refused(queue);
        CHECK(scene.length(queue) == 8);
        scene.restore(queue, {"--message", "1-2"});
        CHECK(scene.restore(queue, {"--append", "--allow-eviction"}).line("queue").at("evicted") ==
              10);
    }
    scene.check_refused("log", {"--append"});
    scene.restore("log", {"--append", "--message", "1"});
}

TEST_CASE("harm: a resumed restore needs room only for the remaining messages") {
    const Scene scene;
    scene.declare("orders", "classic");
    scene.publish("orders", 10);
    scene.back_up();
    scene.client().purge_queue("orders");
    const auto limit = [&](const std::string& definition) {
        harness::set_policy(scene.broker, {scene.vhost, "cap", "^orders", definition});
    };
    limit(R"({"max-length":4,"overflow":"reject-publish"})");
    scene.check_refused("orders");
    scene.restore("orders", {"--allow-eviction"}, 1);
    limit(R"({"max-length":9})");
    scene.check_refused("orders", {"--dry-run"});
    scene.check_refused("orders");
    limit(R"({"max-length":10})");
    scene.restore("orders", {"--dry-run"});
    scene.restore("orders");
    CHECK(scene.length("orders") == 10);
}

TEST_CASE("harm: over AMQP, a known limit stops a restore and a hidden one fails it") {
    Scene scene;
    for (const auto* queue : {"argument", "hidden"}) {
        scene.declare(queue, "classic");
        scene.publish(queue, 3);
    }
    scene.back_up();
    harness::set_policy(scene.broker, {scene.vhost, "cap", "^hidden", R"({"max-length":3})"});
    scene.client().delete_queue("argument");
    scene.declare("argument", "classic", {{"x-max-length", {3}}});
    scene.publish("argument", 1);
    scene.into = "amqp://guest:guest@127.0.0.1:" + std::to_string(scene.broker.amqp_port());
    scene.check_refused("argument", {"--append"});
    CHECK_THAT(scene.restore("hidden", {"--append"}, 1).line("error").dump(),
               Contains("dropped 3 messages") && !Contains("--missing"));
}

TEST_CASE("harm: a copy keeps its messages, and a retry queue may pass them on") {
    const Scene scene;
    scene.declare("work", "classic");
    scene.declare("delay", "classic",
                  {{"x-message-ttl", {3'600'000}},
                   {"x-dead-letter-exchange", {std::string()}},
                   {"x-dead-letter-routing-key", {std::string("work")}}});
    scene.publish("delay", 3);
    scene.back_up();
    harness::set_policy(scene.broker, {scene.vhost, "retry", "^copy",
                                       R"({"message-ttl":0,"dead-letter-exchange":"amq.fanout"})"});
    const auto copied = scene.restore("delay", {"--as", "copy (1)"});
    CHECK_THAT(copied.output,
               Contains("x-dead-letter-exchange") && Contains("overrides policy retry"));
    CHECK_THAT(copied.output, Contains("--keep-dead-lettering keeps them"));
    CHECK(copied.line("short_lived").is_null());
    CHECK(scene.length("copy (1)") == 3);
    scene.restore("delay", {"--as", "copy.quorum", "--queue-type", "quorum"});
    CHECK(scene.length("copy.quorum") == 3);
    CHECK_THAT(scene.restore("delay", {"--as", "copy.quorum"}, 2).output,
               Contains("--queue-type quorum"));
    CHECK(scene.length("work") == 0);

    CHECK_THAT(scene.restore("delay", {"--as", "copy.live", "--keep-dead-lettering"}).output,
               Contains("dead-lettered to queue work") && !Contains("--missing"));
    harness::wait_for("the dead letters", 30s, [&] { return scene.length("work") == 3; });
    scene.client().delete_queue("work");
    CHECK_THAT(scene.restore("delay", {"--as", "copy.live", "--append"}, 1).output,
               Contains("is missing or has no bindings") && Contains("dropped 3 messages"));
}

TEST_CASE("harm: the recipe for lost definitions keeps messages and passwords") {
    const Scene scene;
    const auto& broker = scene.broker;
    scene.declare("orders", "classic");
    scene.client().declare_exchange("lost", "topic");
    harness::set_policy(broker, {scene.vhost, "cap", "^orders", R"({"max-length":2})"});
    const auto set_operator_limit = [&](const std::string& limit) {
        broker.eval(
            R"(ok = rabbit_policy:set_op(<<"harm">>, <<"op">>, <<"^orders">>, [{<<"max-length">>, )" +
            limit + R"(}], 0, <<"queues">>, <<>>).)");
    };
    set_operator_limit("3");
    broker.eval(R"(ok = rabbit_auth_backend_internal:add_user(<<"harm">>, <<"old">>, <<>>).)");
    scene.back_up();
    harness::set_policy(broker, {scene.vhost, "cap", "^orders", R"({"max-length":50})"});
    broker.eval(R"(ok = rabbit_policy:delete_op(<<"harm">>, <<"op">>, <<>>),
                   rabbit_auth_backend_internal:change_password(<<"harm">>, <<"new">>, <<>>).)");
    scene.client().delete_exchange("lost");
    scene.publish("orders", 5);

    const auto recipe = definitions_recipe(broker.node());
    auto elsewhere = recipe;
    elsewhere.insert(elsewhere.end(), {"--exclude-vhost", scene.vhost});
    scene.run(elsewhere, 0);
    CHECK_THROWS(scene.client().bind_queue("orders", "lost", "key"));
    CHECK_THAT(scene.run(recipe, 1).line("error").dump(),
               Contains("operator policy of the same name"));
    CHECK_NOTHROW(scene.client().bind_queue("orders", "lost", "key"));
    set_operator_limit("50");
    scene.run(recipe, 0);
    CHECK(scene.length("orders") == 5);
    CHECK_NOTHROW(broker.eval(R"(
        {ok, _} = rabbit_access_control:check_user_pass_login(<<"harm">>, <<"new">>),
        rabbit_auth_backend_internal:delete_user(<<"harm">>, <<>>).)"));
}

TEST_CASE("harm: a restore that cannot leave a receipt for undo delivers nothing") {
    const Scene scene;
    scene.declare("orders", "classic");
    scene.publish("orders", 3);
    scene.back_up();
    const auto receipts = scene.broker.data_directory().string() + "-backup_receipts";
    std::filesystem::remove(receipts);
    std::filesystem::create_directory(receipts);
    const auto refused = scene.restore("orders", {"--append"}, 1);
    std::filesystem::remove(receipts);
    CHECK_THAT(refused.output, Contains("cannot access " + receipts));
    CHECK(scene.length("orders") == 3);
    scene.restore("orders", {"--append"});
    CHECK(scene.length("orders") == 6);
}

TEST_CASE("harm: excluded queues are skipped, and --messages-only declares nothing") {
    const Scene scene;
    scene.client().declare_exchange("removed", "fanout");
    for (const auto* queue : {"kept", "reply.1"}) {
        scene.declare(queue, "classic");
        scene.client().bind_queue(queue, "removed", "");
        scene.publish(queue, 1);
    }
    scene.back_up();
    scene.client().delete_exchange("removed");
    scene.client().delete_queue("reply.1");
    CHECK_THAT(scene.restore("*", {"--messages-only"}, 1).output,
               Contains("queue reply.1 in vhost harm does not exist"));
    scene.restore("*", {"--exclude-queue", "harm/*"}, 2);
    const auto result = scene.restore("*", {"--messages-only", "--append", "--exclude-queue",
                                            "reply.*", "--exclude-queue", "har*"});
    CHECK(result.line("left_out").at("queue") == "reply.1");
    CHECK(result.line("summary").at("declared") == 0);
    CHECK_THAT(result.output, Contains("matches --exclude-queue 'har*'"));
    CHECK(scene.length("kept") == 2);
}

}  // namespace harm_cases
