// Streams of a standby, as a consumer sees them. Calls sync_stream() itself: a follower would stop
// at the first read, and could not be interrupted at a known point.
#include "sidecar/base/big_endian.hpp"
#include "sidecar/standby/stream_sync.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace standby_stream_cases {
namespace {

using namespace hot_backup;
using Catch::Contains;
using harness::AmqpClient;
using Messages = std::vector<std::pair<std::uint64_t, std::string>>;  // offset and body

struct Killed {};

struct Stream {
    const harness::Broker& broker;
    std::string name;
    harness::AmqpTable arguments;

    void declare_anew() const {
        AmqpClient client(broker.amqp_port());
        client.delete_queue(name);
        auto options = transfer_tests::of_type("stream");
        options.arguments.insert(options.arguments.end(), arguments.begin(), arguments.end());
        client.declare_queue(name, options);
    }

    // One chunk for each message.
    void publish(int first, int last, std::size_t size = 0) const {
        AmqpClient client(broker.amqp_port());
        for (int n = first; n <= last; ++n) {
            client.publish("", name, 'm' + std::to_string(n) + std::string(size, ' '));
        }
    }

    erlang::Term on_writer(const std::string& expressions) const {
        return broker.eval("R = rabbit_misc:r(<<\"/\">>, queue, <<\"" + name +
                           "\">>), {ok, Q} = rabbit_amqqueue:lookup(R), W = amqqueue:get_pid(Q), " +
                           expressions + '.');
    }

    std::uint64_t counter(const std::string& key) const {
        return on_writer("max(0, map_get(" + key +
                         ", map_get({osiris_writer, R}, "
                         "erpc:call(node(W), osiris_counters, overview, []))))")
            .as_unsigned()
            .value();
    }

    std::uint64_t last_offset() const { return counter("offset"); }

    void store(const std::string& type, const std::string& id, std::uint64_t value) const {
        on_writer("osiris:write_tracking(W, <<\"" + id + "\">>, {" + type + ", " +
                  std::to_string(value) + "}), osiris:read_tracking(W)");
    }

    // Each of the consumers c0 to c599 stores the offset 1 twice, in a chunk of its own.
    void store_many() const {
        on_writer(
            "[begin osiris:write_tracking(W, <<$c, (integer_to_binary(N rem 600))/binary>>, 1), "
            "osiris:read_tracking(W, offset, <<>>) end || N <- lists:seq(1, 1200)], ok");
    }

    std::uint64_t stored(const std::string& type, const std::string& id) const {
        return on_writer("case osiris:read_tracking(W, " + type + ", <<\"" + id +
                         "\">>) of {_, {_, V}} -> V; {_, V} -> V end")
            .as_unsigned()
            .value();
    }

    // From `offset` up to the message `last`.
    Messages read(const std::string& last, std::uint64_t offset = 0) const {
        AmqpClient client(broker.amqp_port());
        client.consume(name, 1000,
                       {.arguments = {{"x-stream-offset", {static_cast<std::int64_t>(offset)}}}});
        constexpr std::string_view header = "x-stream-offsetl";
        Messages messages;
        while (messages.empty() || messages.back().second != last) {
            const auto got = client.next_delivery(std::chrono::seconds(30)).value();
            messages.emplace_back(from_big_endian(got.properties.substr(
                                      got.properties.find(header) + header.size(), 8)),
                                  got.body.substr(0, got.body.find(' ')));
        }
        return messages;
    }

    void store_at(const std::string& consumer, const std::string& body) const {
        store("offset", consumer, read(body).back().first);
    }

    std::vector<std::string> bodies(const std::string& last, std::uint64_t offset = 0) const {
        std::vector<std::string> all;
        for (const auto& message : read(last, offset)) {
            all.push_back(message.second);
        }
        return all;
    }

    std::vector<std::string> resume(const std::string& consumer, const std::string& last) const {
        return bodies(last, stored("offset", consumer) + 1);
    }
};

struct Scene {
    Stream primary;
    Stream standby;
    harness::TempDir directory = {};
    NodeCaches caches = {};

    Scene(const std::string& name, const harness::AmqpTable& arguments)
        : primary{transfer_tests::source_broker(), name, arguments},
          standby{transfer_tests::target_broker(), name, arguments} {
        if (harness::tested_version() < RabbitmqVersion{3, 10, 0}) {
            harness::skip("a standby runs RabbitMQ 3.10 or later");
        }
        primary.declare_anew();
        standby.declare_anew();
    }

    std::string back_up() const {
        const auto result = harness::create_backup(primary.broker, directory.path() / "repository");
        REQUIRE(result.exit_code == 0);
        return result.line("summary")["backup"];
    }

    QueueChange sync(
        const std::string& id, bool verify = false,
        const BackupDirectory::BeforeRead& before_read = [](std::uint64_t) {}) {
        const std::vector repositories{
            Repository::open(posix_file_system(), directory.path() / "repository")};
        const auto backup = find_backup_set(repositories, id);
        BackupQueues queues(backup, before_read, &caches);
        auto session = transfer_tests::attach(standby.broker);
        return sync_stream(
            session, queues, {"/", standby.name},
            {backup.rabbitmq_version, verify, [] {}, [&] { standby.declare_anew(); }});
    }

    void extend(std::uint64_t messages) {
        const auto change = sync(back_up());
        CHECK(change.rebuilt == "");
        CHECK(change.appended == messages);
    }
};

TEST_CASE("a standby's stream keeps offsets and tracking, and is rebuilt if it is no prefix") {
    Scene scene("events", {});
    const auto& primary = scene.primary;
    const auto& standby = scene.standby;
    scene.extend(0);
    primary.publish(1, 3);
    primary.store_at("slow", "m1");
    primary.publish(4, 5);
    scene.extend(5);
    const auto early = scene.back_up();

    // Tracking alone, and then tracking that leaves no room after the last message.
    primary.store_at("fast", "m5");
    primary.store("sequence", "billing", 5);
    scene.extend(0);
    primary.publish(6, 8);
    primary.store_at("fast", "m7");
    primary.store("sequence", "billing", 8);
    primary.publish(9, 9);
    scene.extend(4);
    primary.publish(10, 10);
    const auto latest = scene.back_up();
    CHECK(scene.sync(latest, true).appended == 1);
    CHECK(scene.sync(latest, true).rebuilt == "");
    CHECK(scene.sync(latest).offset_shift == 0);
    CHECK(standby.last_offset() == primary.last_offset());
    CHECK(standby.read("m10") == primary.read("m10"));
    CHECK(standby.stored("offset", "slow") == primary.stored("offset", "slow"));
    CHECK(standby.stored("offset", "fast") == primary.stored("offset", "fast"));
    CHECK(standby.stored("sequence", "billing") == 8);

    standby.publish(99, 99);
    CHECK_THAT(scene.sync(latest).rebuilt, Contains("no completed write"));
    CHECK(standby.read("m10") == primary.read("m10"));

    CHECK_THAT(scene.sync(early).rebuilt, Contains("ends before"));
    CHECK(standby.read("m5") == primary.read("m5"));
    CHECK(standby.last_offset() == 5);

    primary.declare_anew();
    primary.publish(11, 20);
    CHECK_THAT(scene.sync(scene.back_up()).rebuilt, Contains("different messages"));
    CHECK(standby.read("m20") == primary.read("m20"));

    // A long gap, and more tracking than fits into one request.
    primary.store_many();
    primary.publish(21, 21);
    scene.extend(1);
    CHECK(standby.read("m21") == primary.read("m21"));
    CHECK(standby.resume("c599", "m21") == primary.resume("c599", "m21"));
}

TEST_CASE("a standby's stream resumes after a kill, across segments and retention") {
    constexpr std::size_t size = 100'000;
    Scene scene("long", {{"x-stream-max-segment-size-bytes", {std::int64_t{500'000}}}});
    const auto& primary = scene.primary;
    const auto& standby = scene.standby;
    primary.publish(1, 80, size);
    primary.store_at("slow", "m12");
    const auto full = scene.back_up();
    const auto kill_once_written = [&](std::uint64_t) {
        if (standby.last_offset() > 0) {
            throw Killed{};
        }
    };
    CHECK_THROWS_AS(scene.sync(full, true, kill_once_written), Killed);
    const auto resumed = scene.sync(full, true);
    CHECK(resumed.rebuilt == "");
    CHECK(resumed.appended > 0);
    CHECK(resumed.appended < 80);
    CHECK(standby.bodies("m80") == primary.bodies("m80"));
    CHECK(standby.resume("slow", "m80") == primary.resume("slow", "m80"));

    // A round reads the end of the stream only, even for a consumer that lags.
    primary.store_at("slow", "m30");
    primary.publish(81, 82);
    std::uint64_t read = 0;
    CHECK(scene.sync(scene.back_up(), false, [&](auto bytes) { read += bytes; }).appended == 2);
    CHECK(read < 20 * size);
    CHECK(standby.resume("slow", "m82") == primary.resume("slow", "m82"));

    // Retention takes the primary's beginning, and then passes the standby's end.
    const auto retain = [&](std::uint64_t beyond) {
        primary.on_writer("osiris:update_retention(W, [{max_bytes, 1500000}])");
        harness::wait_for("retention", std::chrono::minutes(1),
                          [&] { return primary.counter("first_offset") > beyond; });
    };
    primary.publish(83, 84);
    retain(60);
    scene.extend(2);
    CHECK(scene.sync(scene.back_up(), true).rebuilt == "");
    primary.on_writer(
        "osiris:write(W, undefined, 0, {batch, 11000, 0, 44000, <<0:(44000 * 8)>>}), "
        "osiris:read_tracking(W)");
    const auto end = primary.last_offset();
    primary.publish(85, 115, size);
    retain(end);
    primary.store("offset", "slow", 3);
    primary.store_at("fast", "m113");
    CHECK_THAT(scene.sync(scene.back_up()).rebuilt, Contains("begins after"));
    CHECK(standby.resume("slow", "m115") == standby.bodies("m115"));
    CHECK(standby.resume("fast", "m115") == std::vector<std::string>{"m114", "m115"});
    CHECK(standby.read("m115").front() == primary.read("m115").front());
    primary.publish(116, 117);
    primary.store_at("fast", "m116");
    scene.extend(2);
    CHECK(scene.sync(scene.back_up()).offset_shift >= 0);
    CHECK(standby.resume("fast", "m117") == std::vector<std::string>{"m117"});

    // The note of an earlier release, which began such a stream near 0.
    standby.store("timestamp", "hot_backup.base", (std::uint64_t{1} << 62U) + 11'000);
    CHECK_THAT(scene.sync(scene.back_up()).rebuilt, Contains("lower offsets"));
}

}  // namespace
}  // namespace standby_stream_cases
