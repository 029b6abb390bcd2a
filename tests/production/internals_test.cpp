// No code or message of ours crashes a broker process, whatever a node runs.
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/queue_memory.hpp"

namespace internals_cases {

using namespace queue_memory;
using Catch::Contains;

TEST_CASE("queues on a node without the plugin survive restores and their dry runs") {
    const Broker broker;
    AmqpClient client(broker.amqp_port());
    for (const auto& type : queue_types()) {
        client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
        client.publish("", type, "old");
    }
    REQUIRE(create_backup(broker, broker.repository()).exit_code == 0);
    const Broker peer({.hot_backup = false, .cookie = broker.cookie()});
    join(peer, broker.node());
    for (const auto& type : queue_types()) {
        const auto queue = "live." + type;
        AmqpClient other(peer.amqp_port());
        other.declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        other.publish("", queue, "live");
        await_metadata_replication(peer);
        const auto process = [&] {
            return with_queue(peer, queue,
                              "erlang:phash2(case P of {Name, _} -> whereis(Name); _ -> P end)")
                .as_unsigned();
        };
        const auto restore = [&](std::vector<std::string> options) {
            options.insert(options.begin(),
                           {"restore", "latest", "--json", "-r", broker.repository(), "--into",
                            broker.node(), "--queue", type, "--as", queue});
            return run_cli(options, broker.client_options());
        };
        const auto before = process();
        INFO(type);
        std::vector<std::string> comparing{"--missing"};
        // A quorum queue of RabbitMQ 3.8 is compared only after a boot, which a dry run omits.
        if (tested_version() >= hot_backup::RabbitmqVersion{3, 9, 0}) {
            comparing.emplace_back("--dry-run");
        }
        CHECK_THAT(restore(comparing).output, Contains("where the plugin is not running"));
        CHECK(restore({}).exit_code == 1);
        const auto appended = restore({"--append"});
        INFO(appended.output);
        if (type == "stream") {
            // Its offsets are read and set on the leader.
            CHECK(appended.exit_code == 1);
            CHECK_THAT(appended.output, Contains("where the plugin is not running"));
        } else {
            CHECK(appended.exit_code == 0);
        }
        CHECK(process() == before);
    }
    CHECK_THAT(peer.log(), !Contains("hot_backup"));
}

TEST_CASE("an unknown release loses the features whose internals have changed, and says so") {
    const Broker broker;
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    keep_awake(broker, "orders");
    client.publish("", "orders", "confirmed");
    if (harness::can_check_from({3, 13, 0}, "unchanged internals")) {
        integration::pretend_release(broker, "9.0.0");
        CHECK_THAT(create_backup(broker, broker.repository()).output, !Contains("turned off"));
    }

    // A release whose message store has renamed its timer's message, and exits on the old one.
    const TempDir code;
    broker.eval("Directory = \"" + code.path().string() + R"(", M = rabbit_msg_store,
        {ok, {_, [{_, {_, Forms}}]}} = beam_lib:chunks(element(2, code:get_object_code(M)), [abstract_code]),
        Rename = fun({clause, L, [{atom, A, sync}, S], G, B}) -> {clause, L, [{atom, A, renamed}, S], G, B};
                    (Clause) -> Clause end,
        Changed = [case F of {function, L, handle_info, 2, Cs} -> {function, L, handle_info, 2, lists:map(Rename, Cs)};
                             _ -> F end || F <- Forms],
        {ok, M, Beam} = compile:forms(Changed, [debug_info, no_ssa_opt]),
        ok = file:write_file(Directory ++ "/rabbit_msg_store.beam", Beam),
        true = code:add_patha(Directory), {module, M} = code:load_file(M).)",
                2min);
    integration::pretend_release(broker, "9.1.0");
    const auto created = create_backup(broker, broker.repository());
    CHECK(created.exit_code == 0);
    const auto is_named = Contains("flushing classic queues is turned off");
    CHECK_THAT(created.output, is_named);
    CHECK(created.line("summary").at("coverage").at("unflushed_queues") == 1);
    CHECK_THAT(run_cli({"check", "--json", "-n", broker.node()}, broker.client_options()).output,
               is_named);
    CHECK(client.get("orders") == "confirmed");
    CHECK_THAT(broker.log(), !Contains("terminating"));
}

TEST_CASE("an exception at the plugin's start does not fail the boot") {
    // The plugin cannot create a table that exists.
    const Broker broker;
    stop_app(broker);
    broker.eval(R"(Test = self(), Owner = spawn(fun() ->
            ets:new(rabbit_hot_backup_runtime_settings, [named_table]), Test ! created, receive stop -> ok end end),
        receive created -> register(owner, Owner) end.)");
    start_app(broker);
    AmqpClient(broker.amqp_port()).declare_queue("served");
    wait_for("the error",
             [&] { return broker.log().find("Backups are disabled") != std::string::npos; });
    CHECK_THAT(create_backup(broker, broker.repository()).output, Contains("is not running"));

    broker.eval("owner ! stop.");
    integration::enable_only(broker, "");
    integration::enable_only(broker, "rabbitmq_hot_backup");
    CHECK(create_backup(broker, broker.repository()).exit_code == 0);
}

}  // namespace internals_cases
