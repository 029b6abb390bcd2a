#include "sidecar/standby/definition_plan.hpp"

#include "tests/definitions/snapshot_builder.hpp"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace definition_plan_cases {
namespace {

namespace sb = snapshot_builder;
using erlang::atom;
using erlang::binary;
using erlang::integer;
using erlang::list;
using erlang::Term;
using erlang::tuple;
using hot_backup::Category;
using Lines = std::vector<std::string>;
using Records = std::vector<Term>;

// The records as a checkpoint of Mnesia has them.
Term user(const char* name, const char* hash = "hash", Term limits = erlang::map({})) {
    return sb::in_table("rabbit_user",
                        sb::with(sb::with(sb::user(name), 2, binary(hash)), 5, std::move(limits)));
}
Term vhost(const char* name, Term metadata = erlang::map({})) {
    return tuple({atom("rabbit_vhost"), binary(name), list({}), std::move(metadata)});
}
Term permission(const char* name, const char* pattern) {
    return tuple({atom("rabbit_user_permission"),
                  tuple({atom("user_vhost"), binary(name), binary("/")}),
                  tuple({atom("permission"), binary(pattern), binary(pattern), binary(pattern)})});
}
Term text_argument(const char* name, const char* value) {
    return tuple({binary(name), atom("longstr"), binary(value)});
}
Term queue(const char* name, std::vector<Term> arguments = {},
           const char* module = "rabbit_classic_queue") {
    return sb::in_table(
        "rabbit_durable_queue",
        sb::with(sb::queue("/", name, list(std::move(arguments))), 19, atom(module)));
}
Term exchange(const char* name, const char* type = "topic", bool internal = false) {
    return sb::in_table("rabbit_durable_exchange",
                        sb::with(sb::with(sb::exchange("/", name), 2, atom(type)), 5,
                                 atom(internal ? "true" : "false")));
}
Term binding(const char* source, const char* destination, const char* key) {
    return sb::in_table("rabbit_durable_route",
                        sb::route(sb::binding("/", source, destination, key, list({}))));
}
Term settings(const std::vector<const char*>& keys, std::uint64_t value = 1) {
    std::vector<Term> pairs;
    for (const auto* key : keys) {
        pairs.push_back(tuple({binary(key), integer(value)}));
    }
    return list(std::move(pairs));
}
Term parameter(const char* component, const char* name, Term value = list({})) {
    return sb::in_table("rabbit_runtime_parameters",
                        sb::parameter("/", component, name, std::move(value)));
}
Term policy(const char* name, const std::vector<const char*>& keys, std::uint64_t priority = 0,
            const char* component = "policy") {
    return parameter(component, name,
                     list({tuple({binary("pattern"), binary(".*")}),
                           tuple({binary("definition"), settings(keys)}),
                           tuple({binary("priority"), integer(priority)}),
                           tuple({binary("apply-to"), binary("all")})}));
}
Term global(const char* name, const char* value) {
    return sb::in_table("rabbit_runtime_parameters", sb::global_parameter(name, binary(value)));
}
Term ring(const char* name, const std::vector<const char*>& buckets) {
    erlang::Map members;
    for (const auto* member : buckets) {
        members.pairs.emplace_back(integer(members.pairs.size()),
                                   sb::resource("/", "queue", member));
    }
    return tuple({atom("rabbit_exchange_type_consistent_hash_ring_state"),
                  sb::resource("/", "exchange", name), members, integer(buckets.size())});
}

hot_backup::BrokerMetadata metadata_of(const Records& records, const char* version) {
    sb::MemorySource source(sb::chunk(records));
    hot_backup::Snapshot snapshot(source, hot_backup::SnapshotIndex::scan(source));
    return hot_backup::read_broker_metadata(snapshot, version);
}

const hot_backup::StandbyRules rules{
    {"RabbitMQ 4.2.5",
     {"max-length", "delivery-limit", "shards-per-node"},
     {"x-queue-master-locator"},
     {"topic", "fanout", "x-consistent-hash"},
     {"x-queue-type", "x-overflow"}},
    {"shovel", "federation-upstream", "federation-upstream-set"},
    {{Category::users, "", "seeded"},
     {Category::parameters, "/", "operator_policy seeded", "operator_policy"}}};

const hot_backup::StandbyWishes following{{{"admin"}, {"site"}, {"/"}}};

hot_backup::DefinitionPlan plan(const Records& backup, const Records& standby,
                                const hot_backup::StandbyWishes& wishes = following) {
    return plan_definitions(metadata_of(backup, "3.13.7"), metadata_of(standby, "4.2.5"), rules,
                            wishes);
}

// "-" for a removal and "+" for a declaration, then what it concerns.
Lines steps(const hot_backup::DefinitionPlan& planned) {
    Lines lines;
    for (const auto& change : planned.changes) {
        lines.push_back(std::string(change.removal ? "-" : "") + (change.declaration ? "+" : "") +
                        std::string(singular_of(change.key.category)) + ' ' + change.key.name);
    }
    return lines;
}

struct Row {
    const char* name;
    Records backup;
    Records standby;
    Lines expected;
};

void check_rows(const std::vector<Row>& rows, const hot_backup::StandbyWishes& wishes = following) {
    for (const auto& row : rows) {
        INFO(row.name);
        CHECK(steps(plan(row.backup, row.standby, wishes)) == row.expected);
    }
}

Records one_of_each() {
    return {binding("x", "q", "k"),
            exchange("x"),
            queue("q"),
            policy("p", {"max-length"}),
            policy("o", {"max-length"}, 0, "operator_policy"),
            global("g", "1"),
            parameter("vhost-limits", "limits", settings({"max-queues"})),
            permission("u", ".*"),
            vhost("v"),
            user("u")};
}

}  // namespace

TEST_CASE("every kind of definition is added and removed, in the order of dependence") {
    const Lines kinds{"user u",
                      "vhost v",
                      "permission u",
                      "global parameter g",
                      "parameter operator_policy o",
                      "policy p",
                      "queue q",
                      "exchange x",
                      "binding x -> queue q (k)",
                      "parameter vhost-limits limits"};
    Lines added;
    Lines removed;
    for (const auto& kind : kinds) {
        added.push_back('+' + kind);
        removed.push_back('-' + kind);
    }
    check_rows({{"added", one_of_each(), {}, added},
                {"removed", {}, one_of_each(), removed},
                {"equal", one_of_each(), one_of_each(), {}}});
}

TEST_CASE("a changed definition is overwritten, or removed and declared again") {
    const auto limit = erlang::Map{{{binary("max-channels"), integer(5)}}};
    const auto described = erlang::map({{"description", binary("new")}});
    const auto quorum = erlang::map({{"default_queue_type", binary("quorum")}});
    const auto two = parameter("vhost-limits", "limits", settings({"max-queues"}, 2));
    const auto one = parameter("vhost-limits", "limits", settings({"max-queues"}, 1));
    check_rows({
        {"password", {user("u", "new")}, {user("u")}, {"+user u"}},
        {"a limit set", {user("u", "hash", limit)}, {user("u")}, {"+user u"}},
        {"a limit cleared", {user("u")}, {user("u", "hash", limit)}, {"-+user u"}},
        {"description", {vhost("v", described)}, {vhost("v")}, {"+vhost v"}},
        {"description cleared", {vhost("v")}, {vhost("v", described)}, {"+vhost v"}},
        {"default queue type", {vhost("v", quorum)}, {vhost("v")}, {"+vhost v"}},
        {"permission", {permission("u", "a")}, {permission("u", "b")}, {"+permission u"}},
        {"policy", {policy("p", {"max-length"}, 1)}, {policy("p", {"max-length"})}, {"+policy p"}},
        {"argument", {queue("q", {text_argument("x-a", "b")})}, {queue("q")}, {"-+queue q"}},
        {"queue type", {queue("q", {}, "rabbit_quorum_queue")}, {queue("q")}, {"-+queue q"}},
        {"exchange type", {exchange("x", "fanout")}, {exchange("x")}, {"-+exchange x"}},
        {"internal", {exchange("x", "topic", true)}, {exchange("x")}, {"-+exchange x"}},
        {"names that are not UTF-8",
         {queue("\xFE")},
         {queue("\xFF")},
         {"+queue \xFE", "-queue \xFF"}},
        {"strong policies first",
         {policy("a", {"max-length"}, 1), policy("b", {"max-length"}, 2)},
         {},
         {"+policy b", "+policy a"}},
        {"room for the queue", {two, queue("a"), queue("b")}, {two, queue("a")}, {"+queue b"}},
        {"no room",
         {one, queue("a"), queue("b")},
         {one, queue("a")},
         {"+queue b", "-+parameter vhost-limits limits"}},
    });
}

TEST_CASE("what a later release adds or drops is no difference") {
    const auto injected = erlang::map({{"default_queue_type", binary("classic")},
                                       {"description", binary("")},
                                       {"tags", list({})},
                                       {"protected_from_deletion", atom("false")}});
    check_rows({
        {"x-queue-type",
         {queue("q")},
         {queue("q", {text_argument("x-queue-type", "classic")})},
         {}},
        {"refused argument",
         {queue("q", {text_argument("x-queue-master-locator", "random")})},
         {queue("q")},
         {}},
        {"vhost defaults", {vhost("v")}, {vhost("v", injected)}, {}},
        {"undefined",
         {vhost("v", erlang::map({{"default_queue_type", binary("undefined")},
                                  {"description", atom("undefined")}}))},
         {vhost("v", injected)},
         {}},
        {"ha keys", {policy("p", {"ha-mode", "max-length"})}, {policy("p", {"max-length"})}, {}},
        {"only ha keys", {policy("p", {"ha-mode"})}, {}, {}},
        {"operator policy",
         {policy("p", {"ha-mode", "max-length"}, 0, "operator_policy")},
         {policy("p", {"max-length"}, 0, "operator_policy")},
         {}},
    });
    const auto mirrored = plan({policy("p", {"ha-mode", "max-length"})}, {});
    CHECK(*mirrored.changes.at(0).declaration->element(4) ==
          *policy("p", {"max-length"}).element(2));
    CHECK(mirrored.wanted.problems.empty());
    CHECK_THAT(mirrored.wanted.notices.at(0), Catch::Contains("without ha-mode"));
}

TEST_CASE("a queue that was converted to a quorum queue stays") {
    auto converting = following;
    converting.quorum = true;
    const auto classic = sb::with(
        queue("q", {text_argument("x-queue-type", "classic"), text_argument("x-queue-mode", "lazy"),
                    text_argument("x-overflow", "reject-publish-dlx")}),
        3, atom("true"));
    const auto converted =
        queue("q", {text_argument("x-queue-type", "quorum")}, "rabbit_quorum_queue");
    const auto typed = [](const char* type) {
        return vhost("v", erlang::map({{"default_queue_type", binary(type)}}));
    };
    check_rows({{"converted", {classic}, {converted}, {}},
                {"not yet", {classic}, {classic}, {"-+queue q"}},
                {"default queue type", {typed("classic")}, {typed("quorum")}, {}}},
               converting);
    const auto planned = plan({classic}, {}, converting);
    CHECK(*planned.changes.at(0).declaration == tuple({atom("queue"), binary("/"), binary("q"),
                                                       binary("quorum"), atom("false"), list({})}));
    REQUIRE(planned.wanted.notices.size() == 3);
    CHECK_THAT(planned.wanted.notices[0], Catch::Contains("delivery-limit"));
    CHECK_THAT(planned.wanted.notices[1], Catch::Contains("global QoS"));
    CHECK_THAT(planned.wanted.notices[2], Catch::Contains("x-overflow, x-queue-mode, auto-delete"));
}

TEST_CASE("the standby's own definitions are never touched") {
    const Records own{user("admin"),
                      permission("admin", ".*"),
                      vhost("/"),
                      global("site", "b"),
                      global("cluster_name", "b"),
                      global("cluster_tags", "b"),
                      global("hot_backup", "b"),
                      global("hot_backup_standby", "b"),
                      global("internal_cluster_id", "b"),
                      exchange("amq.rabbitmq.event"),
                      user("seeded"),
                      permission("seeded", ".*"),
                      policy("seeded", {"max-length"}, 0, "operator_policy")};
    const Records primary{global("cluster_name", "a"), global("hot_backup", "a"),
                          global("hot_backup_standby", "a"), global("internal_cluster_id", "a"),
                          exchange("amq.rabbitmq.log")};
    check_rows({{"not removed", {}, own, {}},
                {"not copied", primary, {}, {}},
                {"not changed", primary, own, {}},
                {"same names", {user("admin", "other"), global("site", "a")}, own, {}},
                {"permissions", {permission("admin", "^a")}, own, {"+permission admin"}}});
    CHECK(plan({user("admin", "other"), global("site", "a")}, own).wanted.notices.size() == 2);
}

TEST_CASE("what would move messages is held back until the promotion") {
    const Records backup{parameter("shovel", "s"),
                         parameter("federation-upstream", "u"),
                         parameter("federation-upstream-set", "set"),
                         policy("shards", {"shards-per-node"}),
                         queue("q"),
                         binding("amq.rabbitmq.event", "q", "#")};
    const auto held = plan(backup, {queue("q")});
    CHECK(steps(held).empty());
    CHECK(held.wanted.held_back.size() == 5);
    auto promoted = following;
    promoted.promoted = true;
    const auto released = plan(backup, {queue("q")}, promoted);
    CHECK(released.wanted.held_back.empty());
    CHECK(steps(released) == Lines{"+policy shards", "+binding amq.rabbitmq.event -> queue q (#)",
                                   "+parameter federation-upstream u",
                                   "+parameter federation-upstream-set set",
                                   "+parameter shovel s"});
}

TEST_CASE("what needs a plugin that the standby lacks is a problem") {
    const auto planned = plan({exchange("x", "x-random"), queue("q"), binding("x", "q", "k"),
                               parameter("other", "p"), policy("f", {"federation-upstream"})},
                              {});
    CHECK(steps(planned) == Lines{"+queue q"});
    CHECK(planned.wanted.problems.size() == 3);
}

TEST_CASE("a record that cannot be interpreted is a problem, and deletes nothing") {
    const auto unreadable = sb::with(queue("q"), 2, atom("maybe"));
    const Records bound{queue("q"), binding("amq.topic", "q", "k")};
    check_rows({{"in the backup", {unreadable}, bound, {}},
                {"with its binding", {unreadable, bound[1]}, bound, {}},
                {"not on the standby", {unreadable, bound[1]}, {}, {}},
                {"others go", {unreadable}, {queue("q"), queue("r")}, {"-queue r"}},
                {"without a name", {sb::with(queue("q"), 1, integer(1))}, {queue("r")}, {}},
                {"on the standby", {queue("q")}, {unreadable}, {}}});
    CHECK(plan({unreadable}, bound).wanted.problems.size() == 1);
    CHECK(plan({queue("q")}, {unreadable}).wanted.problems.size() == 1);
}

TEST_CASE("a hash ring gets the order of the backup") {
    const Records members{exchange("h", "x-consistent-hash"), queue("a"), queue("b")};
    const auto with_ring = [&](const std::vector<const char*>& buckets) {
        auto records = members;
        records.insert(records.end(), {binding("h", "a", "1"), binding("h", "a", "2"),
                                       binding("h", "b", "1"), ring("h", buckets)});
        return records;
    };
    const auto backup = with_ring({"b", "a", "a"});
    CHECK(steps(plan(backup, members)) == Lines{"+binding h -> queue b (1)",
                                                "+binding h -> queue a (2)",
                                                "+binding h -> queue a (1)"});
    CHECK(plan(backup, backup).rings.empty());
    CHECK(plan(backup, with_ring({"a", "a", "b"})).rings.size() == 1);
    const auto other = plan(backup, with_ring({"a", "b"}));
    CHECK(other.rings.empty());
    CHECK(other.wanted.notices.size() == 1);
}

TEST_CASE("an empty broker may have users and vhosts, and nothing that carries messages") {
    CHECK(
        find_occupants(metadata_of({user("u"), vhost("v"), permission("u", ".*"), global("g", "1"),
                                    exchange("amq.topic"), parameter("vhost-limits", "limits"),
                                    policy("seeded", {"max-length"}, 0, "operator_policy")},
                                   "4.2.5"),
                       rules)
            .empty());
    for (const auto& record :
         {queue("q"), sb::with(queue("q"), 2, atom("maybe")), exchange("x", "topic", true),
          binding("amq.topic", "q", "k"), policy("p", {"max-length"}), parameter("shovel", "s")}) {
        INFO(erlang::to_string(record));
        CHECK(find_occupants(metadata_of({record}, "4.2.5"), rules).size() == 1);
    }
}

}  // namespace definition_plan_cases
