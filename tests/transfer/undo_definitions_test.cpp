// `undo` of removed and changed definitions. The broker's own export is the witness.
#include "tests/harness/cli.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/import_quirks.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <iostream>

namespace undo_definitions_cases {
namespace {

using Catch::Contains;
using hot_backup::Json;
using Texts = std::vector<std::string>;

harness::Broker& node() {
    static harness::Broker shared(
        {.plugins = {"rabbitmq_management", "rabbitmq_shovel", "rabbitmq_federation"}});
    return shared;
}

Json api(const std::string& method, const std::string& path, const std::string& body = {}) {
    const auto response =
        harness::HttpClient(node().management_port()).request(method, "/api/" + path, body);
    CAPTURE(method, path, response.body);
    REQUIRE(response.status < 300);
    return response.json();
}

Json metadata_of(Json vhost) {
    harness::drop_undefined_default_type(vhost);
    return vhost.at("metadata");
}

Json exported() {
    auto all = api("GET", "definitions");
    for (auto& vhost : all.at("vhosts")) {
        if (vhost.contains("metadata")) {
            vhost["metadata"] = metadata_of(vhost);
        }
    }
    // The export of RabbitMQ 3.10 lacks the metadata.
    for (const auto& vhost : api("GET", "vhosts")) {
        all["vhost_metadata"][vhost.at("name").get<std::string>()] = metadata_of(vhost);
    }
    for (auto& section : all) {
        if (section.is_array()) {
            std::sort(section.begin(), section.end());
        }
    }
    return all;
}

void check_export(const Json& expected) {
    CHECK(Json::diff(expected, exported()).dump() == "[]");
}

// Returns a time just after it.
std::string back_up() {
    REQUIRE(harness::create_backup(node(), node().repository()).exit_code == 0);
    return transfer_tests::moment();
}

harness::CliResult undo(int status, Texts arguments) {
    arguments.insert(arguments.begin(), {"undo", "--json", "--node", node().node(), "--repository",
                                         node().repository(), "--scratch", node().directory()});
    auto result = harness::run_cli(arguments, node().client_options());
    CAPTURE(arguments, result.output, result.error_output);
    REQUIRE(result.exit_code == status);
    CHECK_THAT(result.output + result.error_output, !Contains("secret") && !Contains("_hash"));
    return result;
}

std::vector<Json> lines_of_type(const harness::CliResult& result, const std::string& type) {
    auto lines = result.lines;
    std::erase_if(lines, [&](const Json& line) { return line.at("message_type") != type; });
    return lines;
}

std::vector<Json> events_since(const std::string& since) {
    return lines_of_type(undo(0, {"--since", since}), "definition_event");
}

// Returns the events' objects.
std::multiset<std::string> undo_one_by_one(const std::string& since, const std::string& kind) {
    std::multiset<std::string> objects;
    for (const auto& event : events_since(since)) {
        CAPTURE(event.dump());
        CHECK(event.at("kind") == kind);
        CHECK(event.at("undone") == false);
        const auto before = exported();
        const auto result = undo(0, {"--event", event.at("event"), "--no-backup"});
        CHECK_THAT(result.output + result.error_output, !Contains(" is new"));
        CHECK(exported() != before);
        objects.insert(event.at("object").get<std::string>());
    }
    return objects;
}

// RabbitMQ 3.8.9 has no user limits, and cannot change a vhost's description.
bool is_after_3_8() {
    return harness::tested_version() >= hot_backup::RabbitmqVersion{3, 9, 0};
}

std::multiset<std::string> changeable(std::multiset<std::string> objects) {
    if (!is_after_3_8()) {
        objects.erase("user_limits");
        objects.erase("vhost");
    }
    return objects;
}

// By their paths in the API, for the vhost and the user `name`. Each value contains `number`.
std::map<std::string, Json> settings_for(const std::string& name, int number) {
    const auto text = std::to_string(number);
    const Json access{{"configure", text}, {"write", text}, {"read", text}};
    const Json policy{
        {"pattern", "^q"}, {"apply-to", "queues"}, {"definition", {{"max-length", number}}}};
    const auto uri = "amqp://u:secret" + text + "@127.0.0.1:" + std::to_string(node().amqp_port());
    auto topic = access;
    topic["exchange"] = "amq.topic";
    std::map<std::string, Json> settings{
        {"permissions/" + name + '/' + name, access},
        {"topic-permissions/" + name + '/' + name, topic},
        {"policies/" + name + "/-it's", policy},
        {"operator-policies/" + name + "/cap", policy},
        {"parameters/federation-upstream/" + name + "/up", {{"value", {{"uri", uri}}}}},
        {"global-parameters/" + name, {{"value", number}}},
        {"vhost-limits/" + name + "/max-queues", {{"value", number}}}};
    if (is_after_3_8()) {
        settings["user-limits/" + name + "/max-channels"] = {{"value", number}};
    }
    return settings;
}

void put_settings(const std::string& name, int number) {
    for (const auto& [path, body] : settings_for(name, number)) {
        api("PUT", path, body.dump());
    }
}

// Its Raft log proves to `undo --all` that it has lost nothing.
void add_queue(const std::string& path) {
    api("PUT", "queues/" + path, R"({"durable":true,"arguments":{"x-queue-type":"quorum"}})");
}

void add_tenant(const std::string& name) {
    api("PUT", "vhosts/" + name, R"({"description":"good","tags":"a"})");
    api("PUT", "users/" + name, R"({"password":"secret","tags":"monitoring"})");
    add_queue(name + "/q");
}

// The kinds of additions take turns, because the command that removes one takes a second.
void add_sample_to(const std::string& tenant) {
    constexpr std::size_t turns = 4;
    for (const auto& [path, body] : harness::sample_of(settings_for(tenant, 5), turns)) {
        api("PUT", path, body.dump());
    }
    if (harness::has_turn(1, turns)) {
        add_tenant("-added");
    }
    if (harness::has_turn(2, turns)) {
        api("PUT", "exchanges/" + tenant + "/x", R"({"type":"topic","durable":true})");
    }
    if (harness::has_turn(3, turns)) {
        add_queue(tenant + "/added");
    }
}

}  // namespace

TEST_CASE("each kind of removed definition is undone by its event") {
    add_tenant("removed");
    put_settings("removed", 100);
    api("POST", "bindings/removed/e/amq.topic/q/q", R"({"routing_key":"k"})");
    const auto expected = exported();
    auto since = back_up();
    for (const auto& [path, body] : settings_for("removed", 100)) {
        api("DELETE", path);
    }
    api("DELETE", "bindings/removed/e/amq.topic/q/q/k");
    CHECK(undo_one_by_one(since, "removal") ==
          changeable({"binding", "global_parameter", "operator_policy", "parameter", "permission",
                      "policy", "topic_permission", "user_limits", "vhost_limits"}));
    check_export(expected);
    for (const auto& event : events_since(since)) {
        CHECK(event.at("undone") == true);
    }

    since = back_up();
    api("DELETE", "users/removed");
    CHECK(undo_one_by_one(since, "removal") == std::multiset<std::string>{"user"});
    check_export(expected);
}

TEST_CASE("each kind of changed definition is undone by its event") {
    add_tenant("changed");
    put_settings("changed", 100);
    const auto expected = exported();
    const auto since = back_up();
    put_settings("changed", 5);
    if (harness::can_check_from({3, 9, 0}, "user limits")) {
        api("PUT", "user-limits/changed/max-connections", R"({"value":0})");
    }
    api("PUT", "users/changed", R"({"password":"secret2","tags":""})");
    api("PUT", "vhosts/changed", R"({"description":"bad","tags":"b"})");
    CHECK(undo_one_by_one(since, "change") ==
          changeable({"global_parameter", "operator_policy", "parameter", "permission", "policy",
                      "topic_permission", "user", "user_limits", "vhost", "vhost_limits"}));
    check_export(expected);
}

TEST_CASE("a bad import is undone, and the printed commands remove what it added") {
    harness::skip_without_quorum_reader();
    add_tenant("import");
    api("PUT", "policies/import/p", R"({"pattern":"q","definition":{"max-length":100}})");
    const auto expected = exported();
    const auto since = back_up();
    api("POST", "definitions", R"({
        "users": [{"name":"import","password":"secret2","tags":""}],
        "policies": [{"vhost":"import","name":"p","pattern":"","definition":{"max-length":1}}],
        "bindings": [{"vhost":"import","source":"amq.match","destination":"q",
                      "destination_type":"queue","routing_key":"it's \"$HOME\" \\",
                      "arguments":{"größe":1,"b":[true,2.0]}}]})");
    add_sample_to("import");
    const Texts arguments{"--all", "--since", since, "--restore-access"};
    const auto additions = lines_of_type(undo(0, arguments), "addition");
    CHECK(undo(0, arguments).line("summary").at("declared") == 0);
    for (const auto& addition : additions) {
        const std::string command = addition.at("command");
        std::cout << "$ " << command << '\n';
        const auto result = node().shell(command, std::chrono::minutes(2));
        CAPTURE(addition.dump(), result.output, result.error_output);
        CHECK(result.exit_code == 0);
    }
    check_export(expected);

    INFO("the removal of what was added is no accident");
    CHECK(lines_of_type(undo(0, arguments), "addition").empty());
    check_export(expected);
}

TEST_CASE("undo neither evicts live messages by a policy, nor overwrites a later change") {
    add_tenant("careful");
    api("PUT", "policies/careful/p", R"({"pattern":"q","definition":{"max-length":2}})");
    api("PUT", "global-parameters/careful", R"({"value":1})");
    const auto expected = exported();
    const auto since = back_up();
    api("DELETE", "policies/careful/p");
    api("PUT", "global-parameters/careful", R"({"value":2})");
    add_queue("careful/q2");
    harness::AmqpClient client(node().amqp_port(), "careful");
    for (const auto* body : {"1", "2", "3"}) {
        client.publish("", "q2", body);
    }
    Texts arguments{"--no-backup"};
    for (const auto& event : events_since(since)) {
        arguments.insert(arguments.end(), {"--event", event.at("event").get<std::string>()});
    }
    api("PUT", "global-parameters/careful", R"({"value":3})");
    const auto damaged = exported();
    CHECK_THAT(undo(1, arguments).output,
               Contains("--allow-eviction") && Contains("changed again"));
    check_export(damaged);
    CHECK(client.queue_length("q2") == 3);

    api("PUT", "global-parameters/careful", R"({"value":2})");
    arguments.emplace_back("--allow-eviction");
    undo(0, arguments);
    client.delete_queue("q2");
    check_export(expected);
}

TEST_CASE("a deleted shovel is held back on request, and works again after its undo") {
    add_queue("%2F/from");
    add_queue("%2F/to");
    api("PUT", "parameters/shovel/%2F/mover", R"({"value":
        {"src-uri":"amqp://","src-queue":"from","dest-uri":"amqp://","dest-queue":"to"}})");
    const auto expected = exported();
    const auto since = back_up();
    api("DELETE", "parameters/shovel/%2F/mover");
    const auto damaged = exported();
    const std::string event = events_since(since).at(0).at("event");
    harness::AmqpClient(node().amqp_port()).publish("", "from", "waiting");
    undo(0, {"--event", event, "--no-backup", "--hold-links"});
    undo(0, {"--event", event, "--no-backup", "--dry-run"});
    check_export(damaged);
    undo(0, {"--event", event, "--no-backup"});
    check_export(expected);
    harness::await_depth(node(), "to", 1);
}

}  // namespace undo_definitions_cases
