// The message filter selects the same messages in every command.
#include "sidecar/transfer/messages/topic_pattern.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/transfer/compressed_bodies.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace filter_cases {
namespace {

using namespace transfer_tests;
using Catch::Contains;
using harness::AmqpClient;
using nlohmann::json;
using Words = std::vector<std::string>;

// The backup has the same six messages in filter.a and filter.b. The queues are then deleted.
struct FilterScene {
    harness::TempDir directory;
    harness::Broker& broker = source_broker();

    FilterScene() {
        AmqpClient client(broker.amqp_port());
        client.declare_exchange("filter", "fanout");
        for (const char* queue : {"filter.a", "filter.b"}) {
            client.declare_queue(queue, of_type("classic"));
            client.bind_queue(queue, "filter", "");
        }
        client.send("filter", "", "\x8B\x02", {.content_encoding = "br"});
        client.send("filter", "order.key-3", "x", {.headers = {{"n", {771234}}}, .type = "paid"});
        client.send("filter", "", compressed_bodies::gzip, {.content_encoding = "gzip"});
        client.send("filter", "", compressed_bodies::zlib, {.content_encoding = "deflate"});
        client.send("filter", "", R"({"invoice":"INV\/2026"})",
                    {.headers = {{"id", {harness::AmqpBytes{"bytes-2"}}}}, .message_id = "m5"});
        wait_for_confirms(client, client.send("filter", "", std::string(40, 'a') + "!"));
        back_up();
        remove_queues();
    }

    void back_up() const {
        REQUIRE(harness::create_backup(broker, directory / "repository").exit_code == 0);
    }

    void remove_queues() const {
        AmqpClient client(broker.amqp_port());
        client.delete_queue("filter.a");
        client.delete_queue("filter.b");
        client.delete_exchange("filter");
    }

    harness::CliResult run(Words words, const Words& filter, int exit_code = 0) const {
        words.insert(words.end(), {"--json", "--repository", directory / "repository"});
        if (words.front() == "restore") {
            words.insert(words.end(),
                         {"--into", broker.node(), "--cookie-file", broker.cookie_file(),
                          "--scratch", directory.path(), "--queue", "filter.[ab]"});
        }
        words.insert(words.end(), filter.begin(), filter.end());
        auto result = harness::run_cli(words, {broker.client_environment()});
        INFO(json(words) << result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }

    void check_selection(Words filter, json page, std::size_t expected,
                         const std::string& warning = "[]") const {
        CAPTURE(filter);
        const auto check = [&](const harness::CliResult& result, std::size_t messages) {
            CHECK(result.line("summary").at("messages") == messages);
            CHECK_THAT(result.line("summary").at("warnings").dump(), Contains(warning));
        };
        check(run({"messages", "--queue", "filter.a"}, filter), expected);
        const auto planned = run({"restore", "--dry-run"}, filter);
        check(planned, 0);
        CHECK(planned.line("queue").at("expected_messages") == expected);
        check(run({"restore"}, filter), 2 * expected);
        CHECK(consume_all(broker, "/", "filter.b").size() == expected);
        remove_queues();

        page["queue"] = "//filter.a";
        const json answer = run({"messages", "--page", page.dump()}, {}).line("page");
        CHECK(answer.at("messages").size() == expected);
        CHECK_THAT(answer.at("warnings").dump(), Contains(warning));
        std::erase(filter, "--grep");
        check(run({"search", "--queue", "filter.a"}, filter), expected);
    }
};

TEST_CASE("a filter selects the same messages in every command") {
    const FilterScene scene;
    for (const char* text : {"771234", "bytes-2", "key-3", "INV/2026"}) {
        const auto found = scene.run({"search", text, "--queue", "filter.a"}, {});
        CHECK(found.line("summary").at("messages") == 1);
        CHECK(found.line("match").at("number") > 1);
    }
    scene.check_selection({"--grep", "zÜr.ch", "--regex", "--ignore-case"},
                          {{"grep", "zÜr.ch"}, {"regex", true}, {"ignore_case", true}}, 2,
                          "unsupported encoding");
    scene.check_selection(
        {"--header", "n=771234", "--property", "type=paid", "--routing-key", "order.*"},
        {{"header", {"n=771234"}}, {"property", {"type=paid"}}, {"routing_key", "order.*"}}, 1);
    scene.check_selection({"--skip-id", "771234", "--skip-id", "1", "--match-by", "header:n"},
                          {{"skip_ids", {"771234"}}, {"match_by", "header:n"}}, 5, "had no ID");
    std::ofstream(scene.directory / "ids") << "m5\r\n";
    scene.check_selection({"--only-ids", scene.directory / "ids"}, {{"only_ids", {"m5"}}}, 1,
                          "had no ID");

    // The expression matches the second message, and exceeds its limit on the last.
    const auto refused = scene.run({"restore"}, {"--grep", "^x|(a+)+$", "--regex"}, 2);
    CHECK_THAT(refused.output, Contains("too expensive"));
    CHECK_THROWS(count(scene.broker, "/", "filter.a"));

    scene.back_up();
    const Words period{"--since", "2 hours ago", "--grep", "Zürich"};
    const json printed = scene.run({"messages", "--queue", "filter.a"}, period).line("summary");
    CHECK(printed.at("messages") == 2);
    CHECK_THAT(printed.at("warnings").dump(), Contains("1 message did not match"));
    CHECK(scene.run({"restore", "--dry-run"}, period).line("queue").at("expected_messages") == 2);
    CHECK(scene.run({"restore"}, period).line("summary").at("messages") == 4);
    scene.remove_queues();
}

TEST_CASE("a filter matches routing keys like a topic exchange") {
    const Words keys{"", ".", "a", "A", "a.", "ab", "a.b", "a..b", "b.a.b", "a.b.c"};
    for (const char* pattern : {"", "*", "#", "a*", "a.*", "a.#", "#.b", "a.#.b", "#.*.b.#"}) {
        CAPTURE(pattern);
        AmqpClient client(source_broker().amqp_port());
        client.declare_queue("filter.topic", of_type("classic"));
        client.bind_queue("filter.topic", "amq.topic", pattern);
        for (const auto& key : keys) {
            CAPTURE(key);
            client.publish("amq.topic", key, "");
            CHECK(client.get("filter.topic").has_value() ==
                  hot_backup::TopicPattern(pattern, false).matches(key));
        }
        client.delete_queue("filter.topic");
    }
}

}  // namespace
}  // namespace filter_cases
