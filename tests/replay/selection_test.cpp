// Which of the logged messages a command selects: periods, filters, repeats and points in time.
#include "tests/replay/logged_queue.hpp"

#include <catch2/catch.hpp>

namespace selection_cases {
namespace {

using namespace replay_tests;

Texts operator+(Texts first, const Texts& second) {
    first.insert(first.end(), second.begin(), second.end());
    return first;
}

}  // namespace

TEST_CASE("--since and --until are exact, within a slice and across slices",
          on_cluster_in_turn(0)) {
    for (auto& queue : both_types()) {
        Texts times{moment()};
        std::vector<Texts> batches;
        for (int batch = 0; batch < 5; ++batch) {
            batches.push_back(queue.pass(4));
            times.push_back(moment());
            if (batch >= 2) {
                site().roll_over();
                site().back_up();
            }
        }
        for (std::size_t first = 0; first < batches.size(); ++first) {
            Texts expected;
            for (auto last = first; last < batches.size(); ++last) {
                expected = expected + batches[last];
                check_exactly(queue.printed({"--since", times[first], "--until", times[last + 1]}),
                              expected);
            }
        }
        const Texts period{"--since", times[1], "--until", times[2]};
        check_exactly(queue.restored(period), batches[1]);
        check_exactly(queue.found(Texts{"consumed"} + period), batches[1]);

        INFO("after the last backup");
        const auto start = hot_backup::now();
        queue.pass(4);
        const auto end = moment();
        queue.check(queue.printed({"--until", end}), Interval{start, hot_backup::now()});
    }
}

TEST_CASE("a replay begins with the messages that were waiting at --since", on_cluster_in_turn(4)) {
    for (auto& queue : both_types()) {
        queue.pass();
        queue.ledger.clear();
        queue.publish(5, "in the previous backup");
        site().back_up();
        queue.publish(5, "in no backup");
        queue.since = moment();
        queue.purge();
        queue.pass();
        queue.publish(5, "in two backups");
        site().roll_over();
        site().back_up();
        site().back_up();
        queue.check(queue.printed());
    }
}

TEST_CASE("filters and search apply to logged messages", on_cluster_in_turn(2)) {
    for (auto& queue : both_types()) {
        queue.pass();
        AmqpClient client(site().front().amqp_port());
        client.bind_queue(queue.name, "amq.direct", queue.name + ".paid");
        const auto paid = queue.pass(queue.new_bodies(3, "paid"), [&](const Texts& bodies) {
            for (const auto& body : bodies) {
                client.send(
                    "amq.direct", queue.name + ".paid", body,
                    {.headers = {{"tenant", {"acme"}}}, .message_id = body, .type = "invoice"});
            }
        });
        queue.pass();
        site().roll_over();
        site().back_up();
        for (const auto& filter :
             {Texts{"--header", "tenant=acme"}, Texts{"--property", "type=invoice"},
              Texts{"--routing-key", "#.paid"}}) {
            check_exactly(queue.printed(filter), paid);
            check_exactly(queue.found(filter), paid);
        }
        check_exactly(queue.printed({"--grep", "[0-9] PAID$", "--regex", "--ignore-case"}), paid);
        check_exactly(queue.printed({"--from", "21", "--count", "3"}), paid);
        const std::string ids = site().directory() / "ids";
        harness::write_file(ids, paid[1] + '\n');
        check_exactly(queue.printed({"--only-ids", ids}), {paid[1]});
        check_exactly(queue.restored({"--grep", "paid", "--skip-ids", ids}), {paid[0], paid[2]});
        const auto anywhere = site().run({"search", paid[1], "--since", queue.since});
        CHECK(anywhere.line("summary").at("messages") == 1);
        CHECK(anywhere.line("match")["queue"] == queue.name);
    }
}

TEST_CASE("a message that was replayed into its queue is replayed only once again",
          on_cluster_in_turn(3)) {
    for (auto& queue : both_types()) {
        AmqpClient client(site().front().amqp_port());
        queue.pass(Texts(10, "equal"), [&](const Texts& bodies) {
            for (const auto& body : bodies) {
                client.send("", queue.name, body);
            }
        });
        std::string before_replay;
        for (int replay = 0; replay < 3; ++replay) {
            queue.pass(5);
            site().back_up();
            before_replay = moment();
            queue.check(queue.restored({}, queue.name));
            site().roll_over();
        }
        site().back_up();
        queue.check(queue.printed());
        queue.check(queue.printed({"--since", before_replay}));
    }
}

TEST_CASE("--as-of gives a quorum queue's contents at any point in time", on_cluster_in_turn(1)) {
    // With a delivery limit, every release requeues to the front.
    LoggedQueue queue("quorum", {{"x-delivery-limit", {100}}});
    Texts contents;
    std::vector<std::pair<std::string, Texts>> history;
    const auto record = [&] {
        queue.await_depth(contents.size());
        history.emplace_back(moment(), contents);
    };
    const auto publish = [&] {
        contents = contents + queue.publish(5);
        record();
    };
    record();
    publish();
    site().back_up();
    publish();
    {
        AmqpClient consumer(site().front().amqp_port());
        consumer.consume(queue.name, 1);
        const auto take = [&] { return consumer.next_delivery(patience).value(); };
        for (int taken = 0; taken < 3; ++taken) {
            consumer.nack(take().tag, true);
            const auto again = take();
            record();
            consumer.acknowledge(again.tag);
            std::erase(contents, again.body);
            record();
        }
    }
    queue.await_no_consumers();
    site().roll_over();
    publish();
    const auto before_purge = history.back();
    queue.purge();
    contents.clear();
    record();
    publish();
    site().roll_over();
    site().back_up();
    publish();
    const auto too_early = queue.printed({"--as-of", history.back().first});
    CHECK(too_early.exit_code != 0);
    CHECK(too_early.bodies.empty());
    queue.remove();
    const auto deleted = moment();
    site().roll_over();
    site().back_up();

    for (const auto& [time, expected] : history) {
        check_exactly(queue.printed({"--as-of", time}), expected);
    }
    CHECK(queue.printed({"--as-of", deleted}).bodies.empty());
    check_exactly(queue.restored({"--as-of", before_purge.first}), before_purge.second);
    check_exactly(queue.restored({"--as-of", history.back().first}, queue.name), contents);
}

TEST_CASE("--as-of refuses a classic queue", on_cluster_in_turn(1)) {
    LoggedQueue queue("classic");
    queue.publish(5);
    site().back_up();
    const auto time = moment();
    site().back_up();
    const auto refused = queue.printed({"--as-of", time});
    CHECK(refused.exit_code != 0);
    CHECK(refused.bodies.empty());
    CHECK_THAT(refused.report, Catch::Contains("quorum"));
}

}  // namespace selection_cases
