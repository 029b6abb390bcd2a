// Queue restores through each entry point: what they select, what they advise, and what they log.
#include "tests/harness/paths.hpp"
#include "tests/management/tenant.hpp"

#include <catch2/catch.hpp>

namespace restore_cases {

namespace {

using namespace management_tests;
using Catch::Contains;

harness::Result shell(const std::string& command) {
    auto options = managed_broker().client_options();
    options.environment["RABBITMQ_NODENAME"] = managed_broker().node();
    return harness::run(
        "/bin/sh", {"-c", "PATH=$0:$PATH; " + command, harness::built_path("sidecar")}, options);
}

harness::Result restore_queue(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "restore_queue");
    return managed_broker().tool("rabbitmqctl", arguments,
                                 {{"ERL_LIBS", harness::built_path("plugins")}});
}

TEST_CASE("the audit log names who restored, imported or read what") {
    auto& broker = managed_broker();
    const auto anna = make_user(broker, "anna", {"administrator"});
    Tenant("hr").fill("salaries", {"secret"});
    const auto id = make_backup(anna);

    run_job(anna, "/backups/latest/restore",
            {{"queues", {"hr/sal*"}}, {"as", "mine"}, {"grep", "secret"}});
    run_job(anna, "/backups/latest/restore",
            {{"queues", {"a\nb\u2028c\u0085" + std::string(9000, 'x')}}});
    call(anna, "GET", "/backups/latest/configuration", 200);
    call(anna, "GET", "/backups/latest/definitions", 200);
    CHECK(
        shell("rabbitmq-hot-backup restore --queue hr/salaries --as planned --dry-run").exit_code ==
        0);
    CHECK(shell("rabbitmq-hot-backup restore --queue hr/salaries --missing").exit_code == 0);
    CHECK(shell(R"(echo '{"body":"x"}' | rabbitmq-hot-backup import - --queue hr/mine --into )" +
                broker.node())
              .exit_code == 0);

    const auto log = settled_log(broker);
    const std::string who = "user 'anna' at 127.0.0.1: ";
    const auto user = shell("printf \"user 'os:%s' at %s: \" $(id -un) $(uname -n)").output;
    const auto restore = "restore backup " + id + ", queue 'salaries' in vhost 'hr'";
    for (const auto& line : std::vector<std::string>{
             who + restore + " to 'mine' in vhost 'hr', scope selected messages, job ",
             ", options --grep --as=mine --queue=hr/sal*", "--queue=a b c xxx",
             who + "read configuration backup " + id, who + "read definitions backup " + id,
             user + restore + ", scope missing messages",
             user + "import file -, queue 'mine' in vhost 'hr'"}) {
        CHECK_THAT(log, Contains(line));
    }
    CHECK_THAT(
        log, Contains("xxx...") && !Contains("'planned'") && !Contains("`queue_master_locator`:"));
}

TEST_CASE("rabbitmqctl restores only from the vhost that it was given") {
    Tenant outer("mall");
    Tenant inner("mall/eu");
    outer.fill("eu/refunds", {"outer"});
    outer.fill("eu/skipped", {"occupied"});
    inner.fill("refunds", {"inner"});
    inner.fill("returns", {});
    const auto client = administrator(managed_broker());
    const auto id = make_backup(client);
    outer.purge_queue("eu/refunds");
    inner.purge_queue("refunds");

    CHECK(restore_queue({"--vhost", "mall", "eu/*", "--exclude-queues", "*skipped",
                         "--messages-only", "--allow-eviction"})
              .exit_code == 0);
    CHECK(outer.get("eu/refunds") == "outer");
    CHECK_FALSE(inner.get("refunds"));
    CHECK_THAT(settled_log(managed_broker()), Contains("user 'rmq-cli': restore backup " + id +
                                                       ", queue 'eu/refunds' in vhost 'mall'"));

    const auto plan = "/backups/" + id + "/restore/plan";
    CHECK(call(client, "POST", plan, 200, {{"queues", {"mall[/]*"}}})["result"]["queues"] == 2);
    CHECK(call(client, "POST", plan, 200,
               {{"queues", {"mall[/]eu/refunds"}},
                {"as", "copy"},
                {"keep_dead_lettering", true}})["result"]["queues"] == 1);
    CHECK(call(client, "POST", plan, 200,
               {{"queues", {"mall/*"}},
                {"exclude_vhosts", {"mall/eu"}},
                {"exclude_queues", {"mall/eu[/]refunds"}},
                {"hold_links", true}})["result"]["queues"] == 2);
    call(client, "POST", plan, 400, {{"queues", {"mall[/]eu/returns"}}});
}

TEST_CASE("a restore from after the accident prints the command for the last backup before it") {
    Tenant tenant("late");
    tenant.fill("it's/purged", {"wanted", "other"});
    tenant.fill("deleted", {"wanted", "other"});
    const auto client = administrator(managed_broker());
    const auto before = make_backup(client);
    tenant.purge_queue("it's/purged");
    tenant.delete_queue("deleted");
    make_backup(client);

    for (const std::string queue : {"it's/purged", "deleted"}) {
        const auto result = shell(
            "rabbitmq-hot-backup restore latest --grep wanted --if-empty --allow-eviction "
            "--permissions --vhost "
            "late --queue \"" +
            queue + '"');
        const auto& text = result.error_output;
        INFO(text);
        CHECK(result.exit_code == (queue == "deleted" ? 2 : 0));
        const auto start = text.find("rabbitmq-hot-backup restore " + before);
        REQUIRE(start != std::string::npos);
        const auto command = text.substr(start, text.find('\n', start) - start);
        CHECK_THAT(command, !Contains("--allow-eviction"));
        CHECK(shell(command + " && " + command).exit_code == 0);
        CHECK(tenant.get(queue) == "wanted");
        CHECK_FALSE(tenant.get(queue));
    }
    CHECK_THAT(shell("rabbitmq-hot-backup restore --queue late/deleted --message 1").error_output,
               Contains(before) && !Contains("run:"));
}

TEST_CASE("a failed restore of latest resumes from its backup, by the API and rabbitmqctl") {
    Tenant tenant("twice");
    tenant.declare_queue("q", {.arguments = {{"x-max-length", {std::int32_t{2}}},
                                             {"x-overflow", {std::string("reject-publish")}}}});
    tenant.publish("", "q", "one");
    tenant.publish("", "q", "two");
    const auto client = administrator(managed_broker());
    const auto first = make_backup(client);
    const bool by_api = GENERATE(true, false);
    // The full queue rejects the first message, which interrupts the restore.
    const Json request{{"queues", {"twice/q"}}, {"append", true}, {"allow_eviction", true}};
    const auto restore = [&] {
        return by_api ? run_job(client, "/backups/latest/restore", request).dump()
                      : restore_queue({"--vhost", "twice", "q", "--append", "--allow-eviction"})
                            .output;
    };
    restore();
    tenant.purge_queue("q");
    make_backup(client);
    CHECK_THAT(restore(), Contains("resuming from backup " + first));
    CHECK(tenant.get("q") == "one");
    CHECK(tenant.get("q") == "two");
    tenant.delete_queue("q");
}

TEST_CASE("browsing and restoring over HTTP share the message filter") {
    Tenant tenant("sieve");
    tenant.declare_queue("q");
    for (const std::string id : {"a", "-b", "[c,d]"}) {
        tenant.send("", "q", "body " + id, {.headers = {{"order", {"o" + id}}}, .message_id = id});
        REQUIRE(tenant.next_event(std::chrono::seconds(30)));
    }
    const auto client = administrator(managed_broker());
    const auto path = "/backups/" + make_backup(client);
    const auto with = [](Json filter, const Json& fields) {
        filter.update(fields);
        return filter;
    };
    const Json browse{{"queue", "sieve/q"}};
    const Json restore{{"queues", {"sieve/q"}}, {"as", "found"}, {"append", true}};
    for (const auto& filter : Json::parse(R"([
             {"grep": "^BODY -", "regex": true, "ignore_case": true, "routing_key": "#"},
             {"header": ["order=o-b"], "property": ["message_id=-b"]},
             {"skip_ids": ["a", "[c,d]"]},
             {"only_ids": ["o-b"], "match_by": "header:order"}])")) {
        INFO(filter);
        CHECK(call(client, "POST", path + "/messages", 200, with(filter, browse))["messages"]
                  .size() == 1);
        REQUIRE(run_job(client, path + "/restore", with(filter, restore))["result"]["messages"] ==
                1);
        CHECK(tenant.get("found") == "body -b");
    }
    CHECK(run_job(client, path + "/restore",
                  with({{"routing_key", ""}}, restore))["result"]["messages"] == 0);
    for (const auto& ids :
         {Json::array(), Json("ids.txt"), Json::array({std::string(200'000, 'x')})}) {
        call(client, "POST", path + "/messages", 400, with({{"only_ids", ids}}, browse));
        call(client, "POST", path + "/restore", 400, with({{"only_ids", ids}}, restore));
    }
}

TEST_CASE("the API and rabbitmqctl republish, and the log names the destination") {
    Tenant tenant("relay");
    tenant.fill("source", {"again"});
    tenant.declare_queue("bound");
    tenant.bind_queue("bound", "amq.fanout", "");
    const auto client = administrator(managed_broker());
    const auto path = "/backups/" + make_backup(client) + "/restore";
    const auto restore = [&](const char* key, const Json& value) {
        return run_job(client, path, {{"queues", {"relay/source"}}, {key, value}});
    };
    tenant.purge_queue("source");

    restore("via_exchange", "amq.fanout");
    CHECK(tenant.get("bound") == "again");
    restore("via_exchange", true);
    CHECK(tenant.get("source") == "again");
    CHECK(
        restore_queue({"--vhost", "relay", "source", "--via-exchange", "", "--append"}).exit_code ==
        0);
    CHECK(tenant.get("source") == "again");
    CHECK_THAT(restore("to_origin", true).dump(), Contains("no x-death header"));
    CHECK_THAT(settled_log(managed_broker()),
               Contains("'source' in vhost 'relay' rerouted to 'bound' in vhost 'relay', scope "
                        "--via-exchange=amq.fanout") &&
                   Contains("scope --via-exchange, job"));
}

TEST_CASE("the filter of the list finds tags and times") {
    const auto client = administrator(managed_broker());
    const auto id = make_backup(client, {{"tags", {"before-filtering"}}});
    const auto found = [&](const std::string& query) {
        return call(client, "GET", "/backups?from=" + id + "&name=" + query, 200).size();
    };
    const auto time = "%20" + id.substr(9, 2) + ':';
    CHECK(found("Before-Filt") == 1);
    CHECK(found(time + "&utc_offset=-330") == 0);
    CHECK(found("UTC-05:30&utc_offset=-330") == 1);
    CHECK(found("UTC") == 0);
    call(client, "GET", "/backups?utc_offset=east", 400);
}

}  // namespace

}  // namespace restore_cases
