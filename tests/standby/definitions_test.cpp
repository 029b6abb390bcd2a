#include "sidecar/standby/admission.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/broker/fields.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace definitions_cases {
namespace {

using namespace std::chrono_literals;
using hot_backup::DefinitionChanges;
using hot_backup::QueueName;
using Mode = hot_backup::DefinitionSync::Mode;
using Lines = std::vector<std::string>;

constexpr auto first_definitions = R"json({
  "rabbit_version": "3.10.0",
  "users": [
    {"name": "ann", "password_hash": "YW5u", "tags": "monitoring",
     "hashing_algorithm": "rabbit_password_hashing_sha256", "limits": {"max-channels": 5}},
    {"name": "bob", "password_hash": "", "tags": ""}],
  "permissions": [
    {"user": "ann", "vhost": "v", "configure": "a", "write": "a", "read": "a"},
    {"user": "ann", "vhost": "/", "configure": "a", "write": "a", "read": "a"},
    {"user": "bob", "vhost": "v", "configure": "b", "write": "b", "read": "b"}],
  "topic_permissions": [
    {"user": "ann", "vhost": "v", "exchange": "one", "write": "a", "read": "a"},
    {"user": "ann", "vhost": "v", "exchange": "two", "write": "a", "read": "a"}],
  "global_parameters": [{"name": "one", "value": {"a": 1}}, {"name": "two", "value": "b"}],
  "policies": [
    {"vhost": "v", "name": "one", "pattern": "^k", "definition": {"max-length": 100}},
    {"vhost": "v", "name": "two", "pattern": "^r", "definition": {"max-length": 200}}]})json";

constexpr auto second_definitions = R"json({
  "rabbit_version": "3.10.0",
  "users": [{"name": "ann", "password_hash": "bmV3", "tags": "policymaker,management",
             "hashing_algorithm": "rabbit_password_hashing_sha512"}],
  "permissions": [{"user": "ann", "vhost": "v", "configure": "c", "write": "c", "read": "c"}],
  "topic_permissions": [
    {"user": "ann", "vhost": "v", "exchange": "one", "write": "c", "read": "c"}],
  "global_parameters": [{"name": "one", "value": {"a": 2}}],
  "policies": [
    {"vhost": "v", "name": "one", "pattern": "^ke", "definition": {"max-length": 101}}]})json";

void set_parameter(const harness::Broker& broker, const char* vhost, const char* component,
                   const char* name, const char* json) {
    const auto value = broker.call("erlang", "binary_to_list", {erlang::binary(json)});
    REQUIRE(broker.call("rabbit_runtime_parameters", "parse_set",
                        {erlang::binary(vhost), erlang::binary(component), erlang::binary(name),
                         value, erlang::atom("none")}) == erlang::atom("ok"));
}

void declare_first(const harness::Broker& primary) {
    primary.eval(R"(
        ok = rabbit_vhost:add(<<"v">>, <<"first">>, [one], <<"test">>),
        ok = rabbit_vhost:add(<<"gone">>, <<"first">>, [], <<"test">>).)");
    harness::allow_guest(primary, "v");
    harness::AmqpClient client(primary.amqp_port(), "v");
    client.declare_exchange("one", "topic");
    client.declare_exchange("two", "topic");
    harness::import_definitions(primary, first_definitions);
    for (const auto* name : {"kept", "retyped", "removed"}) {
        client.declare_queue(name, transfer_tests::of_type("classic"));
    }
    client.declare_queue("replicated", transfer_tests::of_type("quorum"));
    client.declare_queue("log", transfer_tests::of_type("stream"));
    client.declare_exchange("front", "topic");
    client.declare_exchange("removed", "fanout");
    client.declare_exchange("inner", "headers", {.internal = true});
    client.declare_exchange("fleeting", "fanout", {.auto_delete = true});
    client.declare_exchange("hash", "x-consistent-hash");
    client.bind_exchange("inner", "front", "#");
    client.bind_exchange("removed", "amq.topic", "#");
    client.bind_queue("kept", "inner", "", {{"z", {std::int16_t{1}}}, {"a", {1.5}}});
    client.bind_queue("kept", "amq.direct", "old");
    client.bind_queue("retyped", "fleeting", "");
    client.bind_queue("retyped", "hash", "2");
    client.bind_queue("replicated", "hash", "1");
    client.bind_queue("kept", "hash", "3");
    set_parameter(primary, "v", "vhost-limits", "limits", R"({"max-queues": 2})");
    set_parameter(primary, "gone", "vhost-limits", "limits", R"({"max-connections": 2})");
    set_parameter(primary, "v", "operator_policy", "one",
                  R"({"pattern": "^k", "definition": {"max-length": 7}, "priority": 1,
                      "apply-to": "queues"})");
    set_parameter(primary, "v", "operator_policy", "two",
                  R"({"pattern": "^r", "definition": {"max-length": 7}, "priority": 1,
                      "apply-to": "queues"})");
    // It connects to the broker that has it.
    set_parameter(primary, "v", "shovel", "mover",
                  R"({"src-uri": "amqp:///v", "src-queue": "kept",
                      "dest-uri": "amqp:///v", "dest-exchange": "amq.fanout"})");
}

void declare_second(const harness::Broker& primary) {
    primary.eval(R"(
        A = <<"test">>, V = <<"v">>,
        ok = rabbit_vhost:delete(<<"gone">>, A),
        rabbit_vhost:update_tags(V, [two, three], A),
        ok = rabbit_auth_backend_internal:delete_user(<<"bob">>, A),
        rabbit_auth_backend_internal:clear_user_limits(<<"ann">>, <<"all">>, A),
        rabbit_auth_backend_internal:clear_permissions(<<"ann">>, <<"/">>, A),
        rabbit_auth_backend_internal:clear_topic_permissions(<<"ann">>, V, <<"two">>, A),
        rabbit_runtime_parameters:clear_global(<<"two">>, A),
        [rabbit_runtime_parameters:clear_any(V, Component, Name, A)
         || {Component, Name} <- [{<<"policy">>, <<"two">>}, {<<"operator_policy">>, <<"two">>},
                                  {<<"vhost-limits">>, <<"limits">>}]],
        ok = rabbit_binding:remove({binding, rabbit_misc:r(V, exchange, <<"amq.direct">>),
                                    <<"old">>, rabbit_misc:r(V, queue, <<"kept">>), []}, A).)");
    harness::import_definitions(primary, second_definitions);
    harness::AmqpClient client(primary.amqp_port(), "v");
    for (const auto* name : {"retyped", "removed", "log"}) {
        client.delete_queue(name);
    }
    client.declare_queue("retyped", transfer_tests::of_type("quorum"));
    client.declare_queue("added", transfer_tests::of_type("classic"));
    client.delete_exchange("removed");
    client.delete_exchange("front");
    client.declare_exchange("front", "direct");
    client.declare_exchange("fleeting", "fanout", {.auto_delete = true});
    client.bind_exchange("inner", "front", "#");
    client.bind_queue("retyped", "fleeting", "");
    client.bind_queue("added", "hash", "1");
    client.bind_queue("retyped", "hash", "2");
    set_parameter(primary, "v", "vhost-limits", "limits", R"({"max-queues": 3})");
    set_parameter(primary, "v", "operator_policy", "one",
                  R"({"pattern": "^k", "definition": {"max-length": 8}, "priority": 1,
                      "apply-to": "queues"})");
}

// RabbitMQ's own export, with the internal exchanges and the hash ring, and without what each
// broker has of its own and without shovels.
Lines exported(const harness::Broker& broker) {
    const auto all = broker.eval(R"(
        Own = [<<"guest">>, <<"operator">>, <<"/">>, <<"mover">>, cluster_name, cluster_tags,
               internal_cluster_id, hot_backup, hot_backup_standby],
        Exported = [{Section, lists:sort(maps:to_list(Item))}
                    || {Section, [_ | _] = Items} <- maps:to_list(rabbit_definitions:all_definitions()),
                       Listed <- Items, is_map(Listed) orelse is_list(Listed),
                       Item <- [rabbit_data_coercion:to_map(Listed)],
                       not lists:member(maps:get(name, Item, maps:get(<<"name">>, Item, none)), Own),
                       maps:get(<<"user">>, Item, none) =/= <<"operator">>,
                       maps:get(user, Item, none) =/= <<"operator">>],
        Exchanges = rabbit_exchange:info_all(<<"v">>, [name, type, auto_delete, internal]),
        Ring = rabbit_hot_backup_hash_ring:arrange(<<"v">>, <<"hash">>, []),
        lists:sort([iolist_to_binary(io_lib:format("~0p", [Item]))
                    || Item <- [Ring | Exported ++ Exchanges]]).)");
    Lines lines;
    for (const auto& line : all.as<erlang::List>()->elements) {
        lines.push_back(line.as<erlang::Binary>()->bytes);
    }
    return lines;
}

bool has_shovel(const harness::Broker& broker) {
    return broker.eval(R"(rabbit_runtime_parameters:list_component(<<"shovel">>) =/= [].)")
        .is_atom("true");
}

// A definition sync that holds the standby's lock.
class Follower {
public:
    Follower(const harness::Broker& primary, const harness::Broker& standby)
        : primary_(primary),
          target_(channel_to(standby), {}),
          sync_(target_, hot_backup::survey_empty_broker(target_), false) {
        auto& plugin = *target_.plugin();
        plugin.call("standby_lock", hot_backup::make_map({{"preempt", erlang::atom("false")}}),
                    60s);
        plugin.call(
            "standby_write",
            hot_backup::make_map({{"state", erlang::binary(to_text(hot_backup::StandbyState{}))},
                                  {"reset_activity", erlang::atom("true")}}),
            60s);
    }

    DefinitionChanges apply(Mode mode) {
        auto source = transfer_tests::attach(primary_);
        hot_backup::BrokerSnapshot stored(source);
        hot_backup::Snapshot snapshot(stored, hot_backup::SnapshotIndex::scan(stored));
        announced_ = false;
        auto changes = sync_.apply(snapshot, source.identity().rabbitmq_version, mode,
                                   [this] { announced_ = true; });
        CHECK(changes.problems == Lines{});
        CHECK(announced_ == (changes.added + changes.changed + changes.removed > 0));
        return changes;
    }

    bool changes_anything(Mode mode) {
        apply(mode);
        return announced_;
    }

    hot_backup::DefinitionSync& sync() { return sync_; }
    hot_backup::PluginTarget& target() { return target_; }

private:
    static std::unique_ptr<erlang::Channel> channel_to(const harness::Broker& broker) {
        // Asking the node anything leads this process to its epmd.
        broker.eval("ok.");
        return std::make_unique<erlang::NodeChannel>(
            erlang::NodeOptions{.node = broker.node(), .cookie = broker.cookie()});
    }

    const harness::Broker& primary_;
    hot_backup::PluginTarget target_;
    hot_backup::DefinitionSync sync_;
    bool announced_ = false;
};

}  // namespace

TEST_CASE("a standby follows every kind of definition, and keeps its own") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
        harness::skip("a standby needs RabbitMQ 3.10 or later");
    }
    const harness::BrokerOptions options{
        .plugins = {"rabbitmq_shovel", "rabbitmq_consistent_hash_exchange"}};
    const harness::Broker primary(options);
    const harness::Broker standby(options);
    standby.eval(R"(
        ok = rabbit_auth_backend_internal:add_user(<<"operator">>, <<"secret">>, <<"test">>),
        rabbit_auth_backend_internal:set_permissions(<<"operator">>, <<"/">>, <<".*">>, <<".*">>,
                                                     <<".*">>, <<"test">>).)");
    declare_first(primary);
    Follower follower(primary, standby);

    const auto first = follower.apply(Mode::follow);
    CHECK(exported(standby) == exported(primary));
    CHECK(first.empty_queues.size() == 5);
    CHECK(first.held_back == 1);
    CHECK(follower.sync().queues().at({"v", "log"}).type == hot_backup::QueueType::stream);
    CHECK_FALSE(follower.changes_anything(Mode::check));
    CHECK_THROWS_WITH(hot_backup::survey_empty_broker(follower.target()),
                      Catch::Contains("is not empty") && Catch::Contains("queue kept in vhost v"));

    // It has the only binding of an auto-delete exchange, and is the first in the hash ring.
    follower.sync().recreate_queue({"v", "retyped"});
    CHECK(exported(standby) == exported(primary));

    declare_second(primary);
    const auto second = follower.apply(Mode::follow);
    CHECK(exported(standby) == exported(primary));
    CHECK(second.empty_queues == std::set<QueueName>{{"v", "added"}, {"v", "retyped"}});
    CHECK(follower.sync().queues().size() == 4);
    CHECK_FALSE(follower.changes_anything(Mode::check));

    // Only a check looks at the standby while the backup's definitions stay the same.
    harness::clear_policy(standby, {"v", "one", "", ""});
    CHECK_FALSE(follower.changes_anything(Mode::follow));
    CHECK(follower.apply(Mode::check).added == 1);

    primary.eval(R"(ok = rabbit_vhost:delete(<<"/">>, <<"test">>).)");
    CHECK_FALSE(follower.changes_anything(Mode::follow));
    CHECK_NOTHROW(harness::AmqpClient(standby.amqp_port(), "/", "operator", "secret"));

    CHECK_FALSE(has_shovel(standby));
    CHECK(follower.sync().release(hot_backup::DefinitionSync::HeldBack::links).empty());
    CHECK(has_shovel(standby));
    harness::wait_for("the shovel to consume", 60s, [&] {
        return standby.eval(R"(rabbit_amqqueue:consumers_all(<<"v">>) =/= [].)").is_atom("true");
    });
}

}  // namespace definitions_cases
