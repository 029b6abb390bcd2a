// The offsets of a restored stream whose start retention has removed, as AMQP consumers see them.
#include "sidecar/base/big_endian.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <future>

namespace stream_offsets_cases {
namespace {

using namespace std::chrono_literals;
using harness::AmqpClient;
using Messages = std::vector<std::pair<std::uint64_t, std::string>>;  // offset and body

// More than one chunk can span.
constexpr std::uint64_t far_offset = 6'000'000'000;

Messages receive(AmqpClient& consumer, const std::string& last) {
    constexpr std::string_view header = "x-stream-offsetl";
    Messages messages;
    while (messages.empty() || messages.back().second != last) {
        const auto got = consumer.next_delivery(60s).value();
        const auto offset = got.properties.substr(got.properties.find(header) + header.size(), 8);
        messages.emplace_back(hot_backup::from_big_endian(offset),
                              got.body.substr(0, got.body.find(' ')));
        consumer.acknowledge(got.tag);
    }
    return messages;
}

struct Stream {
    const harness::Broker& broker;
    std::string name;

    void declare(std::int64_t segment_size, std::int64_t limit = 300'000) const {
        auto options = transfer_tests::of_type("stream");
        options.arguments.push_back({"x-stream-max-segment-size-bytes", {segment_size}});
        options.arguments.push_back({"x-max-length-bytes", {limit}});
        options.arguments.push_back({"x-queue-leader-locator", {std::string("client-local")}});
        AmqpClient(broker.amqp_port()).declare_queue(name, options);
    }

    erlang::Term on_writer(const std::string& expressions) const {
        return broker.eval(harness::lookup_queue("/", name) + " W = amqqueue:get_pid(Q), " +
                           expressions + '.');
    }

    // 0 while the stream recovers.
    std::uint64_t counter(const std::string& key) const {
        return broker
            .eval("try " + harness::lookup_queue("/", name) +
                  " All = erpc:call(node(amqqueue:get_pid(Q)), osiris_counters, overview, []), "
                  "max(0, map_get(" +
                  key +
                  ", map_get({osiris_writer, amqqueue:get_name(Q)}, All))) catch _:_ -> 0 end.")
            .as_unsigned()
            .value();
    }

    void store(const std::string& consumer, std::uint64_t offset) const {
        on_writer("osiris:write_tracking(W, <<\"" + consumer + "\">>, " + std::to_string(offset) +
                  "), osiris:read_tracking(W), ok");
    }

    std::uint64_t stored(const std::string& consumer) const {
        return on_writer("element(2, osiris:read_tracking(W, offset, <<\"" + consumer + "\">>))")
            .as_unsigned()
            .value();
    }

    // Leaves no message, and a next offset beyond `far_offset`. Batches without content stand for
    // the messages that retention has removed.
    void age() const {
        on_writer(
            "Write = {write, self(), undefined, 0, {batch, 65535, 0, 0, <<>>}}, "
            "Batches = lists:duplicate(32000, Write), "
            "[begin gen_batch_server:cast_batch(W, Batches), osiris:read_tracking(W) end "
            "|| _ <- [1, 2, 3]], ok");
        store("slow", 7);
        harness::wait_for("retention", 60s, [&] { return counter("first_offset") > far_offset; });
    }

    void publish(int first, int last, std::size_t size = 200) const {
        AmqpClient client(broker.amqp_port());
        for (int n = first; n <= last; ++n) {
            client.publish("", name, 'm' + std::to_string(n) + std::string(size, ' '));
        }
    }

    void subscribe(AmqpClient& consumer, std::uint64_t offset) const {
        harness::await_stream_replica(broker, "/", name);
        consumer.consume(name, 1000,
                         {.arguments = {{"x-stream-offset", {static_cast<std::int64_t>(offset)}}}});
    }

    Messages read(const std::string& last, std::uint64_t offset = 0) const {
        AmqpClient consumer(broker.amqp_port());
        subscribe(consumer, offset);
        return receive(consumer, last);
    }
};

// A backup of the stream "events", which has m1 to m310 in many segments, and of "empty".
struct Source {
    Stream events{transfer_tests::source_broker(), "events"};
    Stream empty{events.broker, "empty"};
    harness::TempDir directory;
    std::filesystem::path repository = directory.path() / "repository";
    Messages messages;

    Source() {
        empty.declare(5000);
        empty.age();
        events.declare(5000);
        events.age();
        events.publish(1, 200);
        events.store("slow", 6);
        events.publish(201, 300);
        events.store("reader", events.read("m300").back().first);
        events.publish(301, 310);
        events.store("slow", 7);
        messages = events.read("m310");
        REQUIRE(messages.size() == 310);
        REQUIRE(harness::create_backup(events.broker, repository).exit_code == 0);
    }

    std::vector<std::string> arguments(const Stream& from, const Stream& to) const {
        std::vector<std::string> all{"restore",   "latest",         "--repository",
                                     repository,  "--into",         to.broker.node(),
                                     "--scratch", directory.path(), "--json"};
        all.insert(all.end(), {"--cookie-file", to.broker.cookie_file()});
        all.insert(all.end(), {"--queue", "//" + from.name});
        if (to.name != from.name) {
            all.insert(all.end(), {"--as", to.name});
        }
        return all;
    }

    // Takes some seconds, so that a test can interfere.
    std::vector<std::string> slow_arguments(const Stream& to) const {
        auto all = arguments(events, to);
        all.insert(all.end(), {"--rate-limit", "20KB"});
        return all;
    }

    // Returns when the first message has arrived.
    std::future<harness::CliResult> begin_restore(const Stream& to) const {
        auto result = std::async(std::launch::async, [this, &to] {
            return harness::run_cli(slow_arguments(to), {to.broker.client_environment()}, 5min);
        });
        await_first_message(to);
        return result;
    }

    void await_first_message(const Stream& to) const {
        harness::wait_for("the first message", 60s,
                          [&] { return to.counter("offset") >= messages.front().first; });
    }

    harness::CliResult restore(const Stream& from, const Stream& to) const {
        auto result = harness::run_cli(arguments(from, to), {to.broker.client_environment()}, 5min);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result;
    }

    void check_copy(const Stream& copy) const {
        CHECK((copy.read("m310") == messages));
        CHECK(copy.stored("reader") == messages[299].first);
        CHECK(copy.stored("slow") == 7);
        const Messages unread(messages.begin() + 300, messages.end());
        CHECK(copy.read("m310", unread.front().first) == unread);
    }
};

const Source& source() {
    if (!harness::has_streams()) {
        harness::skip("RabbitMQ has streams from 3.9 on");
    }
    static const Source shared;
    return shared;
}

TEST_CASE("a stream keeps its offsets after retention, also across a crash and another backup") {
    const auto& from = source();
    auto& target = transfer_tests::target_broker();
    const Stream events{target, "events"};
    const Stream empty{target, "empty"};
    const auto said = from.restore(from.events, events).line("stream");
    CHECK(said["min_shift"] == 0);
    CHECK(said["max_shift"] == 0);
    from.check_copy(events);
    from.restore(from.empty, empty);
    CHECK(empty.counter("chunks") < 10);

    target.kill9();
    target.start();
    const std::uint64_t next_offset = from.empty.counter("offset") + 1;
    // RabbitMQ 3.10 accepts clients before it routes to its streams again.
    harness::wait_for("the first new message", 60s, [&] {
        empty.publish(1, 1);
        return empty.counter("offset") >= next_offset && events.counter("offset") > 0;
    });
    CHECK(empty.read("m1") == Messages{{next_offset, "m1"}});
    from.check_copy(events);

    // The undo reads the restored files, and so does the drill.
    REQUIRE(harness::create_backup(target, target.repository()).exit_code == 0);
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--repository", target.repository()});
        return harness::run_cli(arguments, target.client_options(), 5min);
    };
    CHECK(run({"verify", "latest", "--boot"}).exit_code == 0);
    AmqpClient(target.amqp_port()).delete_queue("events");
    const auto undone = run({"undo", "events", "--yes", "--node", target.node()});
    CHECK_THAT(undone.output, Catch::Contains("Restored 310 messages"));
    from.check_copy(events);
}

TEST_CASE("a consumer that waits at a declared stream resumes, whatever the segment size") {
    const auto& from = source();
    const auto segment_size = GENERATE(1000, 100'000'000);
    const Stream events{transfer_tests::target_broker(), "waiting" + std::to_string(segment_size)};
    events.declare(segment_size);
    AmqpClient consumer(events.broker.amqp_port());
    events.subscribe(consumer, from.messages[300].first);

    CHECK(from.restore(from.events, events).line("stream")["max_shift"] == 0);
    CHECK(receive(consumer, "m310") == Messages(from.messages.begin() + 300, from.messages.end()));
    from.check_copy(events);
}

TEST_CASE("a client that writes during a restore loses nothing, and the shift is reported") {
    const auto& from = source();
    const Stream events{transfer_tests::target_broker(), "busy"};
    events.declare(5000, 1'000'000'000);
    auto restore = from.begin_restore(events);
    AmqpClient publisher(events.broker.amqp_port());
    std::size_t published = 0;
    do {
        publisher.publish("", events.name, "new");
        ++published;
    } while (restore.wait_for(0s) != std::future_status::ready);
    publisher.publish("", events.name, "last");

    const auto result = restore.get();
    INFO(result.output << result.error_output);
    CHECK(result.line("stream")["max_shift"] > 0);
    auto seen = events.read("last");
    CHECK(std::erase_if(seen, [](const auto& got) { return got.second == "new"; }) == published);
    CHECK(seen.size() == from.messages.size() + 1);
}

TEST_CASE("a shift is reported even if a later gap absorbs it") {
    const auto& from = source();
    const Stream events{transfer_tests::target_broker(), "tracked"};
    events.declare(100'000'000);
    auto restore = from.begin_restore(events);
    events.store("early", 1);
    const auto said = restore.get().line("stream");
    const bool is_shifted = events.read("m310") != from.messages;
    CHECK((said["max_shift"] == 1) == is_shifted);
}

TEST_CASE("a stream recovers from a failure inside its writer") {
    source();
    const Stream events{transfer_tests::target_broker(), "failing"};
    events.declare(5000);
    events.publish(1, 2);
    events.on_writer(
        "{'EXIT', {killed, _}} = (catch rabbit_hot_backup_guard:change_writer(W, "
        "fun(_) -> error(enospc) end, 30000)), ok");
    events.publish(3, 3);
    CHECK(events.read("m3") == Messages{{0, "m1"}, {1, "m2"}, {2, "m3"}});
}

TEST_CASE("three replicas keep the offsets, after a killed restore and the loss of the leader") {
    const auto& from = source();
    harness::Cluster cluster(3);
    const Stream at_leader{cluster.at(0), "events"};
    const Stream events{cluster.at(1), "events"};
    const Stream at_third{cluster.at(2), "events"};
    at_leader.declare(5000);
    AmqpClient consumer(at_third.broker.amqp_port());
    at_third.subscribe(consumer, 0);

    harness::Process first(harness::cli_path(), from.slow_arguments(events),
                           {events.broker.client_environment()});
    from.await_first_message(events);
    first.signal(SIGKILL);
    first.wait();
    const auto second = from.restore(from.events, events);
    CHECK(second.line("queue")["earlier"] > 0);
    CHECK(second.line("stream")["max_shift"] == 0);
    CHECK((receive(consumer, "m310") == from.messages));
    from.check_copy(at_leader);
    from.check_copy(events);

    // Its confirm proves that a majority has the tracking too.
    events.publish(311, 311);
    cluster.at(0).kill9();
    harness::wait_for("a new leader", 120s, [&] {
        return events.on_writer("length([W || lists:member(node(W), [node() | nodes()])])")
                   .as_unsigned() == 1U;
    });
    from.check_copy(events);
}

}  // namespace
}  // namespace stream_offsets_cases
