// The table of accidents in docs/undo.md, on the ordinary broker. Each ends with an exact ledger
// and working routing after at most two commands, of which the first prints the second.
#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/incident.hpp"

#include <catch2/catch.hpp>

#include <iostream>

namespace accident_table_cases {
namespace {

using namespace ordinary;
using Catch::Contains;
using harness::AmqpClient;
using harness::Broker;

// Three nodes take this many turns for the table. The other samples of their suite have periods of
// two and three, so all combinations occur.
constexpr std::size_t turns = 5;

Profile profile_of(const std::string& name, const std::string& type) {
    return {.queue = name + '.' + type, .is_quorum = type == "quorum", .transient_every = 3};
}

harness::Policy policy_for(const std::string& queue, const std::string& definition) {
    return {.name = queue, .pattern = '^' + queue + '$', .definition = definition};
}

std::string binary(const std::string& text) {
    return "<<\"" + text + "\">>";
}

void purge(const Broker& node, Application& victim) {
    const auto call = harness::lookup_queue("/", victim.profile().queue) +
                      "{ok, Count} = rabbit_amqqueue:purge(Q), Count.";
    victim.lose_messages([&] { return node.eval(call).as_unsigned().value(); });
}

void delete_queue(const Broker& node, Application& victim) {
    victim.lose_queue([&] {
        AmqpClient(node.amqp_port()).delete_queue(victim.profile().queue);
        harness::await_metadata_replication(node);
    });
}

// The calls of the management UI, in both of its modes that remove messages.
void get_messages(Incident& incident, Application& victim) {
    incident.node().eval("Queue = " + binary(victim.profile().queue) + R"(,
        {ok, Parameters} = amqp_uri:parse("amqp://guest:guest@/%2F"),
        {ok, Connection} = amqp_connection:start(Parameters),
        {ok, Channel} = amqp_connection:open_channel(Connection),
        Get = fun(NoAck) ->
            {Reply, _Message} = amqp_channel:call(Channel, {'basic.get', 0, Queue, NoAck}),
            element(2, Reply)
        end,
        [amqp_channel:call(Channel, {'basic.reject', Get(false), false}) || _ <- lists:seq(1, 25)],
        [Get(true) || _ <- lists:seq(1, 25)],
        amqp_connection:close(Connection).)");
}

// The shovel of the management UI, which deletes itself.
void move_messages(Incident& incident, Application& victim) {
    const auto& node = incident.node();
    const std::string shovel = R"(<<"/">>, <<"shovel">>, <<"Move">>)";
    node.eval("Queue = " + binary(victim.profile().queue) +
              ", ok = rabbit_runtime_parameters:set(" + shovel + R"(,
        [{<<"src-uri">>, <<"amqp:///%2F">>}, {<<"src-queue">>, Queue},
         {<<"src-prefetch-count">>, 1000}, {<<"src-delete-after">>, <<"queue-length">>},
         {<<"dest-uri">>, <<"amqp:///%2F">>}, {<<"dest-queue">>, <<"elsewhere">>},
         {<<"ack-mode">>, <<"on-confirm">>}], none).)");
    harness::wait_for("the end of the shovel", [&] {
        return node.eval("rabbit_runtime_parameters:lookup(" + shovel + ").").is_atom("not_found");
    });
}

void add_account(const Broker& node, const std::string& user, const std::string& vhost) {
    harness::add_user(node, user, "secret");
    node.eval("ok = rabbit_auth_backend_internal:set_permissions(" + binary(user) + ", " +
              binary(vhost) + R"(, <<".*">>, <<".*">>, <<".*">>, <<"test">>).)");
    harness::await_metadata_replication(node);
}

void delete_user(const Broker& node, const std::string& user) {
    node.eval("ok = rabbit_auth_backend_internal:delete_user(" + binary(user) +
              R"(, <<"test">>).)");
    harness::await_metadata_replication(node);
}

void use_account(const Broker& node, const std::string& user, const std::string& vhost) {
    AmqpClient(node.amqp_port(), vhost, user, "secret").publish("amq.direct", "nowhere", "hello");
}

// Its messages expire into the victim's exchange, so the victim gets none without the policy.
harness::Policy add_delay_queue(const Broker& node, const Application& victim) {
    const auto& target = victim.profile().queue;
    auto policy = policy_for(
        target + ".delay",
        R"({"dead-letter-exchange": "work", "dead-letter-routing-key": ")" + target + "\"}");
    harness::set_policy(node, policy);
    AmqpClient(node.amqp_port()).declare_queue(policy.name);
    return policy;
}

void check_delay_queue(const Broker& node, Application& victim) {
    victim.pause();
    const auto& target = victim.profile().queue;
    AmqpClient client(node.amqp_port());
    client.send("", target + ".delay", "delayed", {.expiration = "1"});
    AmqpClient reader(node.amqp_port());
    CHECK(*harness::wait_for("the dead letter", [&] { return reader.get(target); }) == "delayed");
}

}  // namespace

TEST_CASE("quorum queues are purged, deleted and declared again, and change leaders",
          in_turn(0, turns)) {
    Incident incident;
    auto& purged = incident.deploy(profile_of("purged", "quorum"), Pace::slow);
    auto& deleted = incident.deploy(profile_of("deleted", "quorum"), Pace::slow);
    auto& replaced = incident.deploy_busy(profile_of("replaced", "quorum"));
    purge(incident.node(), purged);
    delete_queue(incident.node(), deleted);
    delete_queue(incident.node(), replaced);
    replaced.declare(incident.node());
    replaced.connect(incident.node());
    incident.site().perform(Routine::leader_change);
    incident.type("undo purged.quorum deleted.quorum replaced.quorum");
    CHECK(incident.audit() == "");
}

TEST_CASE("quorum queues are emptied after a rollover, or before a restart", in_turn(1, turns)) {
    const std::string name = GENERATE("rollover", "restart");
    Incident incident;
    auto& deleted = incident.deploy(profile_of(name + ".deleted", "quorum"), Pace::slow);
    auto& purged = incident.deploy_busy(profile_of(name + ".purged", "quorum"));
    deleted.publish_confirmed(20);
    if (name == "rollover") {
        incident.site().perform(Routine::rollover);
    }
    purge(incident.node(), purged);
    delete_queue(incident.node(), deleted);
    if (name == "restart") {
        incident.site().restart_all();
    }
    incident.type("undo '" + name + ".*'");
    CHECK(incident.audit() == "");
}

TEST_CASE("a classic queue with a consumer is purged", in_turn(0, turns)) {
    const auto profile = GENERATE(Profile{.queue = "persistent"},
                                  Profile{.queue = "prioritized", .has_priorities = true},
                                  Profile{.queue = "transient", .transient_every = 1});
    Incident incident;
    purge(incident.node(), incident.deploy_busy(profile));
    incident.type("undo " + profile.queue);
    CHECK(incident.audit() == "");
}

TEST_CASE("a queue that discards all day is purged", in_turn(4, turns)) {
    const std::string type = GENERATE("classic", "quorum");
    const auto queue = "ticker." + type;
    constexpr int limit = 20;
    Incident incident;
    AmqpClient client(incident.node().amqp_port());
    client.declare_queue(queue,
                         {.arguments = {{"x-queue-type", {type}}, {"x-max-length", {limit}}}});
    int published = 0;
    const auto overflow = [&] {
        for (int sent = 0; sent < 3 * limit; ++sent) {
            client.publish("", queue, std::to_string(published++));
        }
    };
    overflow();
    incident.back_up();
    overflow();
    client.purge_queue(queue);
    // Messages also expire after the purge, which must not hide it.
    AmqpClient expiring(incident.node().amqp_port());
    expiring.send("", queue, "brief", {.expiration = "1"});
    REQUIRE(expiring.next_event(harness::default_deadline));
    harness::await_depth(incident.node(), queue, 0);

    incident.type("undo " + queue);
    for (int number = published - limit; number < published; ++number) {
        CHECK(client.get(queue).value_or("nothing") == std::to_string(number));
    }
    CHECK(client.queue_length(queue) == 0);
    CHECK(lines_of_command(incident.node(), "undo --no-backup" + incident.since(), "discard")
              .empty());
}

TEST_CASE("a vhost and its user are deleted", in_turn(0, turns)) {
    Incident incident;
    const auto& node = incident.node();
    harness::add_vhost(node, "crm");
    add_account(node, "crm", "crm");
    const Profile leads_profile{.vhost = "crm", .queue = "leads", .is_quorum = true};
    auto& leads = incident.deploy(leads_profile, Pace::slow);
    const Profile calls_profile{.vhost = "crm", .queue = "calls", .transient_every = 3};
    auto& calls = incident.deploy_busy(calls_profile);
    leads.publish_confirmed(20);
    leads.lose_queue([&] {
        calls.lose_queue([&] { node.eval(R"(ok = rabbit_vhost:delete(<<"crm">>, <<"test">>).)"); });
    });
    delete_user(node, "crm");
    const auto answer = incident.type("undo --all" + incident.since(), 1);
    CHECK_THROWS(use_account(node, "crm", "crm"));
    incident.paste(answer);
    CHECK_NOTHROW(use_account(node, "crm", "crm"));
    CHECK(incident.audit() == "");
}

TEST_CASE("a policy sets a wrong length limit", in_turn(3, turns)) {
    const std::string type = GENERATE("classic", "quorum");
    Incident incident;
    auto& victim = incident.deploy_busy(profile_of("limited", type));
    harness::set_policy(incident.node(),
                        policy_for(victim.profile().queue, R"({"max-length": 9})"));
    victim.publish_confirmed(20);
    const auto answer = incident.type("undo " + victim.address(), 1);
    victim.publish_confirmed(20);
    incident.paste(answer);
    CHECK(incident.audit() == "");
}

TEST_CASE("--since does not cut off the beginning of a loss by policy", in_turn(1, turns)) {
    Incident incident;
    auto& victim = incident.deploy_busy(profile_of("straddling", "quorum"));
    const auto policy = policy_for(victim.profile().queue, R"({"max-length": 9})");
    harness::set_policy(incident.node(), policy);
    victim.publish_confirmed(20);
    incident.back_up();
    victim.publish_confirmed(40);
    harness::clear_policy(incident.node(), policy);
    incident.type("undo " + victim.address() + incident.since());
    CHECK(incident.audit() == "");
}

TEST_CASE("the list does not offer to restore a limit that was withdrawn in time",
          in_turn(2, turns)) {
    Incident incident;
    incident.back_up();
    const auto policy = policy_for("withdrawn", R"({"max-length": 9})");
    harness::set_policy(incident.node(), policy);
    incident.type("undo" + incident.since());
    harness::clear_policy(incident.node(), policy);
    const auto list = incident.type("undo" + incident.since());
    CHECK_THAT(list, Catch::Contains("policy withdrawn") && !Catch::Contains("To undo"));
}

TEST_CASE("a policy sets a wrong TTL", in_turn(4, turns)) {
    const std::string type = GENERATE("classic", "quorum");
    Incident incident;
    auto& victim = incident.deploy_busy(profile_of("expiring", type));
    victim.pause();
    harness::set_policy(incident.node(),
                        policy_for(victim.profile().queue, R"({"message-ttl": 60})"));
    const auto let_expire = [&] {
        victim.publish_confirmed(30);
        harness::await_depth(incident.node(), victim.profile().queue, 0);
    };
    let_expire();
    const auto answer = incident.type("undo " + victim.address(), 1);
    let_expire();
    incident.paste(answer);
    CHECK(incident.audit() == "");
}

TEST_CASE("a crashing consumer exhausts the delivery limit", in_turn(1, turns)) {
    Incident incident;
    const auto profile = profile_of("poisoned", "quorum");
    harness::set_policy(incident.node(), policy_for(profile.queue, R"({"delivery-limit": 3})"));
    auto& victim = incident.deploy_busy(profile, Pace::idle);
    harness::wait_for("the delivery limit", [&] {
        AmqpClient crashing(incident.node().amqp_port());
        crashing.consume(profile.queue, 1000);
        crashing.next_delivery(std::chrono::milliseconds(100));
        crashing.abandon();
        return harness::depth_of(incident.node(), profile.queue) == 0U;
    });
    incident.type("undo " + victim.address());
    CHECK(incident.audit() == "");
}

TEST_CASE("a policy lets a queue expire", in_turn(2, turns)) {
    const std::string type = GENERATE("classic", "quorum");
    Incident incident;
    const auto& node = incident.node();
    auto& victim = incident.deploy_busy(profile_of("unused", type), Pace::absent);
    victim.lose_queue([&] {
        harness::set_policy(node, policy_for(victim.profile().queue, R"({"expires": 1000})"));
        harness::wait_for("the queue's expiry", [&] { return !victim.queue_exists(node); });
    });
    incident.paste(incident.type("undo --all" + incident.since(), 1));
    CHECK(incident.audit() == "");
}

TEST_CASE("Get messages or Move messages takes from a quorum queue", in_turn(2, turns)) {
    const std::string name = GENERATE("fetched", "moved");
    Incident incident;
    auto& victim = incident.deploy_busy(profile_of(name, "quorum"));
    if (harness::has_turn(name == "fetched" ? 1 : 2, 3)) {
        std::cout << "with a backlog that is large enough for a Raft snapshot\n";
        victim.add_backlog(10'000);
        victim.publish_confirmed(20);
    }
    if (name == "fetched") {
        get_messages(incident, victim);
    } else {
        move_messages(incident, victim);
    }
    victim.consume(10);
    incident.paste(incident.type("undo " + victim.address(), 1));
    CHECK(incident.audit() == "");
}

TEST_CASE("Get messages takes from a classic queue whose purge was undone", in_turn(3, turns)) {
    Incident incident;
    auto& victim = incident.deploy(profile_of("fetched", "classic"), Pace::absent);
    purge(incident.node(), victim);
    incident.type("undo " + victim.address());
    incident.back_up();
    victim.add_backlog(100);
    get_messages(incident, victim);
    const auto answer = incident.type("undo " + victim.address());
    victim.set_pace(Pace::slow);
    victim.consume(30);
    incident.paste(answer);
    CHECK(incident.audit() == "");
}

TEST_CASE("Move messages takes from a classic queue", in_turn(3, turns)) {
    const std::size_t after_backup = GENERATE(0U, 7U);
    Incident incident;
    auto& victim =
        incident.deploy(profile_of("moved" + std::to_string(after_backup), "classic"), Pace::idle);
    incident.back_up();
    victim.publish_confirmed(after_backup);
    // In a busy cluster, a shovel has ended with most messages still in its source.
    harness::wait_for("the move of all messages", [&] {
        move_messages(incident, victim);
        return harness::depth_of(incident.node(), victim.profile().queue) == 0U;
    });
    const auto answer = incident.type("undo " + victim.address(), 1);
    CHECK_THAT(answer, Contains("lacks messages that arrived after that backup"));
    incident.paste(answer);
    // No log records what clients take from a classic queue. Only the destination has the rest.
    CHECK_THAT(incident.audit(), Catch::Matches(after_backup == 0 ? "" : ".*: 7 lost, .*\n"));
}

TEST_CASE("a binding, a user and a permission are deleted", in_turn(2, turns)) {
    Incident incident;
    const auto& node = incident.node();
    add_account(node, "billing", "/");
    add_account(node, "reports", "/");
    incident.deploy({.queue = "unbound"}, Pace::idle);
    incident.back_up();
    node.eval(R"(
        Exchange = rabbit_misc:r(<<"/">>, exchange, <<"work">>),
        Queue = rabbit_misc:r(<<"/">>, queue, <<"unbound">>),
        ok = rabbit_binding:remove({binding, Exchange, <<"unbound">>, Queue, []}, <<"test">>),
        ok = rabbit_auth_backend_internal:clear_permissions(<<"reports">>, <<"/">>, <<"test">>).)");
    delete_user(node, "billing");
    const auto answer = incident.type("undo --all" + incident.since(), 1);
    CHECK(incident.audit() == "");
    CHECK_THROWS(use_account(node, "billing", "/"));
    CHECK_THROWS(use_account(node, "reports", "/"));
    incident.paste(answer);
    CHECK_NOTHROW(use_account(node, "billing", "/"));
    CHECK_NOTHROW(use_account(node, "reports", "/"));
}

TEST_CASE("a policy is deleted", in_turn(0, turns)) {
    Incident incident;
    const Profile victim_profile{.queue = "reminders"};
    auto& victim = incident.deploy(victim_profile, Pace::slow);
    const auto policy = add_delay_queue(incident.node(), victim);
    incident.back_up();
    harness::clear_policy(incident.node(), policy);
    incident.paste(incident.type("undo"));
    check_delay_queue(incident.node(), victim);
    CHECK(incident.audit() == "");
}

TEST_CASE("the wrong definitions are imported", in_turn(3, turns)) {
    Incident incident;
    const auto& node = incident.node();
    add_account(node, "portal", "/");
    harness::set_policy(node, policy_for("signups", R"({"max-length": 100000})"));
    const Profile victim_profile{.queue = "signups"};
    auto& victim = incident.deploy(victim_profile, Pace::slow);
    add_delay_queue(node, victim);
    incident.back_up();
    harness::import_definitions(node, R"({
        "users": [{"name": "portal", "password": "staging", "tags": []}],
        "permissions": [
            {"user": "portal", "vhost": "/", "configure": "", "write": "", "read": ""}],
        "policies": [
            {"vhost": "/", "name": "signups", "pattern": "^signups$", "apply-to": "queues",
             "priority": 0, "definition": {"max-length": 5}},
            {"vhost": "/", "name": "signups.delay", "pattern": "^signups.delay$", "priority": 0,
             "apply-to": "queues", "definition": {"dead-letter-exchange": "staging"}},
            {"vhost": "/", "name": "staging", "pattern": "^staging", "apply-to": "queues",
             "priority": 0, "definition": {"max-length": 5}}]})");
    victim.publish_confirmed(20);
    const auto answer = incident.type("undo --all" + incident.since(), 1);
    CHECK_THROWS(use_account(node, "portal", "/"));
    incident.paste(answer);
    CHECK_NOTHROW(use_account(node, "portal", "/"));
    check_delay_queue(node, victim);
    CHECK(incident.audit() == "");

    // The addition stays until the operator removes it.
    const std::string addition = R"(rabbit_policy:lookup(<<"/">>, <<"staging">>).)";
    CHECK_FALSE(node.eval(addition).is_atom("not_found"));
    incident.paste(answer, "clear_policy");
    CHECK(node.eval(addition).is_atom("not_found"));
}

// It is the last accident, because its queues make each later backup slower.
TEST_CASE("a script purges and deletes 50 quorum queues", in_turn(4, turns)) {
    Incident incident;
    std::vector<Application*> victims;
    while (victims.size() < 50) {
        const auto name = "task" + std::to_string(victims.size());
        victims.push_back(&incident.deploy(profile_of(name, "quorum"), Pace::idle, 3));
    }
    incident.back_up();
    for (std::size_t number = 0; number < victims.size(); number += 2) {
        purge(incident.node(), *victims[number]);
        delete_queue(incident.node(), *victims[number + 1]);
    }
    incident.type("undo --all" + incident.since());
    CHECK(incident.audit() == "");
}

TEST_CASE("no undo of the table has touched another queue") {
    auto& site = shared_site();
    CHECK(site.audit() == "");
}

}  // namespace accident_table_cases
