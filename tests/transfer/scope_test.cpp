// A vhost comes back whole. The witness is the live broker's own listing.
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/transfer/vhost_scene.hpp"

#include <random>

namespace scope_cases {
namespace {

using namespace transfer_tests;
using Catch::Contains;
using Words = std::vector<std::string>;

std::string live_topology(const harness::Broker& broker) {
    const auto text = broker.eval(R"(V = <<"scene">>,
        Queues = [{amqqueue:get_name(Q), amqqueue:get_type(Q), rabbit_policy:name(Q),
                   lists:keydelete(<<"x-queue-type">>, 1, amqqueue:get_arguments(Q))} || Q <- rabbit_amqqueue:list(V)],
        All = rabbit_exchange:info_all(V, [name, type, auto_delete, internal, arguments, policy]) ++ Queues
            ++ rabbit_binding:list(V) ++ rabbit_policy:list(V) ++ rabbit_auth_backend_internal:list_vhost_permissions(V),
        iolist_to_binary([io_lib:format("~0p~n", [One]) || One <- lists:sort(All)]).)");
    return text.as<erlang::Binary>()->bytes;
}

void declare_random_topology(const VhostScene& scene, std::mt19937& random) {
    const auto one_of = [&](const Words& words) { return words[random() % words.size()]; };
    auto client = scene.client();
    Words exchanges{"x0", "x1", "x2", "x3", "x4", "x5"};
    const Words queues{"q0", "q1", "q2"};
    for (const auto& name : exchanges) {
        harness::ExchangeOptions options{.auto_delete = random() % 5 == 0,
                                         .internal = random() % 3 == 0};
        if (random() % 4 == 0) {
            options.arguments = {{"alternate-exchange", {one_of(exchanges)}}};
        }
        client.declare_exchange(name, one_of({"direct", "fanout", "topic", "headers"}), options);
    }
    exchanges.emplace_back("amq.topic");
    for (const auto& name : queues) {
        auto options = of_type(one_of({"classic", "quorum"}));
        if (random() % 2 == 0) {
            options.arguments.push_back({"x-dead-letter-exchange", {one_of(exchanges)}});
        }
        client.declare_queue(name, options);
    }
    for (int binding = 0; binding < 10; ++binding) {
        harness::AmqpTable arguments;
        if (random() % 3 == 0) {
            arguments = {{"n", {std::int16_t{1}}}};
        }
        if (random() % 3 == 0) {
            client.bind_queue(one_of(queues), one_of(exchanges), one_of({"", "a.#"}), arguments);
        } else {
            client.bind_exchange(one_of(exchanges), one_of(exchanges), one_of({"", "a.#"}),
                                 arguments);
        }
    }
    harness::set_policy(scene.broker,
                        {scene.vhost, "queues", one_of({"^q1", "^unused"}), R"({"max-length":9})"});
    scene.broker.eval(R"(ok = rabbit_policy:set(<<"scene">>, <<"exchanges">>, <<")" +
                      one_of(exchanges) +
                      R"(">>, [{<<"alternate-exchange">>, <<"x0">>}], 0, <<"exchanges">>, <<>>).)");
}

}  // namespace

TEST_CASE("a restored vhost equals its random original") {
    std::mt19937 random(harness::seed());
    for (int round = 0; round < (harness::is_soak() ? 200 : 8); ++round) {
        CAPTURE(harness::seed(), round);
        const VhostScene scene;
        declare_random_topology(scene, random);
        const auto original = live_topology(scene.broker);
        scene.back_up();
        scene.delete_vhost();
        CHECK_THAT(scene.restore({round % 2 == 0 ? "--permissions" : "--everything"}),
                   !Contains("NOT declared") && !Contains("DIFFERS") && !Contains("MISSING") &&
                       !Contains("not in the backup"));
        CHECK(live_topology(scene.broker) == original);
    }
}

TEST_CASE_METHOD(VhostScene, "every difference in a vhost is named, and nothing else is restored") {
    client().declare_queue("orders");
    client().declare_exchange("events", "topic");
    harness::add_user(broker, "member", "secret");
    harness::add_user(broker, "stranger", "secret");
    broker.eval(R"(V = <<"scene">>,
        ok = rabbit_auth_backend_internal:set_permissions(<<"member">>, V, <<>>, <<>>, <<>>, <<>>),
        ok = rabbit_policy:set_op(V, <<"cap">>, <<>>, [{<<"max-length">>, 9}], 0, <<"queues">>, <<>>),
        ok = rabbit_vhost_limit:set(V, [{<<"max-queues">>, 9}], <<>>).)");
    back_up();
    recreate_vhost();
    broker.eval(
        R"([rabbit_auth_backend_internal:delete_user(U, <<>>) || U <- [<<"member">>, <<"stranger">>]].)");
    client().declare_exchange("events", "fanout");
    client().declare_queue("newer");
    CHECK_THAT(restore(), Contains("DIFFERS, not changed: exchange events") &&
                              Contains("not in the backup, kept: queue newer") &&
                              Contains("of member in vhost scene: --permissions restores it") &&
                              Contains("cap in vhost scene: --parameters restores it") &&
                              Contains("NOT declared: limits"));
    CHECK_THAT(restore({"--everything", "--restore-access"}),
               Contains("to declare: user member") &&
                   Contains("to declare: parameter operator_policy cap") && !Contains("stranger"));
}

TEST_CASE_METHOD(VhostScene, "a restore of selected messages is not for the whole vhost") {
    const harness::Policy cap{vhost, "cap", "^export", R"({"max-length":1})"};
    client().declare_queue("orders");
    const auto needed = live_topology(broker);
    client().declare_exchange("retired", "topic");
    harness::set_policy(broker, cap);
    const auto whole = live_topology(broker);
    publish("", "orders");
    back_up();
    client().delete_exchange("retired");
    harness::clear_policy(broker, cap);

    client().purge_queue("orders");
    restore({"--grep", "orders"});
    CHECK(count(broker, vhost, "orders") == 1);
    CHECK(live_topology(broker) == needed);
    restore({"--definitions-only"});
    CHECK(live_topology(broker) == whole);
}

TEST_CASE_METHOD(VhostScene, "a definition that disappears during the restore fails it") {
    client().declare_queue("orders");
    client().declare_exchange("events", "topic");
    const Wishes wishes{
        .definitions = {.permissions = true, .everything = true, .whole_vhosts = {vhost}},
        .declared = [&] {
            harness::AmqpClient(target_broker().amqp_port(), vhost).delete_exchange("events");
        }};
    CHECK_THROWS_WITH(transfer({"scene/orders"}, wishes),
                      Contains("events in vhost scene was deleted during the restore"));
}

TEST_CASE_METHOD(VhostScene, "a client declares a converted queue as before") {
    client().declare_queue("orders");
    back_up();
    delete_vhost();
    CHECK_THAT(restore({"--everything", "--queue-type", "quorum"}), Contains("global QoS"));
    client().declare_queue("orders", of_type("quorum"));
    if (harness::can_check_from({3, 12, 0}, "the default queue type")) {
        client().declare_queue("orders");
    }
}

TEST_CASE_METHOD(VhostScene, "a shovel starts only after the messages are restored") {
    fill(broker, vhost, "orders", "classic", 1);
    broker.eval(R"(ok = rabbit_runtime_parameters:set(<<"scene">>, <<"shovel">>, <<"feed">>,
        [{<<"src-uri">>, <<"amqp:///scene">>}, {<<"src-queue">>, <<"in">>},
         {<<"dest-uri">>, <<"amqp:///scene">>}, {<<"dest-queue">>, <<"out">>}], none).)");
    const auto shovels = [] {
        return target_broker()
            .eval(R"(length(rabbit_runtime_parameters:list(<<"scene">>, <<"shovel">>)).)")
            .as_unsigned();
    };
    std::optional<std::uint64_t> during;
    transfer({"scene/orders"},
             {.definitions = {.parameters = true},
              .callbacks = {.progress = [&](std::uint64_t) { during = shovels(); }}});
    CHECK(during == 0U);
    CHECK(shovels() == 1U);
    delete_vhost();
}

}  // namespace scope_cases
