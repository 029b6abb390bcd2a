// `undo` on a broker without any log: what its counters prove, and what remains a guess.
#include "sidecar/repository/repository.hpp"
#include "sidecar/undo/log/raft_outline.hpp"
#include "tests/cli/on_terminal.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <future>

namespace undo_without_log_cases {
namespace {

using Catch::Contains;
using harness::AmqpClient;
using Texts = std::vector<std::string>;

constexpr std::chrono::minutes patience{2};

harness::Broker& node() {
    static harness::Broker shared({.plugins = {"rabbitmq_management"}});
    return shared;
}

void back_up() {
    REQUIRE(harness::create_backup(node(), node().repository()).exit_code == 0);
}

Texts undo_arguments(Texts arguments) {
    arguments.insert(arguments.begin(), {"undo", "--node", node().node(), "--repository",
                                         node().repository(), "--scratch", node().directory()});
    return arguments;
}

harness::CliResult undo(int status, Texts arguments) {
    arguments.emplace_back("--json");
    auto result = harness::run_cli(undo_arguments(arguments), node().client_options());
    CAPTURE(arguments, result.output, result.error_output);
    REQUIRE(result.exit_code == status);
    return result;
}

bool has_idle_counters() {
    using hot_backup::RabbitmqVersion;
    const auto version = harness::tested_version();
    return version < RabbitmqVersion{3, 12, 0} || RabbitmqVersion{3, 13, 0} <= version;
}

void skip_without_idle_counters() {
    if (!has_idle_counters()) {
        harness::skip("RabbitMQ 3.12 publishes no counters of a hibernating classic queue");
    }
}

void roll_over() {
    const auto logs =
        "filelib:wildcard(\"" + node().data_directory().string() + "/quorum/*/*.wal\")";
    node().eval("persistent_term:put(old_logs, " + logs +
                "), ra_log_wal:force_roll_over(ra_log_wal).");
    harness::wait_for("the rollover", patience, [] {
        return node()
            .eval("lists:any(fun filelib:is_file/1, persistent_term:get(old_logs)).")
            .is_atom("false");
    });
}

struct Queue {
    explicit Queue(std::string queue, const std::string& type = "classic",
                   const harness::AmqpTable& arguments = {})
        : name(std::move(queue)) {
        auto options = transfer_tests::of_type(type);
        options.arguments.insert(options.arguments.end(), arguments.begin(), arguments.end());
        client.declare_queue(name, options);
    }

    Texts publish(int messages) {
        Texts bodies;
        for (int number = 0; number < messages; ++number) {
            client.publish("", name, bodies.emplace_back(std::to_string(++published)));
        }
        return bodies;
    }

    // With acknowledgements, on a channel that is closed afterwards.
    Texts drain() {
        const auto length = client.queue_length(name);
        AmqpClient consumer(node().amqp_port());
        consumer.consume(name, 50);
        Texts bodies;
        while (bodies.size() < length) {
            const auto delivery = consumer.next_delivery(patience).value();
            bodies.push_back(delivery.body);
            consumer.acknowledge(delivery.tag);
        }
        harness::await_depth(node(), name, 0);
        return bodies;
    }

    void purge() { client.purge_queue(name); }
    void remove() { client.delete_queue(name); }

    // Passes messages through a quorum queue until a snapshot has replaced its present entries.
    void work_until_snapshot() {
        constexpr std::size_t batch = 1000;
        const auto member =
            harness::lookup_queue("/", name) + "{Name, _} = P = amqqueue:get_pid(Q),";
        node().eval(member +
                    "{Index, _, _} = rabbit_hot_backup_guard:quorum_overview(P, 10000), "
                    "persistent_term:put(old_index, Index).");
        const auto has_snapshot = member + R"(
            Uid = rabbit_hot_backup_queue_compat:member_uid(Name, node(), 10000),
            Indexes = [element(2, Row) || Row <- ets:lookup(ra_log_snapshot_state, Uid)],
            lists:max([0 | Indexes]) > persistent_term:get(old_index).)";
        AmqpClient publisher(node().amqp_port());
        publisher.disable_confirms();
        drain();
        harness::wait_for("a snapshot of " + name, patience, [&] {
            for (std::size_t sent = 0; sent < batch; ++sent) {
                publisher.send("", name, std::string(1000, '.'));
            }
            harness::await_depth(node(), name, batch);
            drain();
            return node().eval(has_snapshot).is_atom("true");
        });
    }

    void await_hibernation() const {
        const auto question =
            harness::lookup_queue("/", name) +
            "rabbit_hot_backup_classic_compat:is_hibernating(amqqueue:get_pid(Q)).";
        harness::wait_for("the hibernation of " + name, patience,
                          [&] { return node().eval(question).is_atom("true"); });
    }

    std::string name;
    AmqpClient client{node().amqp_port()};
    int published = 0;
};

std::string listed_in(const harness::CliResult& result) {
    std::string text;
    for (auto line : result.lines) {
        line.erase("command");  // it names the repository
        text += line.at("message_type") == "status" ? "" : line.dump() + '\n';
    }
    return text;
}

// The list of all events, from a copy of the repository in which the files with this ending are
// corrupt.
std::string list_without(std::string_view ending, const std::string& since) {
    const auto copy = node().directory() / "corrupt";
    std::filesystem::remove_all(copy);
    std::filesystem::copy(node().repository(), copy, std::filesystem::copy_options::recursive);
    const auto repository = hot_backup::Repository::open(hot_backup::posix_file_system(), copy);
    std::size_t corrupted = 0;
    for (const auto& id : repository.list()) {
        auto manifest = repository.read_manifest(id);
        while (const auto file = manifest.next_file()) {
            if (!file->path.ends_with(ending)) {
                continue;
            }
            for (const auto& extent : file->extents) {
                std::fstream pack(repository.pack_path(extent.pack.text()));
                REQUIRE(pack.seekp(static_cast<std::streamoff>(extent.offset)).put('?').good());
                ++corrupted;
            }
        }
    }
    REQUIRE(corrupted > 0);
    const auto result = harness::run_cli({"undo", "--node", node().node(), "--repository", copy,
                                          "--no-backup", "--since", since, "--json"},
                                         node().client_options());
    return listed_in(result);
}

}  // namespace

TEST_CASE("a backlog that consumers took is no event") {
    skip_without_idle_counters();
    Queue jobs("jobs");
    jobs.publish(40);
    back_up();
    jobs.drain();
    back_up();
    jobs.publish(30);
    jobs.purge();
    const auto error = undo(1, {"jobs"}).line("error");
    CHECK_THAT(error.at("message"), Contains("a purge of up to 30 messages"));
    CHECK_THAT(error.at("hint"), Contains("Consumers took the 40") && Contains("undo_log true"));
    CHECK(jobs.drain().empty());
    CHECK_THAT(undo(0, {"--no-backup"}).output, !Contains("//jobs"));
}

TEST_CASE("consumers just before the backup, or after the purge, do not hide a purge") {
    skip_without_idle_counters();
    Queue before("consumed-before");
    Queue after("consumed-after");
    before.publish(20);
    before.drain();
    const auto first = before.publish(20);
    const auto second = after.publish(20);
    back_up();
    before.purge();
    after.purge();
    {
        AmqpClient consumer(node().amqp_port());
        consumer.consume(after.name, 0, {.acknowledge = false});
        for (const auto& body : after.publish(20)) {
            REQUIRE(consumer.next_delivery(patience).value().body == body);
        }
        consumer.cancel();
    }
    undo(1, {before.name, "--yes"});
    // Messages that go straight to such a consumer never enter the queue, so this one is proven.
    undo(0, {after.name, "--no-backup"});
    CHECK(before.drain() == first);
    CHECK(after.drain() == second);
}

TEST_CASE("the counters prove a purge only if nothing else left the queue") {
    skip_without_idle_counters();
    Queue idle("idle", "classic", {{"x-max-priority", {2}}});
    Queue late("late");
    Queue taken("taken");
    Queue expired("expired");
    Queue limited("limited", "classic", {{"x-max-length", {5}}});
    Queue replaced("replaced");
    const auto purged = idle.publish(5);
    const auto all = {&idle, &late, &taken, &expired, &limited, &replaced};
    for (auto* queue : all) {
        queue->publish(5 - queue->published);
    }
    back_up();
    late.publish(2);
    REQUIRE(taken.client.get(taken.name));
    limited.publish(1);
    replaced.remove();
    Queue("replaced").publish(5);
    std::ranges::for_each(all, &Queue::purge);
    expired.client.send("", expired.name, "brief", {.expiration = "1"});
    expired.client.queue_length(expired.name);  // follows the message into the queue
    harness::await_depth(node(), expired.name, 0);
    auto expected = idle.publish(2);
    std::ranges::for_each(all, &Queue::await_hibernation);
    back_up();

    const auto exact = undo(0, {idle.name});
    CHECK(exact.line("event").at("kind") == "purge");
    CHECK(exact.line("summary").at("complete") == true);
    expected.insert(expected.end(), purged.begin(), purged.end());
    CHECK(idle.drain() == expected);
    CHECK(undo(0, {idle.name}).line("summary").at("messages") == 0);
    CHECK_THAT(undo(1, {late.name, "--no-backup"}).output,
               Contains("no backup has 2 of the purged"));
    for (const auto* queue : {&taken, &expired, &limited, &replaced}) {
        CHECK(undo(1, {queue->name, "--no-backup", "--dry-run"}).line("event").at("kind") ==
              "drop");
    }
}

TEST_CASE("the purge of an idle queue is restored, as a drop if the queue has no counters") {
    Queue dormant("dormant");
    const auto purged = dormant.publish(5);
    dormant.await_hibernation();
    back_up();
    dormant.purge();
    dormant.await_hibernation();

    const auto result = undo(has_idle_counters() ? 0 : 1, {dormant.name, "--yes"});
    CHECK(result.line("event").at("kind") == (has_idle_counters() ? "purge" : "drop"));
    CHECK(dormant.drain() == purged);
}

TEST_CASE("a consumer that holds the last message does not hide a purge") {
    Queue overtaken("overtaken", "classic", {{"x-max-priority", {2}}});
    overtaken.publish(1);
    AmqpClient consumer(node().amqp_port());
    consumer.consume(overtaken.name, 1);
    const auto held = consumer.next_delivery(patience).value();
    consumer.cancel();
    const Texts purged{"first", "second", "third"};
    for (const auto& body : purged) {
        overtaken.client.send("", overtaken.name, body, {.priority = 2});
        REQUIRE(overtaken.client.next_event(patience));
    }
    back_up();
    overtaken.purge();

    CHECK(undo(1, {overtaken.name, "--yes"}).line("event").at("kind") == "drop");
    consumer.acknowledge(held.tag);
    CHECK(overtaken.drain() == purged);
}

TEST_CASE("a loss by policy does not bring back an earlier purge") {
    skip_without_idle_counters();
    harness::skip_without_quorum_reader();
    Queue classic("capped-classic");
    Queue quorum("capped-quorum", "quorum");
    classic.publish(5);
    quorum.publish(5);
    back_up();
    classic.purge();
    quorum.purge();
    classic.publish(30);
    const auto good = quorum.publish(30);
    back_up();
    const harness::Policy cap{"/", "cap", "^capped-", R"({"max-length": 1})"};
    harness::set_policy(node(), cap);
    harness::await_depth(node(), classic.name, 1);
    harness::await_depth(node(), quorum.name, 1);
    harness::clear_policy(node(), cap);

    CHECK_THAT(undo(1, {classic.name}).output,
               Contains("29 messages left it") && Contains("the earlier purge of 5 messages"));
    CHECK(classic.drain().size() == 1);
    undo(0, {quorum.name, "--no-backup"});
    CHECK_THAT(quorum.drain(), Catch::UnorderedEquals(good));
}

TEST_CASE("only the dead letters that reached no queue come back") {
    harness::skip_without_quorum_reader();
    Queue dead("dead-letters");
    Queue source("half-routed", "quorum");
    dead.client.bind_queue(dead.name, "amq.topic", "routed.*");
    source.client.bind_queue(source.name, "amq.fanout", "");
    for (const auto* key : {"routed.1", "lost.1", "routed.2", "lost.2", "kept"}) {
        source.client.publish("amq.fanout", key, key);
    }
    back_up();
    const harness::Policy cap{"/", "half", "^half-",
                              R"({"max-length": 1, "dead-letter-exchange": "amq.topic"})"};
    harness::set_policy(node(), cap);
    harness::await_depth(node(), source.name, 1);
    harness::await_depth(node(), dead.name, 2);
    harness::clear_policy(node(), cap);
    const bool has_all_routes = node().eval("catch rabbit_khepri:is_enabled().").is_atom("true");
    undo(has_all_routes ? 0 : 1, {source.name, "--yes"});
    CHECK(source.drain() == Texts{"kept", "lost.1", "lost.2"});
}

TEST_CASE("after a hole in a Raft log, undo uses the surviving publications") {
    harness::skip_without_quorum_reader();
    Queue deleted("deleted-orders", "quorum");
    deleted.publish(20);
    back_up();
    deleted.publish(10);
    roll_over();

    INFO("the surviving acknowledgements show that the backlog is gone");
    const auto surviving = deleted.publish(150);
    for (int taken = 0; taken < 120; ++taken) {
        REQUIRE(deleted.client.get(deleted.name));
    }
    deleted.remove();
    CHECK_THAT(undo(1, {deleted.name, "--yes"}).output,
               Contains("no backup has all its log entries"));
    CHECK(deleted.drain() == surviving);
}

TEST_CASE("a backlog that consumers took in a hole of the Raft log does not come back") {
    harness::skip_without_quorum_reader();
    Queue orders("orders", "quorum");
    orders.publish(20);
    back_up();
    orders.work_until_snapshot();
    roll_over();
    const auto surviving = orders.publish(30);
    REQUIRE(orders.client.get(orders.name));
    orders.purge();
    orders.work_until_snapshot();
    CHECK_THAT(undo(1, {orders.name, "--yes"}).output,
               Contains("no backup has all its log entries"));
    CHECK(orders.drain() == surviving);
}

TEST_CASE("messages that a consumer returned in a hole of the Raft log come back after a purge") {
    harness::skip_without_quorum_reader();
    Queue returned("returned", "quorum");
    const auto purged = returned.publish(5);
    {
        AmqpClient consumer(node().amqp_port());
        consumer.consume(returned.name, 3);
        REQUIRE(consumer.next_delivery(patience));
        back_up();
    }
    harness::wait_for("the returned messages", patience,
                      [&] { return returned.client.queue_length(returned.name) == purged.size(); });
    roll_over();
    returned.purge();
    returned.work_until_snapshot();
    const auto result = harness::run_cli(undo_arguments({returned.name, "--json", "--yes"}),
                                         node().client_options());
    CAPTURE(result.output, result.error_output);
    const bool has_hole = Contains("no backup has all its log entries").match(result.output);
    // Later releases may keep these entries despite the snapshot.
    if (harness::tested_version() < hot_backup::RabbitmqVersion{4, 3, 0}) {
        CHECK(has_hole);
    }
    CHECK(result.exit_code == (has_hole ? 1 : 0));
    CHECK(returned.drain() == purged);
}

TEST_CASE("a queue that was replaced by one of another type gets its bindings back") {
    harness::skip_without_quorum_reader();
    for (const auto& [old_type, new_type] :
         std::map<std::string, std::string>{{"classic", "quorum"}, {"quorum", "classic"}}) {
        Queue queue("was-" + old_type, old_type);
        queue.client.bind_queue(queue.name, "amq.direct", queue.name);
        queue.publish(1);
        back_up();
        queue.remove();
        const Queue replacement(queue.name, new_type);
        // Nothing shows what else happened to the classic one of the two.
        undo(1, {queue.name, "--yes"});
        queue.client.publish("amq.direct", queue.name, "routed");
        CHECK(queue.drain() == Texts{"1", "routed"});
    }
}

TEST_CASE("a queue that is deleted again after an undo is restored, or not called complete") {
    harness::skip_without_quorum_reader();
    Queue twice("twice", "quorum");
    twice.client.bind_queue(twice.name, "amq.direct", "twice");
    twice.publish(2);
    back_up();
    twice.remove();
    undo(0, {twice.name});
    twice.publish(1);
    twice.remove();
    back_up();
    CHECK(undo(0, {twice.name, "--no-backup"}).line("summary").at("messages") == 3);

    INFO("no backup has seen its third life");
    twice.remove();
    CHECK_THAT(undo(1, {twice.name}).output, Contains("after it was restored"));
    const Queue unbound(twice.name, "quorum");
    CHECK_THAT(undo(1, {twice.name}).output, Contains("lacks a binding from exchange amq.direct"));
    undo(0, {twice.name, "--again", "--no-backup"});
    CHECK(twice.drain() == Texts{"1", "2", "3"});
}

TEST_CASE("running clients do not make an undo incomplete, but an eviction does") {
    harness::skip_without_quorum_reader();
    Queue busy("busy", "quorum", {{"x-max-length", {1000}}});
    Queue full("full", "quorum");
    busy.publish(50);
    full.publish(20);
    back_up();
    busy.purge();
    full.remove();
    back_up();
    auto undone = std::async(std::launch::async, [&] {
        return harness::run_cli(undo_arguments({busy.name}), node().client_options());
    });
    while (undone.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
        busy.publish(1);
        busy.client.get(busy.name);
        busy.client.get(busy.name);
    }
    const auto result = undone.get();
    CAPTURE(result.output, result.error_output);
    CHECK(result.exit_code == 0);

    Queue shorter(full.name, "quorum", {{"x-max-length", {5}}});
    shorter.client.consume(full.name, 1);
    CHECK_THAT(undo(1, {full.name, "--no-backup"}).output, Contains("would exceed its max-length"));
}

TEST_CASE("undo asks only a person, and only about a guess", "[any_release]") {
    skip_without_idle_counters();
    Queue guess("guess");
    Queue proven("proven");
    guess.publish(3);
    proven.publish(3);
    back_up();
    REQUIRE(guess.client.get(guess.name));
    guess.purge();
    proven.purge();
    back_up();
    // With job control, as in an interactive shell. The trap keeps the shell from using exec.
    const std::string typed = "set -m; trap : EXIT; ";
    const auto run = [](const std::string& shell, const std::string& words, const char* answer) {
        auto options = node().client_options();
        options.input = answer;
        const auto command = cli_test::shell_command(undo_arguments({"--no-backup"}));
        return cli_test::on_terminal(shell + command + ' ' + words, options, 500).output;
    };
    CHECK_THAT(run(typed, "guess", "n\n"),
               Contains("[y/N]") && Contains("--as NAME") && Contains("consumers took at least 1"));
    for (const auto* words : {"proven", "guess --dry-run", "guess --as copy"}) {
        CHECK_THAT(run(typed, words, "n\n"), !Contains("[y/N]"));
    }
    CHECK(guess.drain().empty());
    CHECK_THAT(run(typed, "guess", "y\n"), Contains("[y/N]"));
    CHECK(guess.drain().size() == 3);
    CHECK_THAT(run(typed, "guess --again --yes", "n\n"), !Contains("[y/N]"));
    CHECK(guess.drain().size() == 3);
    CHECK_THAT(run("", "guess --again", "n\n"), !Contains("[y/N]") && Contains("needs --yes"));
    CHECK(guess.drain().empty());
    CHECK_THAT(run("", "guess --again --yes", "n\n"), !Contains("[y/N]"));
    CHECK(guess.drain().size() == 3);
}

TEST_CASE("a script gets a guess only with --yes, and the exact events anyway", "[any_release]") {
    skip_without_idle_counters();
    Queue deleted("script-deleted");
    Queue dropped("script-dropped");
    Queue first("script-first");
    Queue second("script-second");
    for (auto* queue : {&deleted, &dropped, &first, &second}) {
        queue->publish(3);
    }
    const Texts all{"1", "2", "3"};
    back_up();
    REQUIRE(dropped.client.get(dropped.name));
    for (auto* queue : {&dropped, &first, &second}) {
        queue->purge();
    }
    deleted.remove();
    const auto paste = [](const harness::CliResult& result) {
        const std::string command = result.line("not_undone").at("command");
        CHECK_THAT(command, Contains(" --yes"));
        CHECK(node().shell("TMPDIR=$HOME " + command, patience).exit_code == 1);
    };

    const auto plan = undo(1, {deleted.name, "--dry-run"});
    CHECK(plan.line("event").at("guess") == true);
    CHECK(plan.line("not_undone").is_null());
    const auto alone = undo(1, {deleted.name});
    CHECK_THAT(alone.line("not_undone").at("line"), Contains("would restore 3 messages"));
    CHECK(alone.line("summary").at("declared") == 0);
    CHECK_THROWS(AmqpClient(node().amqp_port()).queue_length(deleted.name));
    paste(alone);
    CHECK(deleted.drain() == all);

    const auto mixed = undo(1, {first.name, dropped.name, second.name, "--no-backup"});
    CHECK(first.drain() == all);
    CHECK(second.drain() == all);
    CHECK(dropped.drain().empty());
    paste(mixed);
    CHECK(dropped.drain() == all);
}

// As the last case, it also compares the events of all others.
TEST_CASE("the list reads no log of a quiet queue, and is the same without the outlines") {
    harness::skip_without_quorum_reader();
    Queue quiet("outlined-quiet", "quorum");
    Queue purged("outlined-purged", "quorum");
    // From 4.3, the purge's entry may not survive the rollover. Then only a backlog shows it.
    if (harness::tested_version() >= hot_backup::RabbitmqVersion{4, 3, 0}) {
        purged.publish(12);
    }
    back_up();
    purged.publish(12);
    purged.purge();
    roll_over();
    const auto middle = harness::create_backup(node(), node().repository());
    quiet.publish(15);
    const auto last = harness::create_backup(node(), node().repository());
    quiet.drain();
    back_up();
    const auto list = [](const std::string& since) {
        return listed_in(undo(0, {"--no-backup", "--since", since}));
    };
    const std::string recently = last.line("summary").at("instant");
    CHECK(list_without(".wal", recently) == list(recently));

    const std::string day = "1 day ago";
    const auto all = list(day);
    CHECK_THAT(all, Contains(purged.name) && !Contains(quiet.name));
    CHECK(list_without(hot_backup::raft_outline_path, day) == all);
    const std::string id = middle.line("summary").at("backup");
    REQUIRE(harness::run_cli({"delete", id, "--repository", node().repository()}).exit_code == 0);
    CHECK(list_without(hot_backup::raft_outline_path, day) == list(day));
}

}  // namespace undo_without_log_cases
