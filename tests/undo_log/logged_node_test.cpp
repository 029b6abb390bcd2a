// The undo log on a real node: its spool, its limits and its failures. The cases share the node.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace logged_node_cases {
namespace {

using Catch::Contains;
using harness::AmqpClient;
using harness::set_hot_backup;
using harness::wait_for;
using namespace std::chrono_literals;

constexpr std::size_t large = 50'000;

// A backed-up node whose undo log works, and a new queue on it.
struct Logged {
    harness::Broker& node;
    std::string queue;
    std::size_t published = 0;

    explicit Logged(const std::string& type = "classic",
                    harness::Broker& broker = harness::shared_broker())
        : node(broker) {
        harness::skip_without_undo_log();
        static int queues = 0;
        queue = type + std::to_string(++queues);
        set_hot_backup(node, "undo_log", "true");
        set_hot_backup(node, "undo_log.max_spool", "16MiB");
        await_working();
        client().declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        run("create");
        await_status("#{dropping := false, gap := none}");
    }

    AmqpClient client() const { return AmqpClient(node.amqp_port()); }
    std::filesystem::path spool() const {
        return node.data_directory() / "rabbitmq_metadata/hot_backup_spool/undo";
    }

    std::string shell(const std::string& line, int status = 0) const {
        const auto result = node.shell("export TMPDIR=$HOME; " + line, 5min);
        CAPTURE(line, result.output, result.error_output);
        REQUIRE(result.exit_code == status);
        return result.output + result.error_output;
    }
    std::string run(const std::string& command, int status = 0) const {
        return shell("rabbitmq-hot-backup " + command, status);
    }
    int backups() const { return std::stoi(run("list --json | grep -c '\"summary\"'")); }

    void await_status(const std::string& pattern) const { harness::await_undo_log(node, pattern); }
    // A spool has a size once its writer has started.
    void await_working() const { await_status("#{problem := none, spool_bytes := B} when B > 0"); }

    void await_memory(const std::string& pattern) const {
        const auto test =
            "case rabbit_hot_backup_memory:usage() of " + pattern + " -> true; _ -> false end.";
        wait_for("memory use of " + pattern, [&] { return node.eval(test).is_atom("true"); });
    }
    // As if the node were at its watermark, but without the alarm.
    void exhaust_memory() const {
        node.eval(
            "register(job, spawn(fun() -> rabbit_hot_backup_memory:lease(1 bsl 30),"
            "                             receive done -> ok end end)).");
        await_memory("{Used, Limit} when Used > Limit");
    }
    void await_log(const std::string& text) const {
        wait_for(text, [&] { return node.log().find(text) != std::string::npos; });
    }

    // Each body begins with its number.
    void publish(std::size_t messages, std::size_t size = 20, bool persistent = true) {
        const auto before = harness::depth_of(node, queue).value();
        auto publisher = client();
        publisher.disable_confirms();
        for (std::size_t sent = 0; sent < messages; ++sent) {
            publisher.send("", queue, std::to_string(published++) + std::string(size, ' '),
                           {.persistent = persistent});
        }
        harness::await_depth(node, queue, before + messages);
    }

    void purge() const { client().purge_queue(queue); }

    // Consumes the queue, which must have exactly these messages, in order.
    void expect(std::size_t first, std::size_t end) const {
        REQUIRE(harness::depth_of(node, queue) == end - first);
        auto consumer = client();
        consumer.consume(queue, 100);
        for (auto number = first; number < end; ++number) {
            const auto delivery = consumer.next_delivery(1min).value();
            REQUIRE(std::stoul(delivery.body) == number);
            consumer.acknowledge(delivery.tag);
        }
        harness::await_depth(node, queue, 0);
    }

    void require_exact_undo() {
        const auto first = published;
        publish(5);
        purge();
        CHECK_THAT(run("undo --verbose " + queue), Contains("from the undo log"));
        expect(first, published);
    }

    bool is_tapped() const {
        return node
            .eval(harness::lookup_queue("/", queue) +
                  "{_, _, _, [_, _, _, Debug, _]} = sys:get_status(amqqueue:get_pid(Q)),"
                  "proplists:delete(rabbit_hot_backup_activity, Debug) =/= [].")
            .is_atom("true");
    }

    void roll_over() const {
        node.eval(
            "ra_log_wal:force_roll_over(ra_log_wal), sys:get_state(ra_log_wal),"
            "ra_log_segment_writer:await(ra_log_segment_writer).");
    }

    // Waits until the spool keeps no large file that RabbitMQ does not have.
    void await_freed() const {
        wait_for("a spool without large files", [&] {
            const auto find = "find " + spool().string() + " -type f -links 1 -size +1000k";
            return node.shell(find, 1min).output.empty();
        });
    }
};

// A classic queue with a wrong policy, and a ledger of what clients have received.
struct Discarding : Logged {
    harness::Policy policy;
    std::multiset<std::size_t> received;

    void set_limit(const std::string& definition) {
        policy = {"/", "limit", '^' + queue + '$', definition};
        harness::set_policy(node, policy);
    }

    void send(std::size_t messages, bool persistent = true) {
        auto publisher = client();
        for (std::size_t sent = 0; sent < messages; ++sent) {
            const auto priority = static_cast<std::uint8_t>(published % 3);
            publisher.send("", queue, std::to_string(published++),
                           {.persistent = persistent, .priority = priority});
            publisher.next_event(1min).value();
        }
    }

    void drain() {
        auto getter = client();
        while (const auto body = getter.get(queue)) {
            received.insert(std::strtoul(body->c_str(), nullptr, 10));
        }
    }

    void await_depth_at_most(std::size_t depth) const {
        wait_for("discards", [&] { return harness::depth_of(node, queue).value() <= depth; });
    }

    // Afterwards clients must have received each message exactly once.
    void require_all_after_undo() {
        harness::clear_policy(node, policy);
        drain();
        REQUIRE(received.size() < published);
        run("undo " + queue);
        drain();
        std::multiset<std::size_t> all;
        for (std::size_t number = 0; number < published; ++number) {
            all.insert(number);
        }
        CHECK(received == all);
    }
};

}  // namespace

TEST_CASE("consumed backlogs of three times the spool need no backup, and none stores them") {
    Logged logged(GENERATE("classic", "quorum"));
    const auto backups = logged.backups();
    for (int round = 0; round < 16; ++round) {
        logged.publish(60, large);
        logged.expect(logged.published - 60, logged.published);
        logged.await_status("#{spool_bytes := B} when B < 8000000");
    }
    logged.roll_over();
    CHECK(logged.backups() == backups);
    logged.require_exact_undo();
    logged.await_freed();
}

TEST_CASE_METHOD(Logged, "a backlog of half the spool starts a backup, which an undo then uses") {
    const auto before = backups();
    publish(250, large);
    wait_for("a backup", [&] { return backups() > before; });
    publish(3);
    purge();
    run("undo " + queue);
    expect(0, 253);
}

TEST_CASE("a purged quorum backlog that exceeds the spool is stored, and leaves the disk") {
    Logged logged("quorum");
    const auto before = logged.backups();
    logged.publish(400, large);
    logged.roll_over();
    logged.await_freed();
    logged.client().delete_queue(logged.queue);
    wait_for("a backup", [&] { return logged.backups() > before; });
    logged.await_freed();
    logged.run("undo " + logged.queue);
    logged.expect(0, 400);
}

TEST_CASE("the older messages of a quorum queue come from the backup before the purge") {
    Logged logged("quorum");
    logged.publish(10);
    // The time is the condition: a removal file has all messages of the minute before a backup.
    const auto old_enough = std::chrono::system_clock::now() + 61s;
    wait_for("a minute", [&] { return std::chrono::system_clock::now() > old_enough; });
    logged.run("create");
    logged.publish(5);
    logged.roll_over();
    logged.purge();
    logged.run("undo " + logged.queue);
    logged.expect(0, 15);
}

TEST_CASE_METHOD(Logged, "a clean restart keeps what a consumer held, and nothing that it acked") {
    publish(3);
    auto consumer = client();
    consumer.consume(queue, 0);
    publish(3);
    for (int number = 0; number < 6; ++number) {
        const auto delivery = consumer.next_delivery(1min).value();
        if (number == 0 || number > 3) {
            consumer.acknowledge(delivery.tag);
        }
    }
    harness::await_depth(node, queue, 3);
    publish(2, 20, false);
    consumer.abandon();
    node.stop();
    node.start();
    purge();
    run("undo " + queue);
    expect(1, 4);
}

TEST_CASE_METHOD(Logged,
                 "a queue that no backup has gets its arguments, and a lost binding is named") {
    const std::string type = GENERATE("classic", "quorum");
    const harness::QueueOptions options{
        .arguments = {{"x-queue-type", {type}}, {"x-max-length", {99}}}};
    queue += ".new";
    client().declare_queue(queue, options);
    client().bind_queue(queue, "amq.direct", queue);
    client().publish("amq.direct", queue, "0");
    node.eval("rabbit_hot_backup_undo_log:seal(0, fun(_) -> ok end).");
    client().delete_queue(queue);
    CHECK_THAT(run("undo " + queue, 1), Contains("messages from exchange amq.direct"));
    expect(0, 1);
    CHECK_NOTHROW(client().declare_queue(queue, options));
}

// RabbitMQ removes a queue's record last. The test puts it back for the time of one backup.
TEST_CASE("a deletion is undone although a backup has met it half done") {
    Logged logged(GENERATE("classic", "quorum"));
    CAPTURE(logged.queue);
    logged.publish(20);
    logged.node.eval(harness::lookup_queue("/", logged.queue) + "persistent_term:put(record, Q).");
    logged.client().delete_queue(logged.queue);
    logged.node.eval("ok = rabbit_db_queue:set(persistent_term:get(record)).");
    logged.run("create");
    logged.node.eval("rabbit_amqqueue:internal_delete(persistent_term:get(record), <<>>).");
    CHECK_THAT(logged.run("undo --verbose " + logged.queue), Contains("from the undo log"));
    logged.expect(0, 20);
}

TEST_CASE_METHOD(Logged, "a deleted queue does not hide the deletion of a stream with its name") {
    publish(3);
    client().delete_queue(queue);
    client().declare_queue(queue, {.arguments = {{"x-queue-type", {std::string("stream")}}}});
    client().publish("", queue, "in the stream");
    run("create");
    client().delete_queue(queue);
    CHECK_THAT(run("undo --yes " + queue, 1), Contains("no backup has the end of the stream"));
    client().delete_queue(queue);
}

TEST_CASE_METHOD(Logged, "a queue that expires is undone") {
    publish(7);
    const harness::Policy policy{"/", "expiry", '^' + queue + '$', R"({"expires": 100})"};
    harness::set_policy(node, policy);
    wait_for("the expiry", [&] {
        return node
            .eval(R"(rabbit_amqqueue:exists({resource, <<"/">>, queue, <<")" + queue + "\">>}).")
            .is_atom("false");
    });
    harness::clear_policy(node, policy);
    CHECK_THAT(run("undo " + queue), Contains("expir"));
    expect(0, 7);
}

TEST_CASE_METHOD(Discarding, "what a new limit discards among busy clients is undone exactly") {
    const std::string limit =
        GENERATE(R"({"max-length": 5})", R"({"max-length-bytes": 20})", R"({"message-ttl": 0})",
                 R"({"message-ttl": 50, "dead-letter-exchange": "missing"})");
    CAPTURE(limit);
    queue += ".priorities";
    client().declare_queue(queue, {.arguments = {{"x-max-priority", {2}}}});
    send(20);
    run("create");
    send(20, false);
    {
        auto consumer = client();
        consumer.consume(queue, 8);
        std::vector<harness::Delivery> held(8);
        std::ranges::generate(held, [&] { return consumer.next_delivery(1min).value(); });
        set_limit(limit);
        send(30, false);
        received.insert(std::stoul(held[1].body));
        consumer.acknowledge(held[1].tag);
        consumer.nack(held[3].tag, true);
        send(10);
    }
    drain();
    run("create");
    send(30);
    await_depth_at_most(10);
    {
        auto consumer = client();
        drain();
        consumer.consume(queue, 0, {.acknowledge = false});
        send(10);
        for (int count = 0; count < 10; ++count) {
            received.insert(std::stoul(consumer.next_delivery(1min).value().body));
        }
    }
    require_all_after_undo();
}

TEST_CASE_METHOD(Discarding, "a window outlasts a clean restart, and has what the recovery drops") {
    send(20);
    auto consumer = client();
    SECTION("a length limit") {
        consumer.consume(queue, 4);
        consumer.next_delivery(1min).value();
        set_limit(R"({"max-length": 5})");
    }
    SECTION("a TTL") {
        drain();
        set_limit(R"({"message-ttl": 2000})");
    }
    send(10);
    consumer.abandon();
    node.stop();
    node.start();
    send(10);
    await_depth_at_most(5);
    require_all_after_undo();
}

TEST_CASE_METHOD(Discarding, "an expiry amid deliveries that need no acknowledgement is inexact") {
    set_limit(R"({"message-ttl": 600000})");
    send(1);
    client().send("", queue, "1", {.expiration = "0"});
    harness::await_depth(node, queue, 2);
    {
        auto consumer = client();
        consumer.consume(queue, 0, {.acknowledge = false});
        harness::await_depth(node, queue, 0);
    }
    harness::clear_policy(node, policy);
    CHECK_THAT(run("undo " + queue, 1), Contains("cannot tell which"));
    CHECK(harness::depth_of(node, queue) == 2U);
}

TEST_CASE_METHOD(Discarding, "a queue that was declared with its limit has no event") {
    queue += ".ring";
    client().declare_queue(queue, {.arguments = {{"x-max-length", {5}}}});
    set_limit(R"({"max-length": 50})");
    send(20);
    CHECK_THAT(run("undo --since '1 hour ago'"), !Contains(queue));
}

TEST_CASE_METHOD(Discarding, "a flood of discards is cut off, and costs a purge nothing") {
    Logged other;
    set_limit(R"({"max-length": 1})");
    auto publisher = client();
    for (int count = 0; count < 400; ++count) {
        publisher.publish("", queue, std::string(large, ' '));
    }
    other.publish(60, large);
    other.purge();
    run("undo " + other.queue);
    other.expect(0, 60);
    harness::clear_policy(node, policy);
    CHECK_THAT(run("undo " + queue, 1), Contains("more than the undo log had room for"));
    CHECK(harness::depth_of(node, queue) > 50U);
    drain();
}

TEST_CASE_METHOD(Logged, "transient messages that a backup has omitted are named") {
    // Records of earlier cases must not be mistaken for this message.
    await_status("#{spool_bytes := B} when B < 1000000");
    publish(1, 1'000'000, false);
    await_status("#{spool_bytes := B} when B > 1000000");
    run("create --no-transient");
    await_status("#{spool_bytes := B} when B < 1000000");
    publish(2, 20, false);
    purge();
    CHECK_THAT(run("undo " + queue, 1), Contains("1 transient message"));
    expect(1, 3);
}

TEST_CASE_METHOD(Logged, "with the message log too, a purge is one event") {
    set_hot_backup(node, "message_log.queues", queue);
    harness::await_message_log(node, "#{problem := none}");
    run("create");
    publish(4);
    purge();
    CHECK(run("undo --since '1 hour ago' 2>&1 | grep -c /" + queue + '$') == "1\n");
    run("undo " + queue);
    expect(0, 4);
    set_hot_backup(node, "message_log.queues", "none");
    harness::await_message_log(node, "off");
    require_exact_undo();
}

TEST_CASE_METHOD(Logged, "an excluded queue has no tap, and no proof") {
    set_hot_backup(node, "undo_log.exclude", queue);
    wait_for("the tap's removal", [&] { return !is_tapped(); });
    publish(4);
    purge();
    CHECK_THAT(run("undo " + queue, 1), Contains("undo_log.exclude"));
    // The queue's name exceeds the match limit of this pattern.
    set_hot_backup(node, "undo_log.exclude", R"(^((\w*)*)*-?(\w*)*(\w*)*\W)");
    wait_for("the tap", [&] { return is_tapped(); });
    run("create");
    require_exact_undo();
    set_hot_backup(node, "undo_log.exclude", "none");
}

TEST_CASE_METHOD(Logged, "a fanout of 20 MB to 60 queues is stored once, and drops nothing") {
    set_hot_backup(node, "undo_log.max_spool", "64MiB");
    await_status("#{max_spool := 67108864}");
    auto publisher = client();
    const auto name = [&](int number) { return queue + '.' + std::to_string(number); };
    for (int number = 0; number < 60; ++number) {
        publisher.declare_queue(name(number));
        publisher.bind_queue(name(number), "amq.fanout", "");
    }
    run("create");
    node.eval("sys:suspend(rabbit_hot_backup_undo_writer).");
    for (int number = 0; number < 40; ++number) {
        publisher.publish("amq.fanout", "", std::to_string(number) + std::string(500'000, ' '));
    }
    await_memory("{Used, _} when Used > 20000000, Used < 22000000");
    node.eval("sys:resume(rabbit_hot_backup_undo_writer).");
    await_memory("{0, _}");
    await_status("#{dropped := 0, spool_bytes := B} when B > 20000000, B < 30000000");
    publisher.purge_queue(name(30));
    run("undo " + name(30));
    for (int number = 0; number < 40; ++number) {
        REQUIRE(publisher.get(name(30)) == std::to_string(number) + std::string(500'000, ' '));
    }
    set_hot_backup(node, "undo_log", "false");
    await_status("off");
    for (int number = 0; number < 60; ++number) {
        publisher.delete_queue(name(number));
    }
}

TEST_CASE_METHOD(Logged, "no memory stays counted for unacknowledged messages or a killed queue") {
    auto consumer = client();
    consumer.consume(queue, 0);
    publish(20, large);
    await_memory("{0, _}");
    await_status("#{spool_bytes := B} when B > 1000000");
    const auto process = harness::lookup_queue("/", queue) + "Pid = amqqueue:get_pid(Q),";
    wait_for("a tap that holds a message", [&] {
        client().publish("", queue, std::string(large, ' '));
        return node
            .eval(process + "sys:suspend(Pid), {Used, _} = rabbit_hot_backup_memory:usage()," +
                  "case Used > 0 of true -> exit(Pid, kill); false -> sys:resume(Pid) end.")
            .is_atom("true");
    });
    await_memory("{0, _}");
}

// These cases have a node of their own, because gaps start only one backup in five minutes.
TEST_CASE("dropped messages are counted and reported, and one backup closes the gap") {
    harness::Broker broker;
    Logged logged("classic", broker);
    const auto backups = logged.backups();
    const auto drop = [&](std::size_t messages) {
        logged.exhaust_memory();
        broker.eval("sys:suspend(rabbit_hot_backup_controller).");
        logged.publish(messages / 2);
        logged.publish(messages - messages / 2, large);
        broker.eval("job ! done, sys:resume(rabbit_hot_backup_controller).");
    };
    drop(7);
    logged.await_log("the undo log is incomplete: it drops messages");
    logged.await_log("closed the gap in the undo log, which had dropped 7 messages");
    CHECK(logged.backups() == backups + 1);
    logged.purge();
    logged.run("undo " + logged.queue);
    logged.expect(0, 7);

    drop(5);
    logged.await_status("#{gap := ended}");
    // Makes the schedule look now.
    broker.eval("rabbit_hot_backup_schedule:status().");
    CHECK_THAT(logged.shell("rabbitmq-hot-backup check || true"),
               Contains("the undo log is dropping records (5 messages so far)"));
    const auto log = broker.log();
    CHECK(log.find("a log has a gap") == log.rfind("a log has a gap"));
    logged.run("create");
    logged.await_status("#{dropping := false, dropped := 0}");
}

TEST_CASE("a backup follows the loss of the spool, so a later purge is undone") {
    harness::Broker broker;
    Logged logged("classic", broker);
    logged.publish(10, large);
    logged.await_status("#{spool_bytes := B} when B > 500000");
    SECTION("someone deletes it") {
        std::filesystem::rename(logged.spool(), broker.directory() / "deleted");
    }
    SECTION("it has missed the migration to Khepri") {
        broker.eval(R"(rabbit_hot_backup_spool_files:change_store(
                           rabbit_hot_backup_compat:store_fingerprint(), {mnesia, earlier}).)");
        broker.stop();
        broker.start();
    }
    logged.await_log("the undo log is incomplete: it was interrupted");
    logged.await_log("closed the gap in the undo log");
    logged.publish(7);
    logged.purge();
    logged.run("undo " + logged.queue);
    logged.expect(0, 17);
}

TEST_CASE_METHOD(Logged, "a full spool or a stalled writer drops messages, which undo reports") {
    node.eval("sys:suspend(rabbit_hot_backup_undo_writer).");
    publish(500, large);
    purge();
    node.eval("sys:resume(rabbit_hot_backup_undo_writer).");
    CHECK_THAT(run("undo " + queue, 1), Contains("it lost 500 messages"));
    const auto restored = harness::depth_of(node, queue).value();
    CHECK(restored > 250);
    CHECK(restored < 400);
    expect(0, restored);
    // The restored messages have filled the spool again.
    set_hot_backup(node, "undo_log", "false");
    await_status("off");
}

TEST_CASE_METHOD(Logged, "a purge that a killed writer has lost is not mistaken for an older one") {
    publish(3);
    purge();
    run("create");
    node.eval("sys:suspend(rabbit_hot_backup_undo_writer).");
    publish(4);
    purge();
    node.eval("exit(whereis(rabbit_hot_backup_undo_writer), kill).");
    await_working();
    CHECK_THAT(run("undo --yes " + queue, 1), Contains("stopped unexpectedly"));
    expect(0, 3);
    require_exact_undo();
}

TEST_CASE_METHOD(Logged, "a disk that is low on space loses the spool, until there is room again") {
    publish(20, large);
    const auto set_limit = [&](const std::string& bytes) {
        node.eval("rabbit_disk_monitor:set_disk_free_limit(" + bytes + ").");
    };
    set_limit("rabbit_disk_monitor:get_disk_free() + (20 bsl 30)");
    await_status(R"(#{problem := <<"the disk is low", _/binary>>})");
    CHECK_FALSE(exists(spool()));
    CHECK_FALSE(is_tapped());
    set_limit("50000000");
    await_working();
    expect(0, 20);
    require_exact_undo();
}

TEST_CASE_METHOD(Logged, "a sweep that the plugin's stop interrupts is no problem") {
    const auto problem = node.eval(R"(
        ok = rabbit_hot_backup_compat:set_plugin_stopping(true),
        ok = rabbit_hot_backup_programs:end_all(),
        ok = rabbit_hot_backup_undo_spool:request_sweep(0),
        receive {swept, _} -> ok end,
        _ = sys:get_state(rabbit_hot_backup_undo_spool),
        #{problem := Problem} = rabbit_hot_backup_undo_log:status(),
        ok = application:stop(rabbitmq_hot_backup),
        ok = application:start(rabbitmq_hot_backup),
        Problem.)");
    CHECK(erlang::to_string(problem) == "none");
    require_exact_undo();
}

TEST_CASE_METHOD(Logged, "turning it off, or disabling the plugin, leaves nothing") {
    publish(3);
    REQUIRE(is_tapped());
    SECTION("the setting") {
        set_hot_backup(node, "undo_log", "false");
        await_status("off");
    }
    SECTION("the plugin") {
        node.rabbitmq_plugins({"disable", "rabbitmq_hot_backup"});
    }
    CHECK_FALSE(is_tapped());
    CHECK_FALSE(exists(spool().parent_path()));
    CHECK(node.eval("rabbit_queue_decorator:list() =:= [].").is_atom("true"));
    expect(0, 3);
}

}  // namespace logged_node_cases
