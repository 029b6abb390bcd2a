// Finding what to restore: the list's filters, the timeline, lost queues and the message search.
#include "tests/management/tenant.hpp"

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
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

// The number of messages that each queue of a vhost has lost, as each interface reports it.
struct Reports {
    using Losses = std::map<std::string, std::uint64_t>;

    Losses on_page() const {
        Losses losses;
        const auto page = call(client, "GET", "/deleted-queues?emptied=true&page_size=500", 200);
        for (const auto& queue : page["items"]) {
            if (queue["vhost"] == vhost) {
                losses[queue["name"]] = queue["messages"];
            }
        }
        return losses;
    }

    Losses in_history(const std::vector<std::string>& queues) const {
        Losses losses;
        for (const auto& queue : queues) {
            const auto history =
                call(client, "GET", "/history?points=200&vhost=" + vhost + "&queue=" + queue, 200);
            for (const auto& depth : history["depths"]) {
                const auto& falls = history["falls"];
                const bool precedes_fall = std::any_of(
                    falls.begin(), falls.end(),
                    [&](const Json& fall) { return fall["before"] == depth["backup"]; });
                if (precedes_fall || (history["emptied"] && depth == history["depths"].back())) {
                    losses[queue] += depth["messages"].get<std::uint64_t>();
                }
            }
        }
        return losses;
    }

    Losses by_undo() const {
        Losses losses;
        const auto list =
            call(client, "POST", "/undo/plan", 200, {{"no_backup", true}, {"since", since}});
        for (const auto& event : list["findings"]) {
            if (event["message_type"] == "event" && event["vhost"] == vhost) {
                losses[event["name"]] += event["messages"].get<std::uint64_t>();
            }
        }
        return losses;
    }

    std::string vhost;
    harness::HttpClient client = administrator(managed_broker());
    std::string since = hot_backup::to_text(hot_backup::now());
};

TEST_CASE("the page, history and undo agree on which queues lost messages") {
    harness::skip_without_undo_log();
    auto& broker = managed_broker();
    const std::string has_log = GENERATE("false", "true");
    const std::string type = GENERATE("classic", "quorum");
    CAPTURE(has_log, type);
    harness::set_hot_backup(broker, "undo_log", has_log);
    if (has_log == "true") {
        harness::await_undo_log(broker, "#{problem := none, spool_bytes := B} when B > 0");
    }
    const Reports reports{"agree-" + type + '-' + has_log};
    Tenant tenant(reports.vhost);

    using Step = std::function<void(const std::string& queue, std::size_t messages)>;
    const Step publish = [&](const std::string& queue, std::size_t messages) {
        for (std::size_t number = 0; number < messages; ++number) {
            tenant.publish("", queue, std::to_string(number));
        }
    };
    const Step purge = [&](const std::string& queue, std::size_t) { tenant.purge_queue(queue); };
    const Step remove = [&](const std::string& queue, std::size_t) { tenant.delete_queue(queue); };
    const Step consume = [&](const std::string& queue, std::size_t messages) {
        Tenant consumer(reports.vhost);
        consumer.consume(queue, 50);
        for (; messages > 0; --messages) {
            consumer.acknowledge(consumer.next_delivery(harness::default_deadline).value().tag);
        }
        harness::wait_for("the acknowledgements",
                          [&] { return harness::depth_of(broker, queue, reports.vhost) == 0U; });
    };
    struct Situation {
        std::string queue;
        std::size_t messages;
        std::vector<Step> steps;
        bool is_loss;
    };
    const std::vector<Situation> situations{{"kept", 30, {}, false},
                                            {"purged", 30, {purge}, true},
                                            {"refilled", 30, {purge, publish}, true},
                                            {"drained", 30, {consume}, false},
                                            {"small-purged", 3, {purge}, true},
                                            {"small-drained", 3, {consume}, false},
                                            {"deleted", 30, {remove}, true},
                                            {"purged-last", 30, {}, false}};
    std::vector<std::string> queues;
    Reports::Losses expected;
    for (const auto& [queue, messages, steps, is_loss] : situations) {
        tenant.declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        publish(queues.emplace_back(queue), messages);
        if (is_loss) {
            expected[queue] = messages;
        }
    }
    make_backup(reports.client);
    for (const auto& situation : situations) {
        for (const auto& step : situation.steps) {
            step(situation.queue, situation.messages);
        }
    }
    make_backup(reports.client);
    const auto check_all = [&](const char* when) {
        INFO(when);
        CHECK(reports.on_page() == expected);
        CHECK(reports.in_history(queues) == expected);
        CHECK(reports.by_undo() == expected);
    };
    check_all("between two backups");

    const auto backups = call(reports.client, "GET", "/backups", 200).size();
    tenant.purge_queue("purged-last");
    expected["purged-last"] = 30;
    CHECK(reports.on_page() == expected);
    CHECK(reports.in_history(queues) == expected);
    CHECK(call(reports.client, "GET", "/backups", 200).size() == backups);
    make_backup(reports.client);
    check_all("after the backup that follows the last purge");

    // More than are searched whole. Without a log, only a sharp fall then leads to a loss.
    if (type == "classic") {
        for (int later = 0; later < 40; ++later) {
            REQUIRE(harness::create_backup(broker, broker.repository()).exit_code == 0);
        }
        make_backup(reports.client);
        if (has_log == "false") {
            expected.erase("refilled");
            expected.erase("small-purged");
        }
        CHECK(reports.on_page() == expected);
        CHECK(reports.in_history(queues) == expected);
    }
    call(reports.client, "PUT", "/settings", 200, {{"undo_log", nullptr}});
}

TEST_CASE("the API and rabbitmqctl restore a guess only with yes, and the other events anyway") {
    harness::skip_without_quorum_reader();
    auto& broker = managed_broker();
    const auto client = administrator(broker);
    Tenant tenant("guesses");
    tenant.declare_queue("exact", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
    tenant.publish("", "exact", "1");
    for (const auto* queue : {"api", "ctl"}) {
        tenant.fill(queue, {"1", "2", "3"});
    }
    make_backup(client);
    for (const auto* queue : {"api", "ctl"}) {
        tenant.get(queue);
        tenant.purge_queue(queue);
    }
    tenant.purge_queue("exact");

    Json body{{"vhost", "guesses"}, {"queues", {"api", "exact"}}};
    const auto refused = run_job(client, "/undo", body);
    CHECK(refused["state"] == "failed");
    CHECK_THAT(refused.dump(), Contains("would restore 3 messages") && Contains(" --yes"));
    CHECK(tenant.queue_length("api") == 0);
    CHECK(tenant.queue_length("exact") == 1);
    body["yes"] = true;
    run_job(client, "/undo", body);
    CHECK(tenant.queue_length("api") == 3);
    CHECK(tenant.queue_length("exact") == 1);

    const std::string command = "rabbitmqctl hot_backup_undo --vhost guesses ctl --no-backup";
    const auto answer = broker.shell(command, harness::default_deadline);
    CHECK(answer.exit_code != 0);
    CHECK_THAT(answer.error_output, Contains("would restore 3 messages") && Contains(" --yes"));
    CHECK(tenant.queue_length("ctl") == 0);
    broker.shell(command + " --yes", harness::default_deadline);
    CHECK(tenant.queue_length("ctl") == 3);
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
    // The schedule depends on this process, and no filter may occupy it.
    broker.eval("sys:suspend(rabbit_hot_backup_catalogue).");
    call(client, "GET", "/backups?name=Z&sort=bytes", 200);
    call(client, "GET", "/backups?use_regex=true&name=(.*)*%5Cd$", 400);
    broker.eval("sys:resume(rabbit_hot_backup_catalogue).");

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
