// Settings that change while the node runs, over the HTTP API and with rabbitmqctl, on all nodes of
// a cluster; and failures that stay until somebody has seen them.
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/wait.hpp"
#include "tests/management/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <ctime>

namespace settings_cases {

namespace {

using namespace management_tests;
using namespace std::chrono_literals;

Json setting(const harness::HttpClient& client, const std::string& name) {
    const auto settings = call(client, "GET", "/settings", 200).at("settings");
    const auto found = std::find_if(settings.begin(), settings.end(),
                                    [&](const Json& one) { return one["name"] == name; });
    REQUIRE(found != settings.end());
    return *found;
}

std::string text_of(const harness::Broker& broker, const std::string& expression) {
    return erlang::to_string(broker.eval(expression), 4000);
}

void clear_all(const harness::Broker& broker) {
    broker.eval(
        "Cleared = maps:map(fun(_, _) -> null end, rabbit_hot_backup_parameter:read()), "
        "{ok, _} = rabbit_hot_backup_configuration:change(Cleared), ok.");
}

bool keeps_last(const harness::Broker& broker, int count) {
    return text_of(broker, "rabbit_hot_backup_settings:retention().") ==
           "[{keep_last," + std::to_string(count) + "}]";
}

void wait_for_log(const harness::Broker& broker, const std::string& text) {
    harness::wait_for(text, [&] { return settled_log(broker).find(text) != std::string::npos; });
}

// With the plugins of the managed broker, or without this one.
void enable(const harness::Broker& broker, const std::string& plugins) {
    const auto file = broker.directory() / "enabled_plugins";
    harness::write_file(file, "[" + plugins + "].\n");
    broker.eval("{ok, _, _} = rabbit_plugins:ensure(\"" + file.string() + "\").",
                harness::default_deadline);
}

const std::string others = "rabbitmq_management,rabbitmq_event_exchange";

TEST_CASE("a schedule is turned on over HTTP, and a backup is made, without any restart") {
    auto& broker = managed_broker();
    const auto client = administrator(broker);
    const auto before = call(client, "GET", "/backups", 200).size();
    CHECK(setting(client, "schedule") == Json{{"name", "schedule"},
                                              {"value", nullptr},
                                              {"source", "default"},
                                              {"default", nullptr},
                                              {"settable", true}});

    const auto due = (std::time(nullptr) / 60 + 1) * 60;
    const auto set = call(client, "PUT", "/settings", 200, {{"schedule", "* * * * *"}});
    CHECK(set["next_runs"]["schedule"].size() == 5);
    CHECK(set["next_runs"]["drill.schedule"].empty());
    CHECK(set["problems"].empty());
    const auto now = setting(client, "schedule");
    CHECK(now["value"] == "* * * * *");
    CHECK(now["source"] == "parameter");
    CHECK(call(client, "GET", "/status", 200)["schedule"]["backup"] == "* * * * *");

    harness::wait_for("the next minute", [&] { return std::time(nullptr) >= due; });
    harness::wait_for("a scheduled backup", 150s,
                      [&] { return call(client, "GET", "/backups", 200).size() > before; });
    call(client, "PUT", "/settings", 200, {{"schedule", nullptr}});
    CHECK(call(client, "GET", "/status", 200)["schedule"]["next_backup"].is_null());
    CHECK(text_of(broker, "rabbit_runtime_parameters:value_global(hot_backup).") == "not_found");
    wait_until_idle(client);
}

TEST_CASE("a change of settings is taken whole or not at all") {
    auto& broker = managed_broker();
    const auto client = administrator(broker);
    const auto refused =
        call(client, "PUT", "/settings", 400, {{"rate_limit", "50MB"}, {"max_pause", "fast"}});
    CHECK(refused["error"] == "bad_request");
    CHECK(refused["reason"] == "max_pause must be from 1ms to 10s, not \"fast\".");
    CHECK(setting(client, "rate_limit")["source"] == "default");

    const Json changes{{"rate_limit", "50MB"},
                       {"max_pause", 100},
                       {"retention.keep_daily", 7},
                       {"min_free_space", "1%"},
                       {"verify_after_backup", false}};
    call(client, "PUT", "/settings", 200, changes);
    CHECK(setting(client, "max_pause")["value"] == "100ms");
    CHECK(setting(client, "max_pause")["default"] == "250ms");
    CHECK(setting(client, "retention.keep_daily")["value"] == 7);
    const auto status = call(client, "GET", "/status", 200);
    CHECK(status["settings"]["max_pause"] == 100);
    CHECK(status["settings"]["rate_limit"] == 50 * 1024 * 1024);
    CHECK(status["settings"]["min_free_space"] == "1%");
    CHECK(status["settings"]["verify_after_backup"] == false);
    CHECK(status["retention"] == Json{{"keep_daily", 7}});

    for (const std::string name :
         {"hook.before", "secrets", "hook.timeout", "s3.profile", "copy_to.s3.profile",
          "copy_to.s3.credentials_file", "encryption.key_file", "notify.url", "copy_to.s3.endpoint",
          "standby.repository", "standby.delay", "standby.queue_type"}) {
        const auto reason = call(client, "PUT", "/settings", 400, {{name, "/bin/true"}})["reason"];
        CHECK_THAT(reason.get<std::string>(),
                   Catch::StartsWith(name + " can only be set in the configuration file"));
    }
    CHECK(call(client, "PUT", "/settings", 400, {{"shedule", "@daily"}})["reason"] ==
          "unknown setting shedule.");
    const auto log = settled_log(broker);
    CHECK_THAT(log, Catch::Contains("configure settings max_pause = 100, min_free_space = 1%"));
    clear_all(broker);
}

TEST_CASE("a change can be checked while somebody types") {
    const auto client = administrator(managed_broker());
    const auto good = call(client, "POST", "/settings/check", 200,
                           {{"schedule", "30 2 * * *"}, {"time_zone", "utc"}});
    CHECK(good["problems"].empty());
    REQUIRE(good["next_runs"]["schedule"].size() == 5);
    for (const std::string run : good["next_runs"]["schedule"]) {
        CHECK_THAT(run, Catch::EndsWith("T02:30:00Z"));
    }
    const auto named = call(client, "POST", "/settings/check", 200,
                            {{"schedule", "30 2 ? * *"}, {"hot_backup.time_zone", "Asia/Kolkata"}});
    CHECK_THAT(named["next_runs"]["schedule"].at(0).get<std::string>(),
               Catch::EndsWith("T21:00:00Z"));
    const auto bad = call(client, "POST", "/settings/check", 200, {{"schedule", "61 2 * * *"}});
    CHECK(bad["next_runs"]["schedule"].empty());
    REQUIRE(bad["problems"].size() == 1);
    CHECK(bad["problems"][0]["name"] == "schedule");
    CHECK_THAT(bad["problems"][0]["reason"].get<std::string>(),
               Catch::Contains("invalid minute \"61\""));
    CHECK(setting(client, "schedule")["value"].is_null());
}

TEST_CASE("settings are not in RabbitMQ's metadata, so no policymaker or export has them") {
    auto& broker = managed_broker();
    const auto admin = make_user(broker, "anna", {"administrator"});
    const auto policymaker = make_user(broker, "pm", {"policymaker", "monitoring"});
    const auto destination = (broker.directory() / "private-destination").string();
    call(admin, "PUT", "/settings", 200, {{"retention.keep_last", 9}, {"copy_to", destination}});
    wait_for_log(broker, "user 'anna' at 127.0.0.1: configure settings copy_to = " + destination);

    const auto parameters = policymaker.request("GET", "/api/global-parameters");
    CHECK(parameters.status == 200);
    CHECK_THAT(parameters.body, !Catch::Contains("private-destination"));
    CHECK(policymaker.request("GET", api + "/settings").status == 401);
    const auto exported = admin.request("GET", "/api/definitions");
    CHECK(exported.status == 200);
    CHECK_THAT(exported.body, !Catch::Contains("private-destination"));

    const auto written = policymaker.request("PUT", "/api/global-parameters/hot_backup",
                                             R"({"value": {"retention.keep_last": 1}})");
    CHECK(written.status / 100 == 2);
    wait_for_log(broker, "the global parameter hot_backup is ignored");
    CHECK(keeps_last(broker, 9));
    CHECK(call(admin, "GET", "/settings", 200)["problems"].empty());
    admin.request("DELETE", "/api/global-parameters/hot_backup");
    admin.request("DELETE", "/api/users/pm");
    clear_all(broker);
}

TEST_CASE("definitions of an earlier release bring no settings, and a reset ends them") {
    harness::Broker broker;
    enable(broker, "");
    std::filesystem::remove(broker.data_directory() / "rabbitmq_metadata/hot_backup_settings");
    broker.eval(R"(ok = rabbit_definitions:import_raw(<<"{\"global_parameters\": [
        {\"name\": \"hot_backup\", \"value\": {\"copy_to\": \"/mnt/production\"}}]}">>).)");
    enable(broker, "rabbitmq_hot_backup");
    wait_for_log(broker, "the global parameter hot_backup is ignored");
    CHECK(text_of(broker, "rabbit_hot_backup_settings:copy_to().") == "none");

    harness::set_hot_backup(broker, "retention.keep_last", "9");
    enable(broker, "");
    enable(broker, "rabbitmq_hot_backup");
    CHECK(keeps_last(broker, 9));

    harness::stop_app(broker);
    broker.rabbitmqctl({"reset"});
    harness::start_app(broker);
    CHECK(text_of(broker, "rabbit_hot_backup_settings:retention().") == "[]");
}

TEST_CASE("a failure stays until somebody has seen it, also after a success") {
    auto& broker = managed_broker();
    const auto client = administrator(broker);
    call(client, "POST", "/failure/seen", 204);
    CHECK(call(client, "GET", "/status", 200)["unseen_failure"].is_null());

    const auto id = make_backup(client);
    const Json nothing{{"queues", {"//nothing"}}};
    const auto failed = run_job(client, "/backups/" + id + "/restore", nothing);
    REQUIRE(failed["state"] == "failed");
    const auto unseen = [&] { return call(client, "GET", "/status", 200)["unseen_failure"]; };
    harness::wait_for("the failure to be told", [&] { return unseen().is_object(); });
    const auto failure = unseen();
    CHECK(failure["job"] == failed["id"]);
    CHECK(failure["kind"] == "restore");
    CHECK(failure["message"] == failed["error"]["message"]);

    broker.eval("rabbit_hot_backup_monitor:done(restore).");
    make_backup(client);
    CHECK(call(client, "GET", "/status", 200)["last_failure"].is_null());
    CHECK(unseen() == failure);

    // Neither the end of the plugin's processes nor its being disabled is a reason to forget.
    broker.eval("exit(whereis(rabbit_hot_backup_monitor), kill).");
    enable(broker, others);
    enable(broker, "rabbitmq_hot_backup," + others);
    harness::wait_for("the API",
                      [&] { return client.request("GET", api + "/status").status == 200; });
    CHECK(unseen() == failure);

    call(client, "POST", "/failure/seen", 400, {{"when", "yesterday"}});
    call(client, "POST", "/failure/seen", 204, {{"when", "2020-01-01T00:00:00.000Z"}});
    CHECK(unseen() == failure);
    call(client, "POST", "/failure/seen", 204, {{"when", failure["when"]}});
    CHECK(unseen().is_null());
}

TEST_CASE("the status says how old the last backup is, and for how many more there is space") {
    const auto client = administrator(managed_broker());
    const auto id = make_backup(client);
    const auto status = call(client, "GET", "/status", 200);
    CHECK(status["last_success"]["backup"] == id);
    CHECK(status["last_success"]["age_seconds"].get<int>() < 120);
    double added = 0;
    const auto backups = call(client, "GET", "/backups", 200);
    for (const auto& backup : backups) {
        added += backup["new_bytes"].get<double>();
    }
    const auto free = status["repository"]["free_bytes"].get<double>();
    const auto left = status["backups_left"].get<double>();
    CHECK(left > 0);
    CHECK(left <= free / added * static_cast<double>(backups.size()));
}

TEST_CASE("what the node was told outlives the plugin's being disabled and enabled again") {
    harness::Broker broker({.configuration = "hot_backup.schedule = 30 2 * * *\n"
                                             "hot_backup.max_pause = 120\n"});
    broker.eval("application:set_env(rabbitmq_hot_backup, rate_limit, 1000000).");
    enable(broker, "");
    CHECK(text_of(broker, "application:get_env(rabbitmq_hot_backup, schedule).") == "undefined");
    enable(broker, "rabbitmq_hot_backup");
    CHECK(text_of(broker,
                  "{rabbit_hot_backup_settings:max_pause(), "
                  "rabbit_hot_backup_settings:rate_limit()}.") == "{120,1000000}");
    CHECK(text_of(broker,
                  "element(2, rabbit_hot_backup_settings:schedule(backup)) =:= "
                  "<<\"30 2 * * *\">>.") == "true");

    // RabbitMQ reads its files again when it is started again in the same VM.
    const auto file = broker.directory() / "rabbitmq.conf";
    auto lines = harness::read_file(file);
    lines.replace(lines.find("max_pause = 120"), 15, "max_pause = 130");
    harness::write_file(file, lines);
    harness::stop_app(broker);
    harness::start_app(broker);
    CHECK(text_of(broker, "rabbit_hot_backup_settings:max_pause().") == "130");
}

TEST_CASE("what is set on one node of a cluster holds on the others") {
    harness::Cluster cluster(2);
    const auto ctl = [&](std::size_t node, const std::vector<std::string>& arguments) {
        return cluster.at(node).tool("rabbitmqctl", arguments,
                                     {{"ERL_LIBS", harness::built_path("plugins")}});
    };
    const auto set = ctl(0, {"set_hot_backup", "hot_backup.schedule", "30 2 * * *"});
    INFO(set.output << set.error_output);
    CHECK(set.exit_code == 0);
    CHECK_THAT(set.output, Catch::Contains("schedule is 30 2 * * * on this node, next at 2"));
    harness::wait_for("the schedule of the other node", [&] {
        return text_of(cluster.at(1),
                       "#{backup := #{next := N}} = rabbit_hot_backup_schedule:status(), "
                       "is_integer(N).") == "true";
    });

    // One of them does it for all.
    CHECK(ctl(1, {"set_hot_backup", "drill.schedule", "@weekly"}).exit_code == 0);
    const auto first = std::min(cluster.at(0).node(), cluster.at(1).node());
    for (std::size_t node : {0U, 1U}) {
        const auto& broker = cluster.at(node);
        CHECK_THAT(text_of(broker, "rabbit_hot_backup_election:drill()."),
                   Catch::Contains(broker.node() == first ? "ours" : first));
    }

    const auto cleared = ctl(1, {"clear_hot_backup", "schedule"});
    INFO(cleared.output << cleared.error_output);
    CHECK(cleared.exit_code == 0);
    CHECK_THAT(cleared.output, Catch::Contains("schedule is not set on this node"));
    harness::wait_for("the end of the schedule on the first node", [&] {
        return text_of(cluster.at(0), "rabbit_hot_backup_settings:schedule(backup).") == "none";
    });

    // A node learns from the others what was set while its plugin did not run.
    enable(cluster.at(1), "");
    harness::set_hot_backup(cluster.at(0), "retention.keep_last", "4");
    enable(cluster.at(1), "rabbitmq_hot_backup");
    CHECK(keeps_last(cluster.at(1), 4));
}

}  // namespace

}  // namespace settings_cases
