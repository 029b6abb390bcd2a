// Restores that declare and deliver several queues at once.
#include "sidecar/transfer/target/live_definitions.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace overlap_cases {
namespace {

using namespace transfer_tests;
using hot_backup::Error;
using hot_backup::ErrorCode;

// Not an Error, so the restore ends without tidying up.
struct Killed {};

Callbacks at_messages(std::map<std::uint64_t, std::function<void()>> actions) {
    return {.progress = [steps = std::move(actions)](std::uint64_t done) {
        if (steps.contains(done)) {
            steps.at(done)();
        }
    }};
}

erlang::Term classic_queue(const std::string& vhost, std::size_t number) {
    return erlang::tuple({erlang::atom("queue"), erlang::binary(vhost),
                          erlang::binary(std::to_string(number)), erlang::binary("classic"),
                          erlang::atom("false"), erlang::list({})});
}

TEST_CASE("overlap: a queue is sent before the previous one confirms, and each fails alone") {
    for (const auto* queue : {"overlap.a", "overlap.b", "overlap.c"}) {
        fill(source_broker(), "/", queue, "classic", 1);
    }
    const auto& target = target_broker();
    const auto suspend_first = [&] { harness::suspend_queue(target, "overlap.a"); };
    const auto resume_first_and_delete_second = [&] {
        harness::resume_queue(target, "overlap.a");
        harness::AmqpClient(target.amqp_port()).delete_queue("overlap.b");
    };
    const auto done = transfer(
        {"//overlap.*"},
        {.callbacks = at_messages({{1, suspend_first}, {2, resume_first_and_delete_second}}),
         .throws_if_incomplete = false});
    REQUIRE(done.failures.size() == 1);
    CHECK_THAT(done.failures[0].what(), Catch::Contains("overlap.b"));
    REQUIRE(done.outcomes.size() == 2);
    CHECK(done.outcomes[0].move.to.name == "overlap.a");
    CHECK(done.outcomes[0].audit.counted == 1U);
    CHECK(done.outcomes[1].audit.counted == 1U);
}

TEST_CASE("overlap: queues that awaited their confirms at an interruption get no duplicates") {
    constexpr std::size_t messages = 5;
    std::vector<std::string> queues;
    for (int n = 10; n < 30; ++n) {
        queues.push_back("several." + std::to_string(n));
        // A queue that needs a sandbox would be restored after the others.
        const bool is_quorum = n % 4 == 0 && harness::has_quorum_reader();
        fill(source_broker(), "/", queues.back(), is_quorum ? "quorum" : "classic", messages);
    }
    const harness::TempDir directory;
    const auto attempt = [&](const Callbacks& callbacks) {
        return transfer({"//several.*"},
                        {.journal = directory / "journal", .callbacks = callbacks});
    };
    const auto kill = [] { throw Killed(); };
    const auto interrupt = [] { throw Error(ErrorCode::interrupted, "interrupted"); };
    CHECK_THROWS_AS(attempt(at_messages({{10 * messages + 1, kill}})), Killed);
    CHECK_THROWS_WITH(attempt(at_messages({{5 * messages + 1, interrupt}})), "interrupted");
    forget_deliveries();

    const auto done = attempt({});
    REQUIRE(done.outcomes.size() == queues.size());
    for (std::size_t n = 0; n < queues.size(); ++n) {
        CAPTURE(queues[n]);
        const auto& outcome = done.outcomes[n];
        CHECK(outcome.move.to.name == queues[n]);
        CHECK(outcome.earlier == (n < 15 ? messages : 0));
        CHECK(outcome.doubtful_begin == outcome.doubtful_end);
        const auto received = consume_all(target_broker(), "/", queues[n]);
        REQUIRE(received.size() == messages);
        for (std::size_t position = 0; position < messages; ++position) {
            CHECK(received[position].body == body(position));
        }
    }
}

TEST_CASE("overlap: batches that share a sync of the journal resume in order") {
    constexpr std::size_t messages = 700;
    const auto large_body = [](std::size_t n) { return body(n) + std::string(16384, '.'); };
    const auto interrupt = GENERATE(false, true);
    const auto forget = GENERATE(false, true);
    const auto queue = std::string("announced") + (interrupt ? ".i" : "") + (forget ? ".f" : "");
    CAPTURE(queue);
    fill(source_broker(), "/", queue, "classic", 0);
    harness::AmqpClient publisher(source_broker().amqp_port());
    for (std::size_t n = 0; n < messages; ++n) {
        publisher.send("", queue, large_body(n));
    }
    wait_for_confirms(publisher, messages);

    const harness::TempDir directory;
    const auto stop = [&] {
        if (interrupt) {
            throw Error(ErrorCode::interrupted, "interrupted");
        }
        throw Killed();
    };
    constexpr std::size_t stop_at = 200;
    CHECK_THROWS(transfer({"//" + queue}, {.journal = directory / "journal",
                                           .callbacks = at_messages({{stop_at, stop}})}));
    await_deliveries(target_broker(), queue);
    const auto held = count(target_broker(), "/", queue);
    REQUIRE(held > 0);
    if (forget) {
        forget_deliveries();
    }

    const auto outcome = transfer({"//" + queue}, {.journal = directory / "journal",
                                                   .non_empty = hot_backup::NonEmptyPolicy::append})
                             .outcomes.at(0);
    if (!forget) {
        CHECK(outcome.earlier == held);
        CHECK(outcome.doubtful_begin == outcome.doubtful_end);
    } else if (interrupt) {
        CHECK(outcome.doubtful_begin == outcome.earlier);
        CHECK(outcome.doubtful_end == held);
    } else {
        CHECK(outcome.doubtful_begin == outcome.earlier);
        CHECK(outcome.doubtful_end > stop_at);
        CHECK(outcome.doubtful_end <= messages);
    }
    const auto received = consume_all(target_broker(), "/", queue);
    REQUIRE(received.size() == held + messages - outcome.earlier);
    for (std::size_t n = 0; n < received.size(); ++n) {
        REQUIRE((received[n].body == large_body(n < held ? n : n - held + outcome.earlier)));
    }
}

TEST_CASE("order: small queues are restored first, but after those that may get dead letters") {
    harness::skip_without_quorum_reader();
    fill(source_broker(), "/", "order.a_long", "quorum", 3000);
    fill(source_broker(), "/", "order.b_heavy", "classic", 0);
    fill(source_broker(), "/", "order.c_medium", "classic", 1500);
    fill(source_broker(), "/", "order.d_small", "quorum", 20);
    fill(source_broker(), "/", "order.e_small", "classic", 2);
    harness::AmqpClient client(source_broker().amqp_port());
    for (int n = 0; n < 20; ++n) {
        client.publish("", "order.b_heavy", std::string(1'000'000, '.'));
    }
    client.declare_queue(
        "order.a_retry",
        {.arguments = {{"x-dead-letter-exchange", {std::string()}},
                       {"x-dead-letter-routing-key", {std::string("order.a_long")}}}});
    client.publish("", "order.a_retry", "waiting");

    std::vector<std::string> order;
    for (const auto& outcome : transfer({"//order.*"}).outcomes) {
        order.push_back(outcome.move.to.name);
    }
    CHECK(order == std::vector<std::string>{"order.d_small", "order.e_small", "order.c_medium",
                                            "order.b_heavy", "order.a_long", "order.a_retry"});
    CHECK(count(target_broker(), "/", "order.a_long") == 3000);
}

TEST_CASE("overlap: concurrent declarations name the refused ones, and obey a vhost's limit") {
    const auto& target = target_broker();
    harness::add_vhost(target, "unlimited");
    harness::add_vhost(target, "limited");
    target.eval(R"(ok = rabbit_vhost_limit:set(<<"limited">>, [{<<"max-queues">>, 1}], <<>>).)");
    std::vector<erlang::Term> declarations;
    declarations.reserve(34);
    for (std::size_t n = 0; n < 30; ++n) {
        declarations.push_back(classic_queue(n == 17 ? "absent" : "unlimited", n));
    }
    for (std::size_t n = 30; n < 34; ++n) {
        declarations.push_back(classic_queue("limited", n));
    }
    const auto refusals = connect_to(target)->declare(declarations);
    std::vector<std::size_t> refused;
    std::ranges::transform(refusals, std::back_inserter(refused), &hot_backup::Refusal::number);
    // Older releases check the limit only in a client's channel.
    if (target.version() >= hot_backup::RabbitmqVersion{3, 13, 7}) {
        CHECK(refused == std::vector<std::size_t>{17, 31, 32, 33});
    } else {
        CHECK(refused.at(0) == 17);
    }
}

}  // namespace
}  // namespace overlap_cases
