// An untested release whose internals differ. A feature follows the change, or is off and says so.
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/queue_memory.hpp"
#include "tests/standby/support.hpp"

namespace changed_internals_cases {
namespace {

using namespace harness;
using namespace standby_test;
using Catch::Contains;
using integration::pretend_release;
using queue_memory::with_queue;

void skip_without_logs() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("the logs need RabbitMQ 3.13");
    }
}

// Binds M, Beam and Forms, and Changed to the forms after the clauses `rewrite` were applied to
// each of their terms. The module's new file belongs in Path.
std::string rewritten(const std::string& module, const std::string& rewrite) {
    return "M = " + module + ", Rewrite = fun " + rewrite + R"(; (Same) -> Same end,
        Walk = fun W(T) when is_tuple(T) -> Rewrite(list_to_tuple(W(tuple_to_list(T))));
                   W([H | T]) -> [W(H) | W(T)];
                   W(Leaf) -> Leaf end,
        {_, Beam, _} = code:get_object_code(M),
        {ok, {_, [{_, {_, Forms}}]}} = beam_lib:chunks(Beam, [abstract_code]),
        Changed = Walk(Forms), true = Changed =/= Forms,
        Directory = filename:join(filename:dirname(os:getenv("HOME")), "changed"),
        Path = filename:join(Directory, atom_to_list(M) ++ ".beam"),
        ok = filelib:ensure_dir(Path), true = code:add_patha(Directory), )";
}

// Recompiles and loads the module. No queue may exist yet.
void insert_field(const Broker& broker, const std::string& module, const std::string& record,
                  const std::string& after_fields) {
    const auto rewrite = "({attribute, L, record, {" + record +
                         ", Fields}}) -> {Before, After} = lists:split(" + after_fields +
                         ", Fields), {attribute, L, record, {" + record +
                         ", Before ++ [{record_field, L, {atom, L, inserted}} | After]}}";
    broker.eval(rewritten(module, rewrite) + R"(
        {ok, M, New} = compile:forms(Changed, [debug_info, no_ssa_opt]),
        ok = file:write_file(Path, New), {module, M} = code:load_file(M).)",
                default_deadline);
}

// Changes only the debug information, which is all that the feature checks read. Returns its file.
std::string disguise(const Broker& broker, const std::string& module, const std::string& rewrite) {
    const auto path = broker.eval(rewritten(module, rewrite) + R"(
        {ok, M, Chunks} = beam_lib:all_chunks(Beam),
        Info = term_to_binary({debug_info_v1, erl_abstract_code, {Changed, []}}),
        {ok, New} = beam_lib:build_module(lists:keystore("Dbgi", 1, Chunks, {"Dbgi", Info})),
        ok = file:write_file(Path, New), list_to_binary(Path).)",
                                  default_deadline);
    return path.as<erlang::Binary>()->bytes;
}

std::string rename(const std::string& atom) {
    return "({atom, L, " + atom + "}) -> {atom, L, renamed}";
}

std::string extend_request(const std::string& name) {
    return "({tuple, L, [{atom, _, " + name + "} | _] = Parts}) -> " +
           "{tuple, L, Parts ++ [{var, L, '_'}]}";
}

CliResult run_on(const Broker& broker, std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--json", "-r", broker.repository()});
    auto result = run_cli(arguments, broker.client_options());
    UNSCOPED_INFO(result.output << result.error_output);
    return result;
}

std::string check_output(const Broker& broker) {
    return run_on(broker, {"check", "--node", broker.node()}).output;
}

int undo(const Broker& broker, const std::string& queue) {
    return run_on(broker, {"undo", queue, "--node", broker.node()}).exit_code;
}

CliResult replay(const Broker& broker, const std::string& queue, const std::string& since) {
    return run_on(broker, {"restore", "--queue", queue, "--since", since, "--as", queue + ".again",
                           "--into", broker.node()});
}

void start_logs(const Broker& broker) {
    set_hot_backup(broker, "message_log.queues", "^logged");
    set_hot_backup(broker, "undo_log", "true");
    await_message_log(broker, "#{problem := none}");
    await_undo_log(broker, "#{problem := none}");
}

void limit_length(const Broker& broker, const std::string& queue, int length) {
    const auto limit = std::to_string(length);
    set_policy(broker, {"/", queue, '^' + queue + '$', R"({"max-length":)" + limit + '}'});
}

// Acts as a consumer timeout does on the messages that the follower holds in this classic queue.
void requeue_held(const Broker& standby, const std::string& queue, bool tells_holder) {
    with_queue(standby, queue,
               R"([{_, Holder, _, _}] = supervisor:which_children(rabbit_hot_backup_standby_sup),
        Tags = [Tag || {_, Tag} <- maps:values(element(4, sys:get_state(Holder)))],
        Name = amqqueue:get_name(Q), [_ | _] = Tags,
        gen_server2:cast(P, {reject, true, Tags, Holder}), rabbit_hot_backup_guard:drain(P, infinity),
        [{_, 0}] = rabbit_amqqueue:info(Q, [messages_unacknowledged]),
        [gen_server:cast(Holder, {queue_event, Name, {released, Name, none, Tags, timeout}}) || )" +
                   std::string(tells_holder ? "true]" : "false]"));
}

}  // namespace

TEST_CASE("both logs find record fields that have moved") {
    skip_without_logs();
    const Broker broker;
    insert_field(broker, "rabbit_amqqueue_process", "q", "0");
    insert_field(broker, "rabbit_queue_consumers", "cr", "2");
    pretend_release(broker, "9.0.0");
    start_logs(broker);
    AmqpClient client(broker.amqp_port());
    for (const char* queue : {"logged", "purged", "shortened", "consumed"}) {
        declare(client, queue, "classic");
    }
    const std::string since = back_up(broker).at("instant");
    CHECK_THAT(check_output(broker), !Contains("turned off"));

    // Within a window, only the channel's record tells these deliveries from discards.
    limit_length(broker, "consumed", 1000);
    publish_numbers(client, "consumed", 1, 300);
    AmqpClient consumer(broker.amqp_port());
    consumer.consume("consumed", 0, {.acknowledge = false});
    for (int delivered = 0; delivered < 300; ++delivered) {
        consumer.next_delivery(default_deadline).value();
    }
    for (const char* queue : {"logged", "purged", "shortened"}) {
        publish_numbers(client, queue, 1, 5);
    }
    CHECK(drain(broker, "logged") == numbers(1, 5));
    client.purge_queue("purged");
    limit_length(broker, "shortened", 2);
    await_depth(broker, "shortened", 2);
    clear_policy(broker, {"/", "shortened", "", ""});
    back_up(broker);

    const auto events = run_on(broker, {"undo", "--node", broker.node()}).output;
    CHECK_THAT(events, Contains("shortened") && !Contains("consumed"));
    for (const char* queue : {"purged", "shortened"}) {
        CHECK(undo(broker, queue) == 0);
        CHECK_THAT(drain(broker, queue), Catch::UnorderedEquals(numbers(1, 5)));
    }
    CHECK(replay(broker, "logged", since).exit_code == 0);
    CHECK(drain(broker, "logged.again") == numbers(1, 5));
}

TEST_CASE("if classic queues cannot be tapped, both logs cover quorum queues and say so") {
    skip_without_logs();
    const Broker broker;
    insert_field(broker, "rabbit_variable_queue", "vqstate", "length(Fields)");
    pretend_release(broker, "9.0.0");
    start_logs(broker);
    AmqpClient client(broker.amqp_port());
    const std::vector<std::string> types{"classic", "quorum"};
    for (const auto& type : types) {
        declare(client, "logged." + type, type);
        declare(client, "purged." + type, type);
    }
    const std::string since = back_up(broker).at("instant");
    for (const auto& type : types) {
        publish_numbers(client, "logged." + type, 1, 5);
        CHECK(drain(broker, "logged." + type) == numbers(1, 5));
        publish_numbers(client, "purged." + type, 1, 5);
        client.purge_queue("purged." + type);
    }
    declare(client, "brief", "classic");
    publish_numbers(client, "brief", 1, 5);
    client.delete_queue("brief");

    for (const auto& report : {back_up(broker).at("warnings").dump(), check_output(broker)}) {
        CHECK_THAT(report, Contains("the message log for classic queues is turned off") &&
                               Contains("the undo log for classic queues is turned off"));
    }
    CHECK(undo(broker, "purged.quorum") == 0);
    CHECK(drain(broker, "purged.quorum") == numbers(1, 5));
    CHECK(replay(broker, "logged.quorum", since).exit_code == 0);
    CHECK(drain(broker, "logged.quorum.again") == numbers(1, 5));

    CHECK(undo(broker, "purged.classic") == 1);
    CHECK(undo(broker, "brief") != 0);
    CHECK(replay(broker, "logged.classic", since).exit_code == 1);
    CHECK_THAT(broker.log(), !Contains("terminating") && !Contains("crash"));
}

TEST_CASE("check names exactly the features that a change turns off") {
    skip_without_logs();
    const std::string message_tap = "the message log for classic queues";
    const std::string undo_tap = "the undo log for classic queues";
    const std::string standby = "the warm standby";
    const Bodies features{"the message log", "the undo log", message_tap, undo_tap, standby};
    const std::string queue = "rabbit_amqqueue_process";
    const std::vector<std::tuple<std::string, std::string, Bodies>> changes{
        {queue, rename("overflow"), {message_tap, undo_tap}},
        {queue, rename("sender"), {message_tap, undo_tap}},
        {queue, extend_request("delete"), {message_tap, undo_tap}},
        {queue, rename("max_bytes"), {undo_tap}},
        {queue, extend_request("reject"), {undo_tap}},
        {queue, extend_request("notify_sent"), {undo_tap}},
        {"rabbit_variable_queue", rename("end_seq_id"), {message_tap, undo_tap}},
        {"rabbit_queue_consumers", rename("lqueue"), {undo_tap}},
        {"rabbit_queue_consumers", rename("ch"), {undo_tap}},
        {"ra_system", rename("wal_max_size_bytes"), {"the message log", "the undo log"}},
        {"rabbit_global_counters", rename("messages_received_total"), {standby}}};
    const Broker broker;
    int release = 0;
    for (const auto& [module, rewrite, off] : changes) {
        CAPTURE(module, rewrite);
        const auto file = disguise(broker, module, rewrite);
        pretend_release(broker, "9.0." + std::to_string(++release));
        const auto output = check_output(broker);
        Bodies named;
        std::ranges::copy_if(features, std::back_inserter(named), [&](const auto& feature) {
            return output.find(feature + " is turned off") != std::string::npos;
        });
        CHECK(named == off);
        std::filesystem::remove(file);
    }
}

TEST_CASE("a standby survives requeues, and declines to follow without its internals") {
    skip_without_logs();
    const Broker primary;
    const Broker standby;
    AmqpClient client(primary.amqp_port());
    declare(client, "work", "classic");
    publish_numbers(client, "work", 1, 8);
    client.consume("work", 8);
    std::map<std::string, std::uint64_t> tags;
    while (tags.size() < 8) {
        const auto delivery = client.next_delivery(default_deadline).value();
        tags[delivery.body] = delivery.tag;
    }
    const auto process = [&](const std::string& body) -> std::string {
        client.acknowledge(tags.extract(body).mapped());
        await_depth(primary, "work", tags.size());
        return back_up(primary).at("backup");
    };
    const std::string first = back_up(primary).at("backup");
    {
        Following follower(standby, primary.repository());
        follower.await(first);
        follower.await(process("7"));
        // In each round, the follower is about to acknowledge a message that it no longer holds.
        for (const auto& [body, tells_holder] : {std::pair{"5", true}, std::pair{"3", false}}) {
            requeue_held(standby, "work", tells_holder);
            const auto round = follower.await(process(body));
            CAPTURE(round);
            CHECK(round.at("removed") == 1);
            CHECK(round.at("appended") == 0);
            CHECK(round.at("problems").empty());
            CHECK(depth_of(standby, "work") == tags.size());
        }
    }
    CHECK_THAT(standby.log(), !Contains("terminating"));

    disguise(standby, "rabbit_global_counters", rename("messages_received_total"));
    pretend_release(standby, "9.0.0");
    process("1");
    const auto is_declined = Contains("the warm standby is turned off");
    CHECK_THAT(standby_error(standby, {"--once", "-r", primary.repository()}, 1), is_declined);
    CHECK_THAT(standby_error(standby, {"promote"}, 1), is_declined);
    CHECK(run_standby(standby, {"promote", "--as-is"}).line("summary").at("state") == "promoted");
    CHECK(drain(standby, "work") == Bodies{"1", "2", "4", "6", "8"});
}

}  // namespace changed_internals_cases
