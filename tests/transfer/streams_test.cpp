// What a client of the stream protocol sees before and after `restore --into`.
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <csignal>

namespace streams_cases {

namespace {

using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;
using nlohmann::json;

const std::string node_modules = harness::built_path("tests/ui/node_modules");

harness::BrokerOptions with_streams(const harness::Port& port) {
    return {.plugins = {"rabbitmq_stream"},
            .configuration = "stream.listeners.tcp.1 = 127.0.0.1:" + std::to_string(port.number()) +
                             "\nstream.advertised_host = 127.0.0.1\n"};
}

struct Scene {
    harness::Port port;
    harness::Broker broker{with_streams(port)};
    harness::TempDir directory;

    json client(const std::string& command, const json& parameters) const {
        const auto result =
            harness::run("node",
                         {harness::source_path("tests/transfer/stream_client.js"),
                          std::to_string(port.number()), command, parameters.dump()},
                         {.environment = {{"NODE_PATH", node_modules}}});
        INFO(command << parameters << result.error_output);
        REQUIRE(result.exit_code == 0);
        return json::parse(result.output);
    }

    json read(const std::string& stream, const std::string& last) const {
        return client("read", {{"stream", stream}, {"last", last}});
    }

    void back_up() const {
        REQUIRE(harness::create_backup(broker, directory.path() / "repository").exit_code == 0);
    }

    void remove(const std::string& stream) const {
        AmqpClient(broker.amqp_port()).delete_queue(stream);
    }

    std::vector<std::string> arguments(const harness::Broker& target, const std::string& stream,
                                       std::vector<std::string> more = {}) const {
        more.insert(more.begin(),
                    {"restore", "latest", "--repository", directory.path() / "repository", "--into",
                     target.node(), "--cookie-file", target.cookie_file(), "--scratch",
                     directory.path(), "--json", "--queue", "//" + stream});
        return more;
    }

    // Returns what it says of the stream.
    json restore(const std::string& stream, const std::vector<std::string>& more = {}) const {
        const auto result =
            harness::run_cli(arguments(broker, stream, more), {broker.client_environment()}, 5min);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.line("stream");
    }

    // A counter of the stream's writer; 0 if there is no such stream.
    std::uint64_t counter(const std::string& stream, const std::string& name) const {
        return broker
            .eval("max(0, maps:get(" + name +
                  ", maps:get({osiris_writer, rabbit_misc:r(<<\"/\">>, queue, <<\"" + stream +
                  "\">>)}, osiris_counters:overview(), #{}), 0)).")
            .as_unsigned()
            .value();
    }
};

Scene& shared_scene() {
    if (!std::filesystem::exists(node_modules + "/rabbitmq-stream-js-client")) {
        harness::skip("the stream client is installed by the test ui.packages");
    }
    if (!harness::has_streams()) {
        harness::skip("RabbitMQ has streams from 3.9 on");
    }
    static Scene scene;
    if (scene.broker.version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the stream client uses commands that older releases lack");
    }
    return scene;
}

// The message that the consumer "reader" gets next.
std::string resumes_at(const json& seen) {
    REQUIRE(seen["reader"].is_number());
    for (const auto& message : seen["messages"]) {
        if (message[0] > seen["reader"]) {
            return message[1];
        }
    }
    return "the end";
}

TEST_CASE("a stream comes back with its offsets and tracking, or with these translated") {
    auto& scene = shared_scene();
    scene.client("fill", {{"stream", "tracked"}, {"count", 6}, {"step", 1}, {"stores", {2, 4}}});
    const auto before = scene.read("tracked", "m6");
    REQUIRE(before["messages"].back()[0] == 7);
    scene.back_up();
    scene.remove("tracked");

    const auto whole = scene.restore("tracked");
    CHECK(scene.read("tracked", "m6") == before);
    CHECK(whole["min_shift"] == 0);
    CHECK(whole["max_shift"] == 0);
    CHECK(whole["stored_offsets"] == 1);
    CHECK(whole["sequences"] == 1);
    CHECK_THAT(whole["warnings"].dump(), Contains("attach by timestamp"));

    // A part of the messages.
    const auto part = scene.restore("tracked", {"--as", "part", "--message", "2,3,5-6"});
    CHECK(resumes_at(scene.read("part", "m6")) == "m5");
    CHECK(scene.read("part", "m6")["billing"] == 0);
    CHECK_THAT(part["warnings"].dump(), Contains("sequences are not restored"));
    scene.restore("tracked", {"--as", "unread", "--message", "5-6"});
    CHECK(resumes_at(scene.read("unread", "m6")) == "m5");

    // After other messages.
    transfer_tests::fill(scene.broker, "/", "later", "stream", 3);
    const auto later = scene.restore("tracked", {"--as", "later", "--append"});
    CHECK(resumes_at(scene.read("later", "m6")) == "m5");
    CHECK_THAT(later["warnings"].dump(), Contains("have shifted by +1 to +3"));

    // What a live stream tracks stays as it is.
    scene.client("fill", {{"stream", "live"}, {"count", 2}, {"step", 1}, {"stores", {1}}});
    const auto live = scene.restore("tracked", {"--as", "live", "--append"});
    const auto seen = scene.read("live", "m6");
    CHECK(seen["reader"] == 0);
    CHECK(seen["billing"] == 2);
    CHECK_THAT(live["warnings"].dump(),
               Contains("reader keeps the offset 0") && Contains("billing keeps the sequence 2"));

    CHECK_THAT(scene.restore("tracked", {"--as", "booted", "--boot"})["warnings"].dump(),
               Contains("Not restored: their offsets"));
}

TEST_CASE("a restored stream keeps its offsets across segments, and stays within its retention") {
    auto& scene = shared_scene();
    const auto fill = [&](const std::string& stream, int limit, bool gzip) {
        scene.client(
            "fill",
            {{"stream", stream},
             {"options", {{"max-length-bytes", limit}, {"stream-max-segment-size-bytes", 20'000}}},
             {"count", 5000},
             {"step", 100},
             {"size", gzip ? 200 : 20},
             {"stores", {300, 2000, 4800}},
             {"gzip", gzip}});
    };
    fill("kept.plain", 250'000, false);
    fill("kept.gzip", 250'000, true);
    fill("kept.truncated", 60'000, false);
    harness::wait_for("retention", 30s,
                      [&] { return scene.counter("kept.truncated", "first_offset") > 0; });
    scene.back_up();
    for (const std::string stream : {"kept.plain", "kept.gzip"}) {
        CAPTURE(stream);
        const auto before = scene.read(stream, "m5000");
        REQUIRE(before["messages"].size() == 5000);
        scene.remove(stream);
        scene.restore(stream);
        CHECK((scene.read(stream, "m5000") == before));
    }

    const auto before = scene.read("kept.truncated", "m5000");
    scene.remove("kept.truncated");
    const auto said = scene.restore("kept.truncated");
    CHECK((scene.read("kept.truncated", "m5000") == before));
    CHECK(said["min_shift"] == 0);
    CHECK(said["max_shift"] == 0);
}

TEST_CASE("filters and super streams work as before a restore") {
    auto& scene = shared_scene();
    scene.client("fill", {{"stream", "colors"}, {"count", 210}, {"step", 3}, {"colors", 7}});
    const json colored{{"stream", "colors"}, {"last", "m208"}, {"color", "c5"}};
    const auto before = scene.client("read", colored);
    REQUIRE(before["messages"].size() == 30);
    scene.client("create_super_stream", {{"stream", "sales"}, {"keys", {"west", "east", "north"}}});
    const auto partitions = scene.client("partitions", {{"stream", "sales"}});
    REQUIRE(partitions.size() == 3);
    scene.back_up();
    scene.remove("colors");
    for (const auto& partition : partitions) {
        scene.remove(partition.get<std::string>());
    }

    scene.restore("colors", {"--queue", "//sales-*"});
    CHECK(scene.client("read", colored) == before);
    CHECK(scene.client("partitions", {{"stream", "sales"}}) == partitions);
}

TEST_CASE("a stream's restore that is killed goes on, with the leader on another node") {
    Scene& shared = shared_scene();
    shared.client("fill", {{"stream", "long"},
                           {"options", {{"stream-max-segment-size-bytes", 300'000}}},
                           {"count", 4000},
                           {"step", 50},
                           {"size", 1000},
                           {"stores", {100, 200}}});
    const auto before = shared.read("long", "m4000");
    shared.back_up();

    // A cluster of its own, so that the backups of the other cases stay those of one node.
    Scene target;
    const harness::Port port;
    auto options = with_streams(port);
    options.cookie = target.broker.cookie();
    const harness::Broker other(options);
    harness::join(other, target.broker.node());
    auto stream = transfer_tests::of_type("stream");
    stream.arguments.push_back({"x-stream-max-segment-size-bytes", {300'000}});
    stream.arguments.push_back({"x-queue-leader-locator", {std::string("client-local")}});
    AmqpClient(target.broker.amqp_port()).declare_queue("long", stream);

    harness::Process first(harness::cli_path(),
                           shared.arguments(other, "long", {"--rate-limit", "500KB"}),
                           {other.client_environment()});
    harness::wait_for("the first chunks", 60s,
                      [&] { return target.counter("long", "offset") > 300; });
    first.signal(SIGKILL);
    first.wait();
    const auto second =
        harness::run_cli(shared.arguments(other, "long"), {other.client_environment()}, 5min);
    INFO(second.output << second.error_output);
    REQUIRE(second.exit_code == 0);
    CHECK(second.line("queue")["earlier"] > 300);
    CHECK(second.line("stream")["max_shift"] == 0);
    CHECK((target.read("long", "m4000") == before));
}

}  // namespace

}  // namespace streams_cases
