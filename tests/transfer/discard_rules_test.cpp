// What definitions and counters say about a discard: where its dead letters went, whether its cause
// is in force, and whether one went unrecorded.
#include "sidecar/transfer/restore/dead_letter_paths.hpp"
#include "sidecar/undo/plan/discard_cause.hpp"
#include "sidecar/undo/plan/unrecorded_discard.hpp"

#include <catch2/catch.hpp>

namespace discard_rules_cases {
namespace {

using namespace hot_backup;

struct Topology {
    Topology() {
        set[{Category::vhosts, "", "/"}].text = Json::object();
        for (const auto* name : {"q", "dead"}) {
            set[queue_key({"/", name})].text = {{"type", "classic"}};
        }
    }

    void exchange(const std::string& name, const std::string& type) {
        set[exchange_key({"/", name})].text = {{"type", type}};
    }

    void bind(const std::string& from, const std::string& key, const std::string& kind = "queue",
              const std::string& to = "dead") {
        using erlang::atom;
        using erlang::binary;
        const auto binding = erlang::tuple(
            {atom("binding"), binary("/"), binary(from), atom(kind), binary(to), binary(key)});
        set[key_of(Category::bindings, binding)].declaration = binding;
    }

    static Json rule(const std::string& name, const std::string& definition, int priority) {
        return {{"name", name},
                {"pattern", ""},
                {"apply-to", "all"},
                {"priority", priority},
                {"definition", Json::parse(definition)}};
    }

    void policy(const std::string& name, const std::string& definition, int priority = 0) {
        set[{Category::policies, "/", name}].text = rule(name, definition, priority);
    }

    DeadLetterFate fate(const DeadLetterRoute& route) const {
        return DeadLetterRoutes(set).fate({"/", "q"}, route);
    }

    CauseInForce cause(const Discard& discard) const {
        const RemovalEvent event{.kind = RemovalEvent::Kind::discard,
                                 .name = {"/", "q"},
                                 .messages = 100,
                                 .discard = discard};
        return find_cause_in_force(event, set).value_or(CauseInForce());
    }

    DefinitionSet set;
};

}  // namespace

TEST_CASE("dead letters follow exchanges and bindings") {
    using enum DeadLetterFate;
    Topology broker;
    broker.exchange("x", "direct");
    CHECK(broker.fate({"absent"}) == lost);
    CHECK(broker.fate({"x"}) == lost);
    CHECK(broker.fate({"", "dead"}) == queued);
    CHECK(broker.fate({"", "absent"}) == lost);
    CHECK(broker.fate({"", "q"}) == unknown);
    broker.bind("x", "k");
    CHECK(broker.fate({"x"}) == unknown);
    CHECK(broker.fate({"x", "k"}) == queued);
    CHECK(broker.fate({"x", "other"}) == lost);
    broker.bind("amq.fanout", "");
    broker.policy("spare", R"({"alternate-exchange": "amq.fanout"})");
    CHECK(broker.fate({"x"}) == queued);

    Topology cycle;
    cycle.bind("amq.fanout", "", "exchange", "amq.direct");
    cycle.bind("amq.direct", "k", "exchange", "amq.fanout");
    CHECK(cycle.fate({"amq.fanout", "k"}) == lost);
    cycle.bind("amq.direct", "k");
    CHECK(cycle.fate({"amq.fanout", "k"}) == queued);
    cycle.bind("amq.headers", "");
    CHECK(cycle.fate({"amq.headers", ""}) == unknown);
}

TEST_CASE("a routing key matters only if it changes the path of a dead letter") {
    Topology broker;
    const auto matters = [&](const std::string& exchange, const std::string& key = "order.new") {
        return !DeadLetterPaths(broker.set).are_alike({"/", exchange}, {key, "q"});
    };
    broker.exchange("hash", "x-consistent-hash");
    CHECK(matters(""));
    CHECK(matters("absent"));
    CHECK(matters("hash"));
    broker.bind("amq.topic", "order.*");
    CHECK(matters("amq.topic"));
    broker.bind("amq.topic", "#");
    broker.bind("amq.topic", "bill.*", "queue", "q");
    CHECK_FALSE(matters("amq.topic"));
    CHECK(matters("amq.topic", "bill.new"));

    broker.bind("amq.direct", "order.new", "queue", "q");
    auto& arguments = broker.set[queue_key({"/", "dead"})].text["arguments"];
    arguments["x-dead-letter-exchange"] = "amq.topic";
    CHECK_FALSE(matters("amq.topic"));
    arguments["x-dead-letter-exchange"] = "amq.direct";
    CHECK(matters("amq.topic"));
    arguments["x-dead-letter-routing-key"] = "order.new";
    CHECK_FALSE(matters("amq.topic"));

    broker.policy("spare", R"({"alternate-exchange": "amq.direct"})");
    CHECK_FALSE(matters("amq.topic"));
    CHECK(matters("amq.fanout"));
}

TEST_CASE("dead letters match topics") {
    const std::vector<std::tuple<std::string, std::string, bool>> rows{
        {"a.*", "a.b", true}, {"a.*", "a", false},     {"a.*", "a.b.c", false},
        {"a.#", "a", true},   {"#.c", "a.c.c", true},  {"a.#.c", "a.b", false},
        {"*", "", false},     {"a.*.b", "a..b", true}, {"b.#", "a.b", false}};
    for (const auto& row : rows) {
        Topology broker;
        broker.bind("amq.topic", std::get<0>(row));
        CAPTURE(std::get<0>(row), std::get<1>(row));
        CHECK(broker.fate({"amq.topic", std::get<1>(row)}) ==
              (std::get<2>(row) ? DeadLetterFate::queued : DeadLetterFate::lost));
    }
}

TEST_CASE("a cause is in force while it would discard the messages again") {
    const Discard length{.limit = 10};
    const Discard ttl{.cause = Discard::Cause::ttl, .limit = 10};
    const auto is_in_force = [](const Discard& discard, const std::string& definition) {
        Topology broker;
        broker.bind("amq.fanout", "");
        broker.policy("p", definition);
        return !broker.cause(discard).sources.empty();
    };
    CHECK(is_in_force(length, R"({"max-length": 99})"));
    CHECK_FALSE(is_in_force(length, R"({"max-length": 100})"));
    CHECK_FALSE(is_in_force(length, R"({"max-length": 10, "overflow": "reject-publish"})"));
    CHECK(is_in_force({.byte_limit = 500}, R"({"max-length-bytes": 500})"));
    CHECK_FALSE(is_in_force({.limit = 10, .byte_limit = 500}, R"({"max-length-bytes": 500})"));
    CHECK(is_in_force(ttl, R"({"message-ttl": 10, "dead-letter-exchange": "absent"})"));
    CHECK_FALSE(is_in_force(ttl, R"({"message-ttl": 10, "dead-letter-exchange": "amq.fanout"})"));
    CHECK_FALSE(is_in_force(ttl, R"({"message-ttl": 10000})"));
    CHECK_FALSE(is_in_force({.cause = Discard::Cause::delivery_limit}, R"({"max-length": 1})"));

    Topology broker;
    broker.policy("p", R"({"expires": 5})");
    CHECK_FALSE(find_cause_in_force({.name = {"/", "q"}}, broker.set));
    CHECK(find_cause_in_force({.name = {"/", "q"}, .is_expiry = true}, broker.set).value().text ==
          "policy p in vhost / still sets expires to 5");
}

TEST_CASE("one command removes all policies that set a cause") {
    Topology broker;
    broker.policy("top", R"({"max-length": 10})", 2);
    broker.policy("hidden", R"({"max-length": 5})", 1);
    broker.policy("usual", R"({"max-length": 5000})");
    broker.set[{Category::parameters, "/", "operator_policy cap", "operator_policy"}].text = {
        {"name", "cap"}, {"value", Topology::rule("cap", R"({"max-length": 20})", 0)}};
    CHECK(broker.cause({.limit = 10}).command ==
          "rabbitmqctl clear_policy -p / top && rabbitmqctl clear_policy -p / hidden && "
          "rabbitmqctl clear_operator_policy -p / cap");
    broker.set[queue_key({"/", "q"})].text["arguments"]["x-max-length"] = 10;
    CHECK(broker.cause({.limit = 10}).command.empty());
    CHECK_THAT(broker.cause({.limit = 10}).text, Catch::Contains("an argument of the queue"));
}

TEST_CASE("counters and changed limits suggest a discard") {
    const auto traffic = [](std::uint64_t published, std::uint64_t consumed) {
        return QueueTraffic{QueueTraffic::Own{100, 100}, ChannelFlow{published, consumed}};
    };
    const auto suggests = [](DiscardSigns signs, std::uint64_t policy_changes = 2) {
        signs.policy_changes = policy_changes;
        return !explain_discard_signs(signs).empty();
    };
    const DiscardLimits capped{.max_length = 10};
    CHECK(suggests({.traffic = traffic(100, 0)}));
    CHECK_FALSE(suggests({.traffic = traffic(100, 0)}, 0));
    CHECK_FALSE(suggests({.traffic = traffic(100, 0)}, 1));
    CHECK_FALSE(suggests({.traffic = traffic(100, 80)}));
    CHECK_FALSE(suggests({.traffic = traffic(0, 0)}));
    CHECK_FALSE(suggests({.has_consumers = true, .traffic = traffic(100, 0)}));
    CHECK_FALSE(suggests({.usual = capped, .present = capped, .traffic = traffic(100, 0)}));
    CHECK(suggests({.present = capped, .traffic = traffic(100, 80)}));
    CHECK(suggests({.present = capped, .depth = 10}));
    CHECK_FALSE(suggests({.present = capped, .depth = 9}));
    CHECK_FALSE(suggests({.present = capped, .depth = 10, .traffic = traffic(100, 100)}));
}

}  // namespace discard_rules_cases
