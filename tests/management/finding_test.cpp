// Finding what to restore: the list's filters, the timeline, lost queues and the message search.
#include "tests/management/tenant.hpp"

#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

namespace finding_cases {

namespace {

using namespace management_tests;
using Catch::Contains;

// Checks that the dry run and the restore both have one message.
void restore_hit(const harness::HttpClient& client, const Json& hit, const std::string& target) {
    INFO(hit);
    auto body = hit["selector"]["body"];
    body["as"] = target;
    const auto path = "/backups/" + hit["selector"]["backup"].get<std::string>() + "/restore";
    CHECK_THAT(call(client, "POST", path + "/plan", 200, body).dump(),
               Contains("\"expected_messages\":1,"));
    const auto job = run_job(client, path, body);
    INFO(job);
    CHECK(job["state"] == "done");
}

TEST_CASE("the list and the timeline select by time and tag") {
    const auto client = administrator(managed_broker());
    const auto get = [&](const std::string& path) { return call(client, "GET", path, 200); };
    const std::vector ids{make_backup(client), make_backup(client, {{"tags", {"middle"}}}),
                          make_backup(client)};
    const auto time = [&](std::size_t index) -> std::string {
        return get("/backups/" + ids[index])["instant"];
    };
    CHECK(get("/backups?since=" + time(1)).size() == 2);
    CHECK(get("/backups?page=1&page_size=1&until=" + time(1))["items"][0]["backup"] == ids[1]);
    CHECK(get("/backups?tag=middle").size() == 1);
    CHECK(get("/backups?tag=midd").empty());

    const auto whole = get("/timeline?buckets=1&since=" + time(0))["buckets"];
    REQUIRE(whole.size() == 1);
    CHECK(whole[0]["count"] == 3);
    CHECK(whole[0]["backup"] == ids[2]);
    CHECK(get("/timeline?buckets=1000&since=" + time(0))["buckets"].size() == 3);
    CHECK(get("/timeline?buckets=9&tag=middle")["buckets"][0]["backup"] == ids[1]);
    CHECK(get("/timeline?buckets=9&since=" + time(2) + "&until=" + time(0))["buckets"].empty());
}

TEST_CASE("deleted and purged queues are listed, but not those that consumers drain") {
    const auto client = administrator(managed_broker());
    Tenant tenant("losses");
    for (const auto* queue : {"deleted", "purged", "just purged", "kept", "shrinking"}) {
        tenant.fill(queue, {"1", "2", "3"});
    }
    for (int batch = 0; batch < 2; ++batch) {
        tenant.fill("batches", {"1"});
        make_backup(client);
        tenant.get("batches");
        make_backup(client);
    }
    tenant.fill("batches", {"1"});
    tenant.fill("in transit", {"1"});
    tenant.get("shrinking");
    tenant.get("shrinking");
    const auto before = make_backup(client);
    for (const auto* queue : {"batches", "shrinking", "in transit"}) {
        tenant.get(queue);
    }
    Tenant consumer("losses");
    consumer.consume("in transit", 1);
    tenant.delete_queue("deleted");
    tenant.purge_queue("purged");
    const auto newest = make_backup(client);
    tenant.purge_queue("just purged");

    const auto lost = [&](const std::string& query) {
        auto found = Json::object();
        const auto page = call(client, "GET", "/deleted-queues" + query, 200);
        for (const auto& queue : page["items"]) {
            if (queue["vhost"] == "losses") {
                found[queue["name"].get<std::string>()] = {queue["kind"], queue["backup"],
                                                           queue["messages"]};
            }
        }
        return found;
    };
    CHECK(lost("").size() == 1);
    CHECK(lost("?emptied=true") == Json{{"deleted", {"deleted", before, 3}},
                                        {"purged", {"emptied", before, 3}},
                                        {"just purged", {"emptied", newest, 3}}});
    run_job(client, "/backups/" + before + "/restore", {{"queues", {"losses/*ed"}}});
    CHECK(lost("?emptied=true").empty());

    for (int later = 0; later < 12; ++later) {
        make_backup(client);
    }
    const std::string history = "/history?vhost=losses&queue=purged";
    CHECK(call(client, "GET", history + "&points=1", 200)["falls"] ==
          call(client, "GET", history, 200)["falls"]);
}

TEST_CASE("a search finds messages across queues and backups, and each hit can be restored") {
    const auto client = make_user(managed_broker(), "seeker", {"administrator"});
    Tenant tenant("haystack");
    tenant.fill("a/*", {"hay", "--Needle", "--Needle"});
    const auto older = make_backup(client);
    tenant.purge_queue("a/*");
    tenant.fill("a/b", {"größe --needle --needle"});
    make_backup(client);

    Json question{
        {"vhost", "haystack"}, {"grep", "--needle"}, {"ignore_case", true}, {"seconds", 20}};
    const auto found = call(client, "POST", "/search", 200, question);
    INFO(found);
    const auto& hits = found["hits"];
    REQUIRE(hits.size() == 3);
    CHECK(hits[0]["excerpt_matches"] == Json::parse("[[6, 14], [15, 23]]"));
    CHECK(hits[1]["backup"] == older);
    restore_hit(client, hits[1], "found");
    CHECK(tenant.get("found") == "--Needle");
    CHECK_FALSE(tenant.get("found"));

    question["limit"] = 1;
    const auto limited = call(client, "POST", "/search", 200, question);
    CHECK(limited["hits"] == Json::array({hits[0]}));
    CHECK(limited["limited_by"] == "hits");
    CHECK(limited["complete"] == false);
    CHECK_THAT(settled_log(managed_broker()),
               Contains("user 'seeker' at 127.0.0.1: search queue haystack/a/* haystack/a/b") &&
                   !Contains("--needle"));
}

TEST_CASE("a consumed message without an ID is restored from its hit in the message log") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the message log requires RabbitMQ 3.13");
    }
    const auto client = administrator(managed_broker());
    const std::string type = GENERATE("classic", "quorum");
    Tenant tenant("traces");
    call(client, "PUT", "/settings", 200, {{"message_log.queues", "traced"}});
    const auto queue = "traced " + type;
    tenant.declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
    make_backup(client);
    for (const auto* body : {"trace 1", "trace 2", "trace 3"}) {
        tenant.publish("", queue, body);
        tenant.get(queue);
    }
    make_backup(client);
    const auto found = call(client, "POST", "/search", 200,
                            {{"queues", {"traces/" + queue}}, {"grep", "trace"}, {"seconds", 20}});
    INFO(found);
    REQUIRE(found["hits"].size() == 3);
    restore_hit(client, found["hits"][1], type);
    CHECK(tenant.get(type) == "trace 2");
    CHECK_FALSE(tenant.get(type));
    call(client, "PUT", "/settings", 200, {{"message_log.queues", nullptr}});
}

TEST_CASE("expensive and oversized requests are refused, and no filter runs in the catalogue") {
    auto& broker = managed_broker();
    const auto client = administrator(broker);
    make_backup(client);
    broker.eval(R"(
        Tracer = spawn(timer, sleep, [infinity]), register(filter_tracer, Tracer),
        {module, Page} = code:ensure_loaded(rabbit_hot_backup_mgmt_page),
        erlang:trace_pattern({Page, '_', '_'}, true, [local]),
        Catalogue = whereis(rabbit_hot_backup_catalogue),
        % RabbitMQ 3.8 leaves a tracer on its processes.
        erlang:trace(Catalogue, false, [all]),
        erlang:trace(Catalogue, true, [call, {tracer, Tracer}]).)");
    call(client, "GET", "/backups?name=Z&sort=bytes", 200);
    call(client, "GET", "/backups?use_regex=true&name=(.*)*%5Cd$", 400);
    CHECK_NOTHROW(broker.eval(R"(
        Ref = erlang:trace_delivered(all), receive {trace_delivered, _, Ref} -> ok end,
        {messages, []} = process_info(whereis(filter_tracer), messages),
        exit(whereis(filter_tracer), kill).)"));

    call(client, "GET", "/backups?name=" + std::string(1001, 'x'), 400);
    const std::string text(200'000, 'x');
    call(client, "POST", "/search", 400, {{"grep", text}});
    call(client, "POST", "/search", 400, {{"grep", "("}, {"regex", true}});
    call(client, "POST", "/backups/latest/messages", 400, {{"queue", text}});
    call(client, "PUT", "/backups/latest/protection", 400, {{"reason", text}});
    call(client, "POST", "/backups/latest/restore/plan", 400, {{"queues", {text}}});
    call(client, "POST", "/backups/latest/restore/plan", 400,
         {{"queues", std::vector<std::string>(80'000)}});
}

}  // namespace

}  // namespace finding_cases
