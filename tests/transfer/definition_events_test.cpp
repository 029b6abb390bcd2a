// The rules for definition events, and for the reversals that undo them.
#include "sidecar/transfer/definitions/links.hpp"
#include "sidecar/transfer/definitions/queue_settings.hpp"
#include "sidecar/undo/plan/definition_commands.hpp"
#include "sidecar/undo/plan/definition_history.hpp"
#include "tests/definitions/snapshot_builder.hpp"

#include <catch2/catch.hpp>

namespace definition_events_cases {
namespace {

using namespace hot_backup;
namespace records = snapshot_builder;
using erlang::atom;
using erlang::binary;
using erlang::Term;
using Records = std::vector<Term>;
using Texts = std::vector<std::string>;
using Events = std::vector<DefinitionEvent>;

Term setting(const std::string& key, Term value) {
    return erlang::list({erlang::tuple({binary(key), std::move(value)})});
}

Term argument(const std::string& key, const std::string& type = "long") {
    return erlang::list({erlang::tuple({binary(key), atom(type), erlang::integer(1)})});
}

Term length_policy(std::uint64_t length, const std::string& name = "p",
                   std::uint64_t priority = 0) {
    auto value = records::policy_value("q", setting("max-length", erlang::integer(length)));
    std::get<erlang::List>(value.value()).elements.at(2) =
        erlang::tuple({binary("priority"), erlang::integer(priority)});
    return records::parameter("v", "policy", name, value);
}

Term limited_user(const std::string& hash, std::uint64_t channels) {
    const erlang::Map limits{{{binary("max-channels"), erlang::integer(channels)}}};
    return records::with(records::with(records::user("ann"), 2, binary(hash)), 5, limits);
}

Term shovel(const std::string& key, const std::string& value) {
    return records::parameter("v", "shovel", "s", setting(key, binary(value)));
}

const Term the_queue = records::queue("v", "q");
const Term the_exchange = records::exchange("v", "x");
const Term the_binding = records::binding("v", "x", "q", "k");
const Term the_permission = erlang::tuple(
    {atom("user_permission"), erlang::tuple({atom("user_vhost"), binary("ann"), binary("v")}),
     erlang::tuple({atom("permission"), binary(".*"), binary(".*"), binary(".*")})});

// It always has the vhost "v".
DefinitionState state_with(Records all, std::size_t backup = 0) {
    all.push_back(records::vhost("v"));
    for (auto& record : all) {
        record = record.element(0)->is_atom("binding")
                     ? records::in_table("rabbit_durable_route", records::route(record))
                     : records::put({":rabbitmq"}, record);
    }
    records::MemorySource source(records::chunk(all));
    Snapshot snapshot(source, SnapshotIndex::scan(source));
    auto definitions = read_definitions(snapshot, "4.2.5", {{"v", "w"}, true});
    return {backup, Timestamp() + std::chrono::hours(backup), std::move(definitions),
            snapshot.skipped()};
}

Events events_in(const std::vector<Records>& backups) {
    Events events;
    for (auto later = backups.size() - 1; later > 0; --later) {
        add_earlier_events(events, state_with(backups[later - 1], later - 1),
                           state_with(backups[later], later));
    }
    return events;
}

Texts lines_for(const Events& events) {
    Texts lines;
    for (const auto& event : events) {
        lines.push_back(name_of(event.kind) + ' ' + subject_of(event));
    }
    return lines;
}

// With a `backup`, the queue "q" is restored from it.
DefinitionDifference undo_plan(const Events& events, const Records& live,
                               const Records& backup = {}, DefinitionWishes wishes = {}) {
    wishes.reversals = reversals_of(events);
    std::vector<QueueMove> queues;
    if (!backup.empty()) {
        queues.push_back({{"v", "q"}, {"v", "q"}});
    }
    return compare_definitions(state_with(backup).definitions, state_with(live).definitions, queues,
                               {"RabbitMQ", {"max-length"}, {}, {"topic"}, {}}, wishes);
}

Texts declared_by(const DefinitionDifference& plan) {
    Texts kinds;
    for (const auto& missing : plan.missing) {
        kinds.push_back(plan.findings[missing.finding].kind);
    }
    return kinds;
}

std::string only_obstacle(const DefinitionDifference& plan) {
    CHECK(plan.missing.empty());
    REQUIRE(plan.irreversible.size() == 1);
    return plan.findings[plan.irreversible[0]].detail;
}

}  // namespace

TEST_CASE("definition events have stable IDs, and know when they are undone") {
    const auto typed = records::binding("v", "x", "q", "k", argument("a"));
    const Records before{the_queue, the_exchange, the_binding, typed, length_policy(9)};
    const Records after{the_queue, the_exchange, length_policy(1), records::user("ann")};
    const auto events = events_in({before, after});
    CHECK(lines_for(events) == Texts{"addition user ann", "change policy p in vhost v (max-length)",
                                     "removal binding x -> queue q (k) in vhost v",
                                     R"(removal binding x -> queue q (k) {"a":1} in vhost v)"});
    std::set<std::string> ids;
    for (const auto& event : events) {
        CHECK(ids.insert(event.id()).second);
        CHECK(event.is_undone(state_with(before).definitions));
        CHECK(!event.is_undone(state_with(after).definitions));
    }
    const auto repeated = events_in({before, after, before, after});
    CHECK(ids.contains(repeated.back().id()));
    CHECK(!ids.contains(repeated.front().id()));
}

TEST_CASE("temporary and internal definitions cause no event") {
    const std::vector<Records> cases{
        {records::with(the_queue, 2, atom("false")), the_binding},
        {records::with(the_queue, 3, atom("true")), the_binding},
        {records::with(the_queue, 4, records::some_pid()), the_binding},
        {records::queue("v", "q", argument("x-internal-purpose")), the_binding},
        {records::queue("v", "amq.gen-1"), records::binding("v", "x", "amq.gen-1", "k")},
        {records::global_parameter("internal_cluster_id", binary("1")),
         records::global_parameter("hot_backup", binary("1"))}};
    for (const auto& pair : cases) {
        const Records both{the_exchange, pair[0], pair[1]};
        CHECK(lines_for(events_in({{the_exchange}, both, {the_exchange, pair[0]}})) == Texts{});
    }
    CHECK(events_in({{shovel("src-delete-after", "queue-length")}, {}}).empty());
    CHECK(events_in({{shovel("src-delete-after", "never")}, {}}).size() == 1);
}

TEST_CASE("the type of a binding's argument, or an uninterpretable record, causes no event") {
    const auto bound = [](const std::string& type) {
        return Records{the_queue, records::binding("v", "amq.match", "q", "", argument("a", type))};
    };
    CHECK(events_in({bound("long"), bound("short")}).empty());
    const Records known{records::user("ann")};
    const Records unknown{records::with(known[0], 3, atom("unknown"))};
    CHECK(events_in({known, unknown}).empty());
    CHECK(uncompared_records(state_with(known), state_with(unknown)).size() == 1);
    CHECK(uncompared_records(state_with(unknown), state_with(unknown)).empty());
}

TEST_CASE("what is deleted and returns with a queue, exchange or vhost is no definition event") {
    const Records all{the_queue, the_exchange, the_binding, records::vhost("w"),
                      records::parameter("w", "shovel", "s", setting("a", binary("b")))};
    CHECK(lines_for(events_in({all, {the_queue}, all})) == Texts{});
    CHECK(lines_for(events_in({all, {the_exchange}, all})) == Texts{});
}

TEST_CASE("a deleted user is one event, with its permissions and limits") {
    const auto user = limited_user("a", 1);
    const auto events = events_in({{user, the_permission}, {}});
    REQUIRE(lines_for(events) == Texts{"removal user ann"});
    CHECK(events[0].is_access());
    CHECK(!events[0].is_undone(state_with({user}).definitions));
    CHECK(declared_by(undo_plan(events, {})) == Texts{"user", "permission", "user limits"});
    CHECK(declared_by(undo_plan(events, {user})) == Texts{"permission"});

    INFO("another user has taken the name");
    const auto plan = undo_plan(events, {records::user("ann")});
    CHECK(plan.missing.empty());
    CHECK(plan.irreversible.size() == 3);
}

TEST_CASE("a user's limits return without the password, and events show no values") {
    const Records after{limited_user("b", 2), shovel("src-uri", "amqp://u:new@")};
    const auto events =
        events_in({{limited_user("a", 1), shovel("src-uri", "amqp://u:old@")}, after});
    REQUIRE(lines_for(events) == Texts{"change user ann (password)",
                                       "change user limits of ann (max-channels)",
                                       "change parameter shovel s in vhost v (src-uri)"});
    CHECK(!events[1].is_access());
    CHECK(declared_by(undo_plan({events[1]}, after)) == Texts{"user limits"});
    CHECK_THAT(without_credentials(events[2].key, "amqp://u:old@ is invalid"),
               !Catch::Contains("old"));
    const auto held = undo_plan({events[2]}, after, {}, {.hold_links = true});
    CHECK(held.missing.empty());
    CHECK(held.irreversible.empty());
}

TEST_CASE("several events of a definition return it to the value before the first") {
    const Records live{the_queue, length_policy(1)};
    const auto events = events_in(
        {{the_queue, length_policy(9)}, {the_queue, length_policy(5)}, {the_queue}, live});
    const auto plan = undo_plan(events, live, {the_queue, length_policy(5)});
    REQUIRE(declared_by(plan) == Texts{"policy"});
    CHECK(plan.missing[0].overwrites);
    CHECK(plan.missing[0].text.at("definition").at("max-length") == 9);
    CHECK(remaining_additions(events, state_with(live).definitions).empty());
    CHECK(undo_plan(events, {length_policy(9)}).missing.empty());
}

TEST_CASE("a policy that was added and removed stays away, even if a restored queue had it") {
    const Records backup{the_queue, length_policy(1)};
    const auto events = events_in({{the_queue}, backup, {}});
    const auto plan = undo_plan(events, {}, backup);
    CHECK(declared_by(plan) == Texts{"queue"});
    CHECK(plan.stays_removed.size() == 1);
    CHECK(plan.irreversible.empty());
    CHECK(declared_by(undo_plan({events.back()}, {}, backup)) == Texts{"queue"});
    CHECK(declared_by(undo_plan({}, {}, backup)) == Texts{"policy", "queue"});
}

TEST_CASE("a reversal that is impossible says why") {
    const auto change = events_in({{length_policy(9)}, {length_policy(5)}});
    CHECK(only_obstacle(undo_plan(change, {length_policy(1)})) ==
          "it has been changed again since");
    CHECK(only_obstacle(undo_plan(change, {})) == "it has been removed since");
    const auto unbinding =
        events_in({{the_queue, the_exchange, the_binding}, {the_queue, the_exchange}});
    CHECK(only_obstacle(undo_plan(unbinding, {the_exchange})) == "queue q no longer exists");
    CHECK(declared_by(undo_plan(unbinding, {the_exchange}, {the_queue})) ==
          Texts{"queue", "binding"});
    const Records redeclared{records::queue("v", "q", argument("x-max-length"))};
    CHECK_THAT(only_obstacle(undo_plan(events_in({{the_queue}, redeclared}), redeclared)),
               Catch::Contains("x-max-length"));
}

TEST_CASE("a binding between a deleted exchange and a deleted queue is declared once") {
    const auto plan = undo_plan({}, {}, {the_queue, the_exchange, the_binding},
                                {.exchanges = {QueueName{"v", "x"}}});
    CHECK(declared_by(plan) == Texts{"exchange", "queue", "binding"});
    CHECK(std::ranges::count(plan.findings, "binding", &DefinitionFinding::kind) == 1);
}

TEST_CASE("policies return in the order of their priority") {
    const auto plan =
        undo_plan(events_in({{length_policy(1, "a"), length_policy(9, "b", 5)}, {}}), {the_queue});
    REQUIRE(plan.missing.size() == 2);
    CHECK(plan.missing[0].key.name == "b");
}

TEST_CASE("additions come with the fewest commands that remove them") {
    const Records live{the_exchange,         the_queue,      the_binding,
                       limited_user("a", 1), the_permission, length_policy(1, "-it's")};
    Texts commands;
    for (const auto& addition :
         remaining_additions(events_in({{the_exchange}, live}), state_with(live).definitions)) {
        commands.push_back(removal_command(addition));
    }
    CHECK(commands == Texts{"rabbitmqctl delete_user ann",
                            R"(rabbitmqctl clear_policy -p v -- '-it'\''s')",
                            "rabbitmqctl delete_queue --if-empty -p v q"});
}

TEST_CASE("a stream's max-age comes from its policy, or else from its argument") {
    const Definition stream{{{"type", "stream"}, {"arguments", {{"x-max-age", "90m"}}}}, {}};
    const auto policy = records::parameter(
        "v", "policy", "p", records::policy_value("q", setting("max-age", binary("2D"))));
    const QueuePolicies policies(state_with({policy}).definitions);
    CHECK(policies.settings_of({"v", "q"}, stream).max_age == std::chrono::hours(48));
    CHECK(policies.settings_of({"v", "other"}, stream).max_age == std::chrono::minutes(90));
}

}  // namespace definition_events_cases
