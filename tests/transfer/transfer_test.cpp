// Messages of every kind from one real broker into another.
#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/skip.hpp"
#include "tests/transfer/messages.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace transfer_cases {

namespace {

using namespace transfer_tests;
using harness::AmqpClient;
using State = hot_backup::DefinitionFinding::State;

// Sorted, because their order varies between calls.
erlang::Term target_definitions() {
    return target_broker().eval(R"(
        Sort = fun(_, Section) when is_list(Section) -> lists:sort(Section);
                  (_, Value) -> Value
               end,
        maps:map(Sort, rabbit_definitions:all_definitions()).)");
}

std::string target_queue_type(const std::string& vhost, const std::string& queue) {
    return erlang::to_string(
        target_broker().eval(harness::lookup_queue(vhost, queue) + "amqqueue:get_type(Q)."));
}

TEST_CASE("messages arrive as a consumer of the source would have seen them") {
    const bool boot = GENERATE(false, true);
    CAPTURE(boot);
    std::map<std::string, std::vector<harness::Delivery>> expected;
    // A boot is expensive, so one restore with it takes the queues of all types.
    std::vector<std::string> to_boot;
    std::vector<hot_backup::QueueOutcome> outcomes;
    for (const auto& type : harness::queue_types()) {
        CAPTURE(type);
        const std::string queue = "faithful." + type + (boot ? ".booted" : "");
        const std::string exchange = queue + ".exchange";
        AmqpClient client(source_broker().amqp_port());
        client.declare_exchange(exchange, "topic");
        client.declare_queue(queue, of_type(type));
        // A second queue with the same contents tells what a consumer sees.
        client.declare_queue(queue + ".copy", of_type(type));
        for (const auto& name : {queue, queue + ".copy"}) {
            client.bind_queue(name, exchange, "orders.#");
        }
        const auto sent = send_every_kind(client, exchange, type);
        const auto stream = type == "stream" ? std::optional(sent) : std::nullopt;
        auto& before = expected[queue];
        before = consume_all(source_broker(), "/", queue + ".copy", stream);
        REQUIRE(before.size() == sent);
        const bool has_transient =
            !boot && harness::tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0};
        if (!has_transient && type == "classic") {
            std::erase_if(before,
                          [](const auto& one) { return one.routing_key == "orders.transient"; });
        }

        if (boot) {
            to_boot.push_back("//" + queue);
        } else {
            const auto done = transfer({"//" + queue}, {.keep_deadlines = false});
            CHECK(done.booted == (type == "quorum" && !harness::has_quorum_reader()));
            REQUIRE(done.outcomes.size() == 1);
            outcomes.push_back(done.outcomes[0]);
        }
    }
    if (boot) {
        auto done = transfer(to_boot, {.boot = true, .keep_deadlines = false});
        CHECK(done.booted);
        outcomes = std::move(done.outcomes);
    }
    REQUIRE(outcomes.size() == expected.size());
    for (const auto& outcome : outcomes) {
        const auto& queue = outcome.move.to.name;
        CAPTURE(queue);
        const auto& before = expected.at(queue);
        CHECK(outcome.messages == before.size());
        CHECK(outcome.earlier == 0);
        const auto stream = outcome.type == hot_backup::QueueType::stream
                                ? std::optional(before.size())
                                : std::nullopt;
        check_same(before, consume_all(target_broker(), "/", queue, stream));
    }
}

TEST_CASE("only the named queue gets messages, behind what waits there") {
    for (const auto& type : {"classic", "quorum"}) {
        CAPTURE(type);
        const std::string queue = std::string("waiting.") + type;
        fill(source_broker(), "/", queue, type, 50);
        AmqpClient target(target_broker().amqp_port());
        target.declare_exchange("waiting", "fanout");
        for (const auto& name : {queue, queue + ".other"}) {
            target.declare_queue(name, of_type(type));
            target.bind_queue(name, "waiting", "");
            target.bind_queue(name, "amq.topic", "#");
        }
        target.publish("waiting", "", "first");
        target.publish("waiting", "", "second");

        transfer({"//" + queue});
        CHECK(count(target_broker(), "/", queue + ".other") == 2);
        const auto messages = consume_all(target_broker(), "/", queue);
        REQUIRE(messages.size() == 52);
        CHECK(messages[0].body == "first");
        CHECK(messages[1].body == "second");
        for (std::size_t n = 0; n < 50; ++n) {
            CHECK(messages[n + 2].body == body(n));
        }
    }
}

TEST_CASE("the policy decides what a non-empty queue receives") {
    using enum hot_backup::NonEmptyPolicy;
    const auto length = [] { return count(target_broker(), "/", "backlog"); };
    fill(source_broker(), "/", "backlog", "classic", 10);
    transfer({"backlog"}, {.messages = {{{1, 4}}, ""}, .non_empty = refuse});
    CHECK_THROWS_WITH(transfer({"backlog"}, {.non_empty = refuse}),
                      "queue backlog in vhost / has 4 messages already");
    CHECK(length() == 4);
    transfer({"backlog"}, {.non_empty = only_missing});
    CHECK(length() == 10);
    const auto restore_new = [] {
        transfer({"backlog"}, {.non_empty = only_new, .throws_if_incomplete = false});
    };
    if (harness::tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0}) {
        restore_new();
    } else {
        CHECK_THROWS_WITH(restore_new(), Catch::Contains("no time of arrival"));
    }
    CHECK(length() == 10);
    transfer({"backlog"}, {.non_empty = append});
    CHECK(length() == 20);
}

TEST_CASE("chosen messages come alone, by their places and by a text") {
    constexpr std::size_t all = 50;
    for (const auto& type : harness::queue_types()) {
        CAPTURE(type);
        const auto queue = "chosen." + type;
        fill(source_broker(), "/", queue, type, all);
        const auto bring = [&](const hot_backup::MessageChoice& choice) {
            AmqpClient(target_broker().amqp_port()).delete_queue(queue);
            return transfer({"//" + queue}, {.messages = choice}).outcomes.at(0).messages;
        };
        const auto bodies = [&](std::size_t count) {
            std::vector<std::string> found;
            for (const auto& message :
                 consume_all(target_broker(), "/", queue,
                             type == "stream" ? std::optional(count) : std::nullopt)) {
                found.push_back(message.body);
            }
            return found;
        };
        // A range may end behind the last one.
        CHECK(bring({{{3, 3}, {49, 70}}, ""}) == 3);
        CHECK(bodies(3) == std::vector{body(2), body(48), body(49)});
        CHECK(bring({{{1, 41}}, "message 4"}) == 2);
        CHECK(bodies(2) == std::vector{body(4), body(40)});
        CHECK_THROWS_WITH(bring({{{2, 2}, {51, 51}}, ""}),
                          Catch::Contains("has 50 messages, and no message 51"));
    }
}

// Before RabbitMQ 3.13, a restore may be unable to tell which messages it has delivered already.
hot_backup::TransferPlan plan_again(const std::vector<std::string>& queues) {
    return transfer(queues, {.non_empty = hot_backup::NonEmptyPolicy::append, .dry_run = true})
        .plan;
}

TEST_CASE("what is missing is declared, vhosts too, and what exists is left alone") {
    const std::string vhost = "käse/brot";
    harness::add_vhost(source_broker(), vhost);
    harness::set_policy(source_broker(), {vhost, "limits", "^or", R"({"max-length":100000})"});
    AmqpClient source(source_broker().amqp_port(), vhost);
    source.declare_exchange("in", "topic");
    source.declare_exchange("middle", "fanout",
                            {.arguments = {{"alternate-exchange", {std::string("lost")}}}});
    source.declare_exchange("lost", "fanout");
    source.declare_exchange("dead", "direct");
    source.declare_exchange("unrelated", "direct");
    source.bind_exchange("middle", "in", "a.#");
    const std::string queue = "orders/ñ";
    source.declare_queue(queue, {.arguments = {{"x-queue-type", {std::string("quorum")}},
                                               {"x-dead-letter-exchange", {std::string("dead")}}}});
    source.declare_queue("other");
    source.bind_queue(queue, "middle", "");
    source.bind_queue("other", "in", "#");
    source.publish("in", "a.b", "hello");

    transfer({vhost + "/" + queue});
    harness::allow_guest(target_broker(), vhost);
    const auto messages = consume_all(target_broker(), vhost, queue);
    REQUIRE(messages.size() == 1);
    CHECK(messages[0].exchange == "in");
    CHECK(messages[0].routing_key == "a.b");
    // The bindings lead there.
    AmqpClient target(target_broker().amqp_port(), vhost);
    target.publish("in", "a.c", "new");
    CHECK(target.get(queue) == "new");
    const auto again = plan_again({vhost + "/" + queue});
    std::vector<std::string> kinds;
    for (const auto& finding : again.difference.findings) {
        CAPTURE(finding.kind, finding.name, finding.detail);
        CHECK(finding.state == State::same);
        kinds.push_back(finding.kind + " " + finding.name);
    }
    CHECK(kinds == std::vector<std::string>{"vhost " + vhost, "queue " + queue, "policy limits",
                                            "exchange dead", "exchange in", "exchange lost",
                                            "exchange middle",
                                            "binding middle -> queue " + queue + " ()",
                                            "binding in -> exchange middle (a.#)"});
}

TEST_CASE("a queue comes back under another name, bound to nothing") {
    fill(source_broker(), "/", "renamed", "classic", 10);
    AmqpClient target(target_broker().amqp_port());
    target.declare_queue("renamed");
    AmqpClient(source_broker().amqp_port()).bind_queue("renamed", "amq.fanout", "");
    transfer({"//renamed"}, {.as = "renamed.review"});
    CHECK(count(target_broker(), "/", "renamed") == 0);
    CHECK(consume_all(target_broker(), "/", "renamed.review").size() == 10);
    target.publish("amq.fanout", "", "elsewhere");
    CHECK(count(target_broker(), "/", "renamed.review") == 0);
}

// Writes a batch of messages as a client of the stream protocol does. Each is the section of AMQP
// 1.0 that has the body.
void write_batch(const std::string& queue, const std::vector<std::string>& bodies,
                 int compression) {
    std::string entries;
    for (const auto& body : bodies) {
        const auto size = std::to_string(body.size());
        entries += (entries.empty() ? "" : ",") + std::string("0:1,(5+") + size +
                   "):31,0,16#53,16#75,16#A0," + size + ",\"" + body + "\"";
    }
    source_broker().eval("{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"" +
                         queue + "\">>)), Entries = <<" + entries +
                         ">>, osiris:write(amqqueue:get_pid(Q), undefined, 1, {batch, " +
                         std::to_string(bodies.size()) + ", " + std::to_string(compression) +
                         ", byte_size(Entries), Entries}), "
                         "receive _Written -> ok after 30000 -> error(timeout) end.");
}

TEST_CASE("batches of a stream arrive as messages, and compressed ones are no silent loss") {
    if (!harness::has_streams()) {
        harness::skip("RabbitMQ has streams from 3.9 on");
    }
    const std::string queue = "batches";
    fill(source_broker(), "/", queue, "stream", 10);
    write_batch(queue, {"a", "b", "c"}, 0);
    for (const bool boot : {false, true}) {
        CAPTURE(boot);
        const auto done = transfer({"//" + queue}, {.boot = boot});
        CHECK(done.outcomes.at(0).messages == 13);
        const auto messages = consume_all(target_broker(), "/", queue, 13);
        CHECK(messages.at(9).body == body(9));
        CHECK(messages.at(10).body == "a");
        CHECK(messages.at(12).body == "c");
        AmqpClient(target_broker().amqp_port()).delete_queue(queue);
    }

    write_batch(queue, {"d", "e"}, 1);
    fill(source_broker(), "/", "batches.other", "classic", 10);
    CHECK_THROWS_WITH(transfer({"//batches*"}, {.boot = true}),
                      "queue batches in vhost / of the backup was not restored: 2 of its messages, "
                      "from offset 13 on, are in compressed batches");
    CHECK(make_plan({"//" + queue}).queues.at(0).to_declare);
    CHECK(count(target_broker(), "/", "batches.other") == 10);
}

TEST_CASE("a plan changes nothing") {
    fill(source_broker(), "/", "planned", "quorum", 10);
    const auto before = target_definitions();
    const auto plan = transfer({"//planned", "//faithful.*"},
                               {.non_empty = hot_backup::NonEmptyPolicy::append, .dry_run = true})
                          .plan;
    CHECK(plan.queues.size() > 1);
    CHECK_FALSE(plan.difference.missing.empty());
    CHECK((target_definitions() == before));
    CHECK(count(source_broker(), "/", "planned") == 10);
}

TEST_CASE("a queue that its server has named comes back under its name") {
    const std::string name = "amq.gen-1";
    source_broker().eval("rabbit_amqqueue:declare(rabbit_misc:r(<<\"/\">>, queue, <<\"" + name +
                         "\">>), true, false, [], none, <<\"guest\">>).");
    AmqpClient(source_broker().amqp_port()).publish("", name, "hello");
    transfer({"//" + name});
    CHECK(consume_all(target_broker(), "/", name).size() == 1);
}

TEST_CASE("what the target refuses concerns that queue alone") {
    AmqpClient source(source_broker().amqp_port());
    source.declare_exchange("refusing", "fanout");
    for (const auto* queue : {"refused.free", "refused.taken"}) {
        fill(source_broker(), "/", queue, "classic", 10);
        source.bind_queue(queue, "refusing", "");
    }
    // These fill the first request, so the refusal is in the second.
    for (int n = 0; n < 100; ++n) {
        source.declare_exchange("refusing." + std::to_string(n), "topic");
        source.bind_queue("refused.free", "refusing." + std::to_string(n), "#");
    }
    AmqpClient target(target_broker().amqp_port());
    // No backup has it: it goes with its connection.
    target.declare_queue("refused.taken", {.durable = false, .exclusive = true});
    CHECK_THROWS_WITH(transfer({"//refused.*"}),
                      Catch::Contains("queue refused.taken in vhost / was refused by ") &&
                          Catch::Contains("the name is already used by a different object"));
    CHECK(consume_all(target_broker(), "/", "refused.free").size() == 10);
}

TEST_CASE("a queue that was declared and got nothing is removed again") {
    fill(source_broker(), "/", "withdrawn", "classic", 10);
    Callbacks callbacks;
    callbacks.progress = [](auto) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed, "no luck with this queue");
    };
    CHECK_THROWS_WITH(transfer({"//withdrawn"}, {.callbacks = callbacks}),
                      "no luck with this queue");
    CHECK(make_plan({"//withdrawn"}).queues.at(0).to_declare);
}

TEST_CASE("queues keep their types and arguments whatever the target's defaults are") {
    AmqpClient source(source_broker().amqp_port());
    source.declare_exchange("by header", "headers");
    source.declare_queue("typed.classic", {.arguments = {{"x-max-length", {std::int64_t{1000}}},
                                                         {"x-max-priority", {std::int8_t{5}}}}});
    // "There is such a header, whatever it says": JSON has no word for it.
    source_broker().eval(
        "rabbit_binding:add({binding, rabbit_misc:r(<<\"/\">>, exchange, <<\"by header\">>), "
        "<<>>, rabbit_misc:r(<<\"/\">>, queue, <<\"typed.classic\">>), "
        "[{<<\"x-match\">>, longstr, <<\"all\">>}, {<<\"urgent\">>, void, undefined}]}, "
        "<<\"guest\">>).");
    // One that says nothing of itself.
    source.declare_queue("typed.plain");
    source.declare_exchange("typing", "topic");
    source.bind_queue("typed.plain", "typing", "#");
    for (const auto* queue : {"typed.classic", "typed.plain"}) {
        source.publish("", queue, "old");
    }
    // What would give a client's queue another type, and what RabbitMQ's import waits for.
    const auto set = [](const std::string& key, const std::string& value) {
        target_broker().eval("application:set_env(rabbit, " + key + ", " + value + ").");
    };
    set("default_queue_type", "rabbit_quorum_queue");
    set("target_cluster_size_hint", "3");
    transfer({"//typed.classic", "//typed.plain"});
    // A binding that is missing comes back to a queue that is there, too.
    target_broker().eval(
        "rabbit_binding:remove({binding, rabbit_misc:r(<<\"/\">>, exchange, <<\"typing\">>), "
        "<<\"#\">>, rabbit_misc:r(<<\"/\">>, queue, <<\"typed.plain\">>), []}, <<\"guest\">>).");
    source.purge_queue("typed.plain");
    transfer({"//typed.plain"});
    set("default_queue_type", "rabbit_classic_queue");
    set("target_cluster_size_hint", "1");
    const auto records = [](const harness::Broker& broker) {
        return erlang::to_string(
            broker.eval("{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, "
                        "<<\"typed.classic\">>)), {lists:keydelete(<<\"x-queue-type\">>, 1, "
                        "amqqueue:get_arguments(Q)), [element(5, B) || B <- "
                        "rabbit_binding:list_for_destination(amqqueue:get_name(Q))]}."),
            10000);
    };
    CHECK(records(target_broker()) == records(source_broker()));
    CHECK(plan_again({"//typed.classic", "//typed.plain"}).difference.missing.empty());
    CHECK(target_queue_type("/", "typed.classic") == "rabbit_classic_queue");
    CHECK(target_queue_type("/", "typed.plain") == "rabbit_classic_queue");
    // Both exchanges route as before.
    AmqpClient target(target_broker().amqp_port());
    target.send("by header", "", "new", {.headers = {{"urgent", {std::string("yes")}}}});
    target.send("typing", "any.key", "new");
    wait_for_confirms(target, 2);
    for (const auto* queue : {"typed.classic", "typed.plain"}) {
        const auto messages = consume_all(target_broker(), "/", queue);
        REQUIRE(messages.size() == 2);
        CHECK(messages[0].body == "old");
        CHECK(messages[1].body == "new");
    }
}

TEST_CASE("an exchange of a plugin that is off keeps no other queue from coming back") {
    // What a plugin does when it is enabled.
    source_broker().eval(
        "rabbit_registry:register(exchange, <<\"x-own\">>, rabbit_exchange_type_fanout).");
    AmqpClient source(source_broker().amqp_port());
    source.declare_exchange("foreign", "x-own");
    for (const auto* queue : {"foreign.bound", "foreign.other"}) {
        fill(source_broker(), "/", queue, "classic", 10);
    }
    source.bind_queue("foreign.bound", "foreign", "");
    const auto done = transfer({"//foreign.*"});
    CHECK(done.outcomes.size() == 2);
    const auto& findings = done.plan.difference.findings;
    CHECK(std::ranges::count(findings, State::withheld, &hot_backup::DefinitionFinding::state) ==
          2);
    for (const auto* queue : {"foreign.bound", "foreign.other"}) {
        CHECK(consume_all(target_broker(), "/", queue).size() == 10);
    }
}

TEST_CASE("a queue does not expire while others get their messages") {
    fill(source_broker(), "/", "kept.a", "classic", 3000);
    fill(source_broker(), "/", "kept.b", "classic", 10);
    AmqpClient client(target_broker().amqp_port());
    client.declare_queue("kept.b", {.arguments = {{"x-expires", {std::int32_t{1500}}}}});
    // Otherwise it could expire during the backup, before the restore has seen it.
    client.consume("kept.b", 1);
    Callbacks callbacks;
    callbacks.progress = [](auto) { std::this_thread::sleep_for(std::chrono::milliseconds(1)); };
    const auto done =
        transfer({"//kept.*"}, {.callbacks = callbacks, .declared = [&] { client.cancel(); }});
    REQUIRE(done.plan.lifetimes.size() == 1);
    CHECK(done.plan.lifetimes[0].queues == std::vector<hot_backup::QueueName>{{"/", "kept.b"}});
    CHECK(consume_all(target_broker(), "/", "kept.b").size() == 10);
    // Its expiry would change the definitions during a later case.
    client.delete_queue("kept.b");
}

TEST_CASE("queues go into another vhost, with what belongs to them, or as quorum queues") {
    AmqpClient source(source_broker().amqp_port());
    fill(source_broker(), "/", "moved", "classic", 10);
    source.declare_exchange("moving", "fanout");
    source.bind_queue("moved", "moving", "");
    const std::string vhost = "elsewhere";
    transfer({"//moved"}, {.to_vhost = vhost, .definitions = {.quorum = true}});
    harness::allow_guest(target_broker(), vhost);
    AmqpClient target(target_broker().amqp_port(), vhost);
    target.publish("moving", "", "new");
    const auto messages = consume_all(target_broker(), vhost, "moved");
    REQUIRE(messages.size() == 11);
    CHECK(messages[0].body == body(0));
    CHECK(messages[10].body == "new");
    CHECK(target_queue_type(vhost, "moved") == "rabbit_quorum_queue");
}

TEST_CASE("users, permissions and parameters come when they are asked for") {
    const std::string vhost = "staffed";
    harness::add_vhost(source_broker(), vhost);
    harness::add_user(source_broker(), "ann", "her password");
    fill(source_broker(), vhost, "q", "classic", 3);
    AmqpClient(source_broker().amqp_port(), vhost).declare_exchange("unbound", "topic");
    source_broker().eval(R"(
        ok = rabbit_auth_backend_internal:set_permissions(
               <<"ann">>, <<"staffed">>, <<"^a">>, <<>>, <<".*">>, <<"tests">>),
        ok = rabbit_auth_backend_internal:set_topic_permissions(
               <<"ann">>, <<"staffed">>, <<"unbound">>, <<"^w">>, <<"^r">>, <<"tests">>),
        ok = rabbit_vhost_limit:parse_set(
               <<"staffed">>, <<"{\"max-connections\":7}">>, <<"tests">>).)");
    transfer({vhost + "/q"},
             {.definitions = {.users = true, .permissions = true, .parameters = true}});
    const std::string matches = R"(
        {ok, _} = rabbit_access_control:check_user_pass_login(<<"ann">>, <<"her password">>),
        [Rights] = rabbit_auth_backend_internal:list_user_permissions(<<"ann">>),
        #{vhost := <<"staffed">>, configure := <<"^a">>, write := <<>>, read := <<".*">>} =
            maps:from_list(Rights),
        [Topic] = rabbit_auth_backend_internal:list_user_topic_permissions(<<"ann">>),
        #{vhost := <<"staffed">>, exchange := <<"unbound">>, write := <<"^w">>, read := <<"^r">>} =
            maps:from_list(Topic),
        {ok, 7} = rabbit_vhost_limit:connection_limit(<<"staffed">>).)";
    CHECK_NOTHROW(target_broker().eval(matches));
}

TEST_CASE("a target queue of another type is left alone, and stops no other") {
    fill(source_broker(), "/", "retyped", "quorum", 10);
    fill(source_broker(), "/", "retyped.other", "classic", 10);
    AmqpClient(target_broker().amqp_port()).declare_queue("retyped", of_type("classic"));
    const auto before = target_definitions();
    const std::string conflict =
        "queue retyped in vhost / is a classic queue, but in the backup it is a quorum queue";
    CHECK_THROWS_WITH(transfer({"//retyped"}), conflict);
    CHECK((target_definitions() == before));
    CHECK_THROWS_WITH(transfer({"//retyped*"}), conflict);
    CHECK(count(target_broker(), "/", "retyped") == 0);
    CHECK(count(target_broker(), "/", "retyped.other") == 10);
}

}  // namespace

}  // namespace transfer_cases
