#include "sidecar/transfer/definitions/missing_definitions.hpp"
#include "sidecar/transfer/definitions/lifetimes.hpp"
#include "sidecar/transfer/definitions/plugin_state.hpp"
#include "sidecar/transfer/definitions/version_changes.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/transfer/definitions/links.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace missing_definitions_cases {

namespace {

using hot_backup::Category;
using hot_backup::compare_definitions;
using hot_backup::DefinitionFinding;
using hot_backup::DefinitionSet;
using hot_backup::Json;
using State = DefinitionFinding::State;

const hot_backup::DefinitionRules rules{
    "RabbitMQ 9",
    {"max-length", "dead-letter-exchange", "alternate-exchange", "expires"},
    {"x-old"},
    {"topic"},
    {"x-max-length", "x-overflow"}};

// As AMQP has them: numbers are longs, everything else is text.
erlang::Term table(const Json& arguments) {
    std::vector<erlang::Term> rows;
    for (const auto& [key, value] : arguments.items()) {
        rows.push_back(erlang::tuple(
            {erlang::binary(key), erlang::atom(value.is_number() ? "long" : "longstr"),
             value.is_number() ? erlang::integer(value.get<std::uint64_t>())
                               : erlang::binary(value.get<std::string>())}));
    }
    return erlang::list(rows);
}

erlang::Term text(const std::string& value) {
    return erlang::binary(value);
}

// Builds sets in the vhost "v".
class Builder {
public:
    Builder() {
        set[{Category::vhosts, "", "v"}] = {
            {{"name", "v"}, {"limits", Json::object()}},
            erlang::tuple({erlang::atom("vhost"), text("v"), erlang::map({})})};
    }

    Builder& queue(const std::string& name, const std::string& type = "classic",
                   const Json& arguments = Json::object()) {
        put(Category::queues,
            {resource(name, type, arguments),
             erlang::tuple({erlang::atom("queue"), text("v"), text(name), text(type),
                            erlang::atom("false"), table(arguments)})});
        return *this;
    }
    Builder& exchange(const std::string& name, const Json& arguments = Json::object(),
                      const std::string& type = "topic") {
        put(Category::exchanges,
            {resource(name, type, arguments),
             erlang::tuple({erlang::atom("exchange"), text("v"), text(name), text(type),
                            erlang::atom("false"), erlang::atom("false"), table(arguments)})});
        return *this;
    }
    Builder& binding(const std::string& source, const std::string& destination,
                     const std::string& type = "queue") {
        put(Category::bindings,
            {{{"vhost", "v"},
              {"source", source},
              {"destination", destination},
              {"destination_type", type},
              {"routing_key", "k"},
              {"arguments", Json::object()}},
             erlang::tuple({erlang::atom("binding"), text("v"), text(source), erlang::atom(type),
                            text(destination), text("k"), table({})})});
        return *this;
    }
    Builder& policy(const std::string& name, const std::string& pattern, const std::string& to,
                    const Json& definition, int priority = 0) {
        std::vector<erlang::Term> defined;
        for (const auto& [key, value] : definition.items()) {
            defined.push_back(erlang::tuple({text(key), text(value.dump())}));
        }
        put(Category::policies,
            {{{"vhost", "v"},
              {"name", name},
              {"pattern", pattern},
              {"apply-to", to},
              {"priority", priority},
              {"definition", definition}},
             erlang::tuple(
                 {erlang::atom("parameter"), text("v"), text("policy"), text(name),
                  erlang::list({erlang::tuple({text("definition"), erlang::list(defined)})})})});
        return *this;
    }
    Builder& other(const hot_backup::DefinitionKey& key, const Json& what) {
        set[key] = {what, erlang::tuple({erlang::atom(singular_of(key.category)), text(key.name)})};
        return *this;
    }

    DefinitionSet set;

private:
    // A queue or an exchange.
    static Json resource(const std::string& name, const std::string& type, const Json& arguments) {
        return {{"vhost", "v"},    {"name", name},         {"type", type},
                {"durable", true}, {"auto_delete", false}, {"arguments", arguments}};
    }

    void put(Category category, hot_backup::Definition definition) {
        definition.position = set.size();
        set[key_of(category, definition.declaration)] = definition;
    }
};

// "missing queue q: detail".
std::vector<std::string> lines_of(const hot_backup::DefinitionDifference& difference) {
    std::vector<std::string> lines;
    std::size_t missing = 0;
    for (const auto& finding : difference.findings) {
        const char* states[] = {"missing", "same", "differs", "withheld"};
        missing += finding.state == State::missing ? 1U : 0U;
        lines.push_back(std::string(states[static_cast<int>(finding.state)]) + " " + finding.kind +
                        " " + finding.name + (finding.detail.empty() ? "" : ": " + finding.detail));
    }
    CHECK(difference.missing.size() == missing);
    return lines;
}

std::vector<std::string> compare(Builder& backup, const Builder& target, const std::string& queue,
                                 const std::string& as = {}) {
    return lines_of(compare_definitions(backup.set, target.set,
                                        {{{"v", queue}, {"v", as.empty() ? queue : as}}}, rules));
}

// How the only definition that is missing of a kind is to be declared.
std::string declaration(Builder& backup, const std::string& queue, const std::string& kind,
                        const hot_backup::DefinitionWishes& wishes = {},
                        const std::string& as = {}) {
    const auto difference = compare_definitions(
        backup.set, {}, {{{"v", queue}, {"v", as.empty() ? queue : as}}}, rules, wishes);
    for (const auto& missing : difference.missing) {
        if (difference.findings[missing.finding].kind == kind) {
            return erlang::to_string(missing.declaration, 1000);
        }
    }
    return "nothing";
}

using Lines = std::vector<std::string>;

TEST_CASE("what leads to a queue belongs to it, and nothing else") {
    Builder backup;
    backup.queue("q").queue("other").exchange("near").exchange("far").exchange("apart");
    backup.binding("near", "q")
        .binding("far", "near", "exchange")
        .binding("near", "far", "exchange");
    backup.binding("apart", "other").binding("far", "other").binding("amq.topic", "q");
    Builder target;
    target.set = {};
    CHECK(compare(backup, target, "q") == Lines{"missing vhost v", "missing queue q",
                                                "missing exchange far", "missing exchange near",
                                                "missing binding near -> queue q (k)",
                                                "missing binding far -> exchange near (k)",
                                                "missing binding near -> exchange far (k)",
                                                "missing binding amq.topic -> queue q (k)"});
    for (const auto& finding : compare(backup, backup, "q")) {
        CHECK_THAT(finding, Catch::StartsWith("same "));
    }
}

TEST_CASE("exchanges for dead letters and alternatives belong to it, without their bindings") {
    Builder backup;
    backup.queue("q", "classic", {{"x-dead-letter-exchange", "dead"}}).queue("grave");
    backup.exchange("dead", {{"alternate-exchange", "lost"}}).exchange("lost");
    backup.exchange("by policy").binding("dead", "grave");
    backup.policy("p", "^q", "queues", {{"dead-letter-exchange", "by policy"}});
    CHECK(compare(backup, {}, "q") == Lines{"same vhost v", "missing queue q", "missing policy p",
                                            "missing exchange by policy", "missing exchange dead",
                                            "missing exchange lost"});
}

TEST_CASE("what differs is said and left alone") {
    Builder backup;
    Builder target;
    backup.queue("q", "quorum", {{"x-queue-type", "quorum"}, {"x-max-length", 5}});
    target.queue("q", "quorum", {{"x-max-length", 6}});
    backup.exchange("x").binding("x", "q");
    target.exchange("x", {{"alternate-exchange", "y"}});
    backup.policy("p", "q", "all", {{"max-length", 1}});
    target.policy("p", "q", "all", {{"max-length", 2}});
    const auto lines = compare(backup, target, "q");
    REQUIRE(lines.size() == 5);
    CHECK(lines[1] ==
          "differs queue q: arguments is {\"x-max-length\":6}, in the backup "
          "{\"x-max-length\":5}");
    CHECK_THAT(lines[2], Catch::StartsWith("differs policy p: it is {"));
    CHECK_THAT(lines[3], Catch::StartsWith("differs exchange x: arguments is "));
    CHECK(lines[4] == "missing binding x -> queue q (k)");
}

TEST_CASE("a type that is said twice is the same type") {
    Builder backup;
    Builder target;
    backup.queue("q", "quorum", {{"x-queue-type", "quorum"}});
    target.queue("q", "quorum");
    CHECK(compare(backup, target, "q")[1] == "same queue q");
    CHECK(declaration(target, "q", "queue") == R"({queue,<<"v">>,<<"q">>,<<"quorum">>,false,[]})");
}

TEST_CASE("a queue of another type is refused, all of them by name") {
    Builder backup;
    Builder target;
    backup.queue("a", "quorum").queue("b", "stream").queue("c");
    target.queue("a").queue("b").queue("c");
    CHECK_THROWS_WITH(
        compare_definitions(backup.set, target.set,
                            {{{"v", "a"}, {"v", "a"}}, {{"v", "b"}, {"v", "b"}}}, rules),
        "queue a in vhost v is a classic queue, but in the backup it is a quorum queue; queue b in "
        "vhost v is a classic queue, but in the backup it is a stream queue");
}

TEST_CASE("a policy that would change what exists is withheld") {
    Builder backup;
    Builder target;
    backup.queue("orders");
    target.queue("or else");
    backup.policy("broad", "^or", "queues", {{"max-length", 1}});
    backup.policy("narrow", "^orders$", "classic_queues", {{"max-length", 1}});
    backup.policy("quorum only", "^or", "quorum_queues", {{"max-length", 1}});
    backup.policy("of exchanges", "^or", "exchanges", {{"alternate-exchange", "x"}});
    backup.policy("perl", "^(?<name>or)", "queues", {{"max-length", 1}});
    CHECK(compare(backup, target, "orders") ==
          Lines{"same vhost v", "missing queue orders",
                "withheld policy broad: it would change queue or else, which exists",
                "missing policy narrow",
                "withheld policy perl: it would change queue or else, which exists"});
}

TEST_CASE("a policy says nothing that the target does not know") {
    Builder backup;
    Builder target;
    backup.queue("q");
    target.queue("quite other");
    const Json mirrors{{"ha-mode", "all"}, {"ha-sync-mode", "automatic"}};
    backup.policy("mirrors", "^q", "all", mirrors);
    CHECK(compare(backup, {}, "q")[2] ==
          "withheld policy mirrors: RabbitMQ 9 does not support ha-mode, ha-sync-mode");
    CHECK(compare(backup, target, "q")[2] ==
          "withheld policy mirrors: RabbitMQ 9 does not support ha-mode, ha-sync-mode");

    backup.policy("limits", "^q$", "all", {{"max-length", 5}, {"ha-mode", "all"}});
    const auto lines = compare(backup, {}, "q");
    CHECK(lines[2] == "missing policy limits: without ha-mode, which RabbitMQ 9 does not support");
    CHECK(lines[3] ==
          "withheld policy mirrors: RabbitMQ 9 does not support ha-mode, ha-sync-mode; policies of "
          "lower priority may apply in its place");
    CHECK(
        declaration(backup, "q", "policy") ==
        R"({parameter,<<"v">>,<<"policy">>,<<"limits">>,[{<<"definition">>,[{<<"max-length">>,<<"5">>}]}]})");
    // As it was declared then.
    target.policy("limits", "^q$", "all", {{"max-length", 5}});
    CHECK(compare(backup, target, "q")[2] == "same policy limits");
}

TEST_CASE("a queue is declared without the arguments that the target refuses") {
    Builder backup;
    backup.queue("q", "classic", {{"x-old", 1}, {"x-max-length", 5}});
    CHECK(compare(backup, {}, "q")[1] ==
          "missing queue q: without x-old, which RabbitMQ 9 refuses");
    CHECK(declaration(backup, "q", "queue") ==
          R"({queue,<<"v">>,<<"q">>,<<"classic">>,false,[{<<"x-max-length">>,long,5}]})");
    Builder target;
    target.queue("q", "classic", {{"x-max-length", 5}});
    CHECK(compare(backup, target, "q")[1] == "same queue q");
}

TEST_CASE("from RabbitMQ 4.3.2, only a quorum queue keeps its consumer timeout") {
    const auto is_dropped = [](const std::string& type, hot_backup::RabbitmqVersion version) {
        auto target_rules = rules;
        target_rules.version = version;
        Builder backup;
        backup.queue("q", type, {{"x-consumer-timeout", 7'200'000}});
        const auto lines =
            lines_of(compare_definitions(backup.set, {}, {{{"v", "q"}, {"v", "q"}}}, target_rules));
        return lines.at(1).find("without x-consumer-timeout") != std::string::npos;
    };
    CHECK(is_dropped("classic", {4, 3, 2}));
    CHECK(is_dropped("stream", {4, 3, 2}));
    CHECK_FALSE(is_dropped("quorum", {4, 3, 2}));
    CHECK_FALSE(is_dropped("classic", {4, 3, 1}));
}

TEST_CASE("what was mirrored may have become a quorum queue") {
    Builder backup;
    Builder target;
    backup.queue("q");
    target.queue("q", "quorum");
    CHECK_THROWS(compare(backup, target, "q"));
    backup.policy("weak", "^q$", "all", {{"max-length", 5}});
    backup.policy("mirrors", "^q$", "all", {{"ha-mode", "all"}}, 1);
    CHECK_THAT(compare(backup, target, "q")[1],
               Catch::StartsWith("differs queue q: type is \"quorum\""));
    // Only the one with the highest priority counts.
    backup.policy("weak", "^q$", "all", {{"max-length", 5}}, 2);
    CHECK_THROWS(compare(backup, target, "q"));
    backup.queue("s", "stream");
    backup.policy("others", "^s$", "all", {{"ha-mode", "all"}});
    target.queue("s", "quorum");
    CHECK_THROWS(compare(backup, target, "s"));
}

TEST_CASE("what becomes of queues in a later RabbitMQ is said of those that it concerns") {
    Builder backup;
    backup.queue("mirrored").queue("plain").queue("quorum", "quorum");
    backup.queue("limited", "quorum", {{"x-delivery-limit", 3}}).queue("by policy", "quorum");
    backup.policy("mirrors", "^mirrored$", "queues", {{"ha-mode", "all"}});
    backup.policy("limits", "^by policy$", "queues", {{"delivery-limit", 3}});
    const auto find = [&](const std::string& from, const std::string& to) {
        return find_version_changes(match_policies(backup.set), from, to);
    };
    const auto changes = find("3.13.7", "4.0.0");
    REQUIRE(changes.size() == 2);
    CHECK_THAT(changes[0].what, Catch::StartsWith("RabbitMQ 4.0.0 has no mirrored queues"));
    CHECK(changes[0].queues == std::vector<hot_backup::QueueName>{{"v", "mirrored"}});
    CHECK(changes[1].queues == std::vector<hot_backup::QueueName>{{"v", "quorum"}});
    CHECK(find("3.10.8", "3.13.7").empty());
    CHECK(find("4.0.5", "4.3.6").empty());
}

TEST_CASE("what is bound to an exchange that exists is withheld, what to a new one is not") {
    Builder backup;
    backup.queue("q").exchange("here").exchange("new").exchange("source");
    backup.binding("here", "q").binding("new", "q");
    backup.binding("source", "here", "exchange").binding("source", "new", "exchange");
    Builder target;
    target.exchange("here");
    const auto lines = compare(backup, target, "q");
    const auto has = [&](const std::string& line) {
        return std::find(lines.begin(), lines.end(), line) != lines.end();
    };
    CHECK(has("missing binding source -> exchange new (k)"));
    CHECK(
        has("withheld binding source -> exchange here (k): it would route messages to exchange "
            "here, which exists"));
}

TEST_CASE("under another name a queue is bound to nothing") {
    Builder backup;
    backup.queue("q").exchange("x").binding("x", "q");
    CHECK(compare(backup, {}, "q", "copy") == Lines{"same vhost v", "missing queue copy"});
    CHECK(declaration(backup, "q", "queue", {}, "copy") ==
          R"({queue,<<"v">>,<<"copy">>,<<"classic">>,false,[]})");
}

TEST_CASE("a binding of an exchange that definitions leave out is not sent") {
    Builder backup;
    backup.queue("q").binding("internal", "q");
    CHECK(compare(backup, {}, "q") ==
          Lines{"same vhost v", "missing queue q",
                "withheld exchange internal: the backup's definitions do not have it",
                "withheld binding internal -> queue q (k): the backup's definitions do not have "
                "its exchange"});
}

TEST_CASE("an exchange of a type that the target lacks is withheld with what hangs on it") {
    Builder backup;
    backup.queue("q").exchange("later", {}, "x-delayed-message").exchange("x");
    backup.binding("later", "q").binding("x", "later", "exchange").binding("x", "q");
    CHECK(compare(backup, {}, "q") ==
          Lines{"same vhost v", "missing queue q",
                "withheld exchange later: RabbitMQ 9 has no exchanges of type x-delayed-message: "
                "enable rabbitmq_delayed_message_exchange, and restore again",
                "missing exchange x",
                "withheld binding later -> queue q (k): its exchange is not declared",
                "withheld binding x -> exchange later (k): its exchange is not declared",
                "missing binding x -> queue q (k)"});
}

TEST_CASE("a classic queue can become a quorum queue, without what such a queue has not") {
    Builder backup;
    Builder target;
    backup.queue(
        "q", "classic",
        {{"x-max-length", 5}, {"x-max-priority", 9}, {"x-overflow", "reject-publish-dlx"}});
    CHECK(declaration(backup, "q", "queue", {.quorum = true}) ==
          R"({queue,<<"v">>,<<"q">>,<<"quorum">>,false,[{<<"x-max-length">>,long,5}]})");
    target.queue("q", "quorum");
    CHECK_THROWS(compare_definitions(backup.set, target.set, {{{"v", "q"}, {"v", "q"}}}, rules));
    CHECK_NOTHROW(compare_definitions(backup.set, target.set, {{{"v", "q"}, {"v", "q"}}}, rules,
                                      {.quorum = true}));
}

TEST_CASE("users, permissions and parameters come on request") {
    Builder backup;
    Builder target;
    backup.queue("q").exchange("apart").policy("none", "^nothing$", "all", {{"max-length", 1}});
    for (const auto* user : {"ann", "bob", "eve"}) {
        backup.other({Category::users, "", user}, {{"name", user}, {"password_hash", "secret"}});
        backup.other({Category::permissions, "v", user, user}, {{"user", user}});
    }
    target.other({Category::users, "", "ann"},
                 {{"name", "ann"}, {"password_hash", "other secret"}});
    const auto compare_with = [&](const hot_backup::DefinitionWishes& wishes) {
        return lines_of(
            compare_definitions(backup.set, target.set, {{{"v", "q"}, {"v", "q"}}}, rules, wishes));
    };
    CHECK(compare_with({}) == Lines{"same vhost v", "missing queue q"});
    CHECK(compare_with({.permissions = true}) ==
          Lines{"same vhost v", "missing queue q", "missing permission of ann",
                "withheld permission of bob: user bob does not exist",
                "withheld permission of eve: user eve does not exist"});
    CHECK(compare_with({.users = true, .permissions = true, .everything = true}) ==
          Lines{"same vhost v", "missing queue q", "missing policy none", "missing exchange apart",
                "differs user ann", "missing user bob", "missing user eve",
                "missing permission of ann", "missing permission of bob",
                "missing permission of eve"});
}

TEST_CASE("a topic permission is declared after its exchange") {
    Builder backup;
    const Builder target;
    backup.queue("q").exchange("restricted").exchange("apart");
    backup.other({Category::users, "", "ann"}, {{"name", "ann"}});
    backup.other({Category::topic_permissions, "v", "ann restricted", "ann"},
                 {{"user", "ann"}, {"exchange", "restricted"}});
    const auto difference = compare_definitions(backup.set, target.set, {{{"v", "q"}, {"v", "q"}}},
                                                rules, {.users = true, .permissions = true});
    Lines order;
    for (const auto& missing : difference.missing) {
        order.push_back(difference.findings[missing.finding].name);
    }
    CHECK(order == Lines{"ann", "restricted", "of ann for exchange restricted", "q"});
}

TEST_CASE("state of plugins that a restore leaves behind is named") {
    const std::string shard = "sharding: images - rabbit@old - 0";
    Builder backup;
    backup.queue(shard).queue("mqtt-will-meter").queue("plain");
    backup.exchange("images", Json::object(), "x-modulus-hash").binding("images", shard);
    backup.other({Category::parameters, "v", "shovel s", "shovel"}, {{"component", "shovel"}});
    auto with_sharding = rules;
    with_sharding.exchange_types.insert("x-modulus-hash");
    std::vector<hot_backup::QueueMove> queues;
    const auto matched = match_policies(backup.set);
    for (const auto& [name, definition] : matched) {
        queues.push_back({name, name});
    }
    const auto kinds = [&](const Builder& target, const hot_backup::DefinitionWishes& wishes) {
        const auto difference =
            compare_definitions(backup.set, target.set, queues, with_sharding, wishes);
        Lines found;
        for (const auto& notice :
             find_state_left_behind(difference, backup.set, target.set, wishes, {"v"})) {
            found.push_back(notice.kind);
        }
        return found;
    };
    CHECK(kinds({}, {}) == Lines{"modulus_hash", "mqtt_will", "shard", "parameter"});
    CHECK(kinds({}, {.parameters = true}) == Lines{"modulus_hash", "mqtt_will", "shard"});
    CHECK(kinds(backup, {}).empty());
}

TEST_CASE("queues that will not last are named, with the shorter of two times") {
    Builder backup;
    backup.queue("brief", "classic", {{"x-expires", 90000}}).queue("lasting");
    backup.queue("fleeting", "classic", {{"x-message-ttl", 500}});
    backup.policy("p", "^brief$", "queues", {{"expires", 30000}});
    std::vector<hot_backup::RestoredQueue> queues;
    const hot_backup::QueuePolicies policies(backup.set);
    for (const auto& [key, queue] : in_category(backup.set, Category::queues)) {
        queues.push_back({key.resource(), policies.settings_of(key.resource(), queue)});
    }
    const auto notices = find_lifetimes(queues);
    REQUIRE(notices.size() == 2);
    CHECK(notices[0].queues == std::vector<hot_backup::QueueName>{{"v", "brief"}});
    CHECK_THAT(notices[0].what, Catch::EndsWith("had no consumer for 30 s."));
    CHECK(notices[1].queues == std::vector<hot_backup::QueueName>{{"v", "fleeting"}});
    CHECK_THAT(notices[1].what, Catch::StartsWith("its messages expire in 500 ms"));
    queues.at(1).gets_messages = false;
    CHECK(find_lifetimes(queues).size() == 1);
}

TEST_CASE("--everything binds into existing exchanges and dead letter exchanges") {
    Builder backup;
    backup.queue("q", "classic", {{"x-dead-letter-exchange", "dead"}});
    backup.exchange("dead").exchange("here").exchange("source");
    backup.binding("source", "here", "exchange").binding("source", "dead", "exchange");
    const auto lines =
        lines_of(compare_definitions(backup.set, Builder().exchange("here").set,
                                     {{{"v", "q"}, {"v", "q"}}}, rules, {.everything = true}));
    CHECK(std::ranges::count(lines, "missing binding source -> exchange here (k)") == 1);
    CHECK(std::ranges::count(lines, "missing binding source -> exchange dead (k)") == 1);
}

TEST_CASE("links are named without their credentials, and can be held back") {
    Builder backup;
    const Lines uris{"amqps://u:secret@old/v?password=secret", "amqp://u:secret?secret@old",
                     "amqp://old?password=a@secret", "amqp://"};
    backup.other({Category::parameters, "v", "shovel s", "shovel"},
                 {{"value", {{"src-queue", "in"}, {"src-uri", uris}}}});
    backup.other({Category::parameters, "v", "federation-upstream f", "federation-upstream"},
                 {{"value", {{"uri", uris.front()}}}});
    const auto links = find_starting_links(
        compare_definitions(backup.set, {}, {}, rules, {.parameters = true}), {});
    REQUIRE(links.size() == 2);
    CHECK_THAT(links[0].text, Catch::Contains("from old/v once the messages are restored"));
    CHECK_THAT(links[1].text,
               Catch::Contains("queue in at old/v or") && !Catch::Contains("secret"));
    const auto held =
        compare_definitions(backup.set, {}, {}, rules, {.parameters = true, .hold_links = true});
    CHECK(held.missing.empty());
    CHECK_THAT(held.findings.at(0).detail, Catch::Contains("--definitions-only"));
}

}  // namespace

}  // namespace missing_definitions_cases
