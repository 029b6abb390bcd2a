// The verdict of `check` and of the page, the storage test, and notifications, on one broker.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"
#include "tests/schedule/webhook.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace protection_cases {

using namespace harness;
using namespace schedule_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using Catch::StartsWith;
using nlohmann::json;

struct WatchedNode {
    TempDir files;
    Webhook webhook;
    Broker broker{{.configuration = "hot_backup.min_free_space = 0\nhot_backup.notify.url = " +
                                    webhook.origin() + "/s3cret/{exit_status}?is={status}\n"}};
    std::string shown = {};  // everything that a user has seen

    json ask(const std::string& call) {
        const auto text =
            broker.eval("iolist_to_binary(rabbit_hot_backup_compat:encode_json(" + call + ")).");
        shown += text.as<erlang::Binary>()->bytes;
        return json::parse(text.as<erlang::Binary>()->bytes);
    }

    json page() { return ask("rabbit_hot_backup_protection:report()"); }

    void await_page(const Codes& expected) {
        wait_for("the problems " + json(expected).dump(), 120s, [&] {
            const auto problems = page()["problems"];
            UNSCOPED_INFO(problems);
            return codes_in(problems) == expected;
        });
    }

    // Of both the page and `check`, which passes.
    void expect(const std::string& verdict, const Codes& expected) {
        await_page(expected);
        CHECK(page()["verdict"] == verdict);
        const auto checked =
            run_cli({"check", "--json", "-n", broker.node(), "--rabbitmq-home", rabbitmq_home()},
                    broker.client_options());
        INFO(checked.output);
        shown += checked.output;
        Codes codes;
        for (const auto& line : checked.lines) {
            codes.merge(line.value("codes", Codes()));
        }
        CHECK(codes == expected);
        CHECK(checked.line("summary")["verdict"] == verdict);
        CHECK(checked.exit_code == (verdict == "unprotected" ? 1 : 0));
    }

    std::string try_copy_to(const std::string& location) {
        return ask("rabbit_hot_backup_configuration:check(#{<<\"copy_to\">> => <<\"" + location +
                   "\">>}, true)")["problems"]
            .dump();
    }

    void test_storage() {
        CHECK(try_copy_to(files.path()) == "[]");
        CHECK(try_copy_to(files / "new") == "[]");
        CHECK(std::filesystem::is_empty(files.path()));
        CHECK_THAT(try_copy_to(files / "a/b"), Contains("parent directory"));
        CHECK_THAT(try_copy_to(broker.directory()), Contains("is not a repository"));
        CHECK_THAT(try_copy_to(broker.repository() / ""), Contains("the repository itself"));
    }

    void become_protected() {
        expect("unprotected", {"no_backup", "no_schedule", "no_copy"});
        REQUIRE(run_cli({"create", "-n", broker.node()}, broker.client_options()).exit_code == 0);
        const auto file = broker.directory() / "rabbitmq.conf";
        write_file(file, read_file(file) + "\nhot_backup.schedule = 0 0 29 2 *\n");
        expect("warning",
               {"no_schedule", "settings_unapplied", "no_copy", "not_verified", "no_drill"});
        set_hot_backup(broker, "schedule", "1 0 29 2 *");
        set_hot_backup(broker, "drill.schedule", "0 0 29 2 *");
        set_hot_backup(broker, "copy_to", files / "copies");
        expect("warning", {"settings_overridden", "no_retention", "never_copied", "not_verified",
                           "schedule_rare", "no_drill", "copy_on_same_disk"});
        set_hot_backup(broker, "accepted_warnings", "schedule_rare,no_drill,copy_on_same_disk");
        set_hot_backup(broker, "schedule", "0 0 29 2 *");
        set_hot_backup(broker, "retention.keep_last", "5");
        REQUIRE(run_now(broker) == "done");
        expect("protected", {});
        const auto request = webhook.next();
        CHECK(request.target == "/s3cret/0?is=up");
        CHECK(json::parse(request.body)["verdict"] == "protected");  // it waited for the first copy
        CHECK(json::parse(request.body)["backup"] == backups(broker.repository()).back()["backup"]);
    }

    void fail_once() {
        set(broker, "hook_before", "\"/bin/false\"");
        REQUIRE(run_now(broker) == "failed");
        set(broker, "hook_before", "none");
    }

    void report_failures() {
        webhook.answer_with(404);
        for (int run = 0; run < 2; ++run) {
            fail_once();
            const auto request = webhook.next();
            CHECK(request.target == "/s3cret/1?is=down");
            CHECK_THAT(json::parse(request.body)["text"].dump(), Contains("failed: the hook"));
        }
        expect("warning", {"backup_failing", "notify_failing"});
    }

    // Rounds go on, and the outcome that has waited is delivered.
    void outlast_a_hanging_server() {
        webhook.answer_with(Webhook::hang);
        REQUIRE(run_now(broker) == "done");
        const auto first = webhook.next().body;
        REQUIRE(run_now(broker) == "done");
        webhook.answer_with(200);
        auto body = webhook.next().body;
        while (body == first) {
            body = webhook.next().body;
        }
        CHECK(json::parse(body)["backup"] == backups(broker.repository()).back()["backup"]);
        await_page({});
    }

    // The newest copy is five hours old, and a run was due about three hours ago.
    void miss_a_copy() {
        const auto now = hot_backup::now();
        auto id = hot_backup::to_text(now - 5h).substr(0, 23) + 'Z';
        std::erase_if(id, [](char letter) { return letter == '-' || letter == ':'; });
        set_hot_backup(broker, "time_zone", "utc");
        set_hot_backup(broker, "schedule",
                       "0 " + hot_backup::to_text(now - 3h).substr(11, 2) + " * * *");
        wait_for("an overdue copy", 60s, [&] {
            broker.eval(
                "rabbit_hot_backup_last_copy:copied(rabbit_hot_backup_settings:copy_to(), <<\"" +
                id + "\">>).");
            return page().dump().find("copy_overdue") != std::string::npos;
        });
    }

    void report_a_failed_copy() {
        write_file(files / "url", webhook.origin() + "/s3cret?status={status}");
        set(broker, "notify_on", "failure");
        set_hot_backup(broker, "copy_to", files / "unmounted/copies");
        REQUIRE(run_now(broker) == "done");
        wait_for("the copy's failure",
                 [&] { return json::parse(webhook.next().body)["kind"] == "copy"; });
        REQUIRE(run_now(broker) == "done");
        // The notifications of the previous round and of this round's copy may come first.
        const std::string id = backups(broker.repository()).back()["backup"];
        auto request = webhook.next();
        while (json::parse(request.body)["backup"] != id) {
            request = webhook.next();
        }
        CHECK_THAT(request.target, Contains("status=down"));
    }

    // Returns its notification.
    json run_round() {
        run_on(broker, {"run-now"});
        const std::string id = backups(broker.repository()).back()["backup"];
        auto event = json::parse(webhook.next().body);
        while (event["backup"] != id) {
            event = json::parse(webhook.next().body);
        }
        return event;
    }

    void accept_one_outage() {
        const auto mount = [&](const char* from, const char* to) {
            std::filesystem::remove(files / to);
            std::filesystem::rename(files / from, files / to);
            std::filesystem::create_directory(files / from);
        };
        mount("copies", "away");
        set_hot_backup(broker, "accepted_warnings",
                       "schedule_rare,no_drill,copy_on_same_disk,copy_failing,never_copied");
        CHECK(run_round()["outcome"] == "failed");
        CHECK(page()["problems"] == json::array());
        std::filesystem::remove(files / "copies");
        write_file(files / "copies", "an unusable destination");
        CHECK(run_on(broker, {"check", "--strict"}).exit_code == 0);
        CHECK(run_on(broker, {"check", "--max-age", "1d"}).exit_code == 1);
        mount("away", "copies");
        CHECK(run_round()["outcome"] == "done");
        mount("copies", "away");
        CHECK(run_round()["verdict"] == "warning");
        CHECK(codes_in(page()["problems"]) == Codes{"copy_failing", "never_copied"});
        mount("away", "copies");
        CHECK(run_round()["verdict"] == "protected");
    }

    void end_acceptance_between_rounds() {
        const std::string choices = "copy_on_same_disk,no_drill,schedule_rare";
        const auto after_timer = [&] {
            broker.eval("S = rabbit_hot_backup_acceptance, S ! review, sys:get_state(S, 60000).");
            return ask("rabbit_hot_backup_parameter:read()")["accepted_warnings"];
        };
        set(broker, "accepted_warnings", "\"space_low\"");  // as in the file, so it stays
        set_hot_backup(broker, "accepted_warnings", choices + ",space_low,member_down");
        CHECK(after_timer() == choices + ",space_low,member_down");
        // The change is no longer recent.
        broker.eval(
            "rabbit_hot_backup_runtime_settings:set({0, rabbit_hot_backup_parameter:read()}).");
        CHECK(after_timer() == choices + ",space_low");
        set(broker, "accepted_warnings", "none");
    }

    void omit_a_transient_message() {
        const std::string queue = "` <!channel> @everyone [a](b)";
        broker.eval("application:set_env(rabbit, collect_statistics, coarse).");
        set_hot_backup(broker, "transient_messages", "false");
        AmqpClient client(broker.amqp_port());
        client.declare_queue(queue);
        client.publish("", queue, "persistent");
        client.send("", queue, "transient", {.persistent = false});
        wait_for("the confirm", [&] { return client.next_event(1s); });
        const auto event = run_round();
        for (const auto* field : {"text", "content"}) {
            CHECK_THAT(event[field].get<std::string>(),
                       Contains("Warning: `the backup omits") &&
                           Catch::EndsWith("' \u2039!channel\u203a @everyone [a](b) (1)`"));
        }
        CHECK(event.at("allowed_mentions").at("parse") == json::array());
        CHECK(page()["outcome"]["lines"][0] == "The last backup covers about 1 of 2 messages.");

        // As "Back up first" does.
        const auto id = run_on(broker, {"create", "--transient"}).line("summary")["backup"];
        wait_for("that backup", [&] { return page()["last_backup"]["id"] == id; });
        CHECK(codes_in(page()["problems"]).contains("messages_omitted"));
        client.delete_queue(queue);
        CHECK(run_round()["verdict"] == "protected");
    }

    void report_the_repaired_copy() {
        set(broker, "notify_on", "success");
        std::filesystem::create_directory(files / "unmounted");
        const auto round = run_on(broker, {"run-now"}).line("summary")["round"];
        wait_for("the round's success", [&] {
            const auto event = json::parse(webhook.next().body);
            return event["backup"] == round["backup"] && event["outcome"] == "done";
        });
    }

    // A run that changes nothing sends nothing, so the next request is that of the next change.
    void report_changes_to_teams() {
        write_file(files / "url",
                   webhook.origin() + "/workflows/s3cret/triggers/manual/paths/invoke");
        set(broker, "notify_on", "change");
        const auto next_card = [&] {
            return json::parse(webhook.next().body)["attachments"].at(0)["content"]["body"].dump();
        };
        fail_once();
        REQUIRE(run_now(broker) == "done");
        CHECK_THAT(next_card(), Contains("is done"));
        set(broker, "max_pause", "invalid");
        REQUIRE(run_now(broker) == "done");
        CHECK_THAT(next_card(), Contains("the node is not protected"));
        set(broker, "max_pause", "10000");
    }

    void adapt_heartbeat_urls() {
        set(broker, "notify_url", '"' + (files / "url").string() + '"');
        for (const auto& [path, line] :
             {std::pair{"/ping/s3cret?a=1", "POST /ping/s3cret/fail?a=1"},
              {"/checks/ping/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278",
               "POST /checks/ping/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278/fail"},
              {"/api/push/s3cret?status=up&msg=OK",
               "GET /api/push/s3cret?status=down&msg=the%20hook"}}) {
            write_file(files / "url", webhook.origin() + path + '\n');
            fail_once();
            const auto request = webhook.next();
            CHECK_THAT(request.method + ' ' + request.target, StartsWith(line));
        }
        write_file(files / "url", webhook.origin() + "/v1/spaces/A/messages?key=s3cret");
        fail_once();
        CHECK_THAT(webhook.next().body, StartsWith(R"({"text":)") && !Contains("outcome"));
        write_file(files / "url", webhook.origin() + "/ping/unknown");
        fail_once();
        webhook.next();
        await_page({"backup_failing", "notify_failing", "settings_unapplied"});
    }
};

TEST_CASE_METHOD(WatchedNode, "a node becomes protected, and reports its runs to a secret URL") {
    test_storage();
    become_protected();
    accept_one_outage();
    end_acceptance_between_rounds();
    omit_a_transient_message();
    CHECK_THROWS(set_hot_backup(broker, "notify.url", webhook.origin() + "/s3cret"));
    report_failures();
    outlast_a_hanging_server();
    ask("rabbit_hot_backup_configuration:look()");
    ask("rabbit_hot_backup_overview:status()");
    const auto stored =
        run_cli({"show", "-r", broker.repository(), "--list", "configuration"}).output;
    CHECK_THAT(stored, Contains("notify.url = (hidden)"));
    adapt_heartbeat_urls();
    report_changes_to_teams();
    miss_a_copy();
    report_a_failed_copy();
    report_the_repaired_copy();

    const std::string warning = "(logged once an hour): the server answered";
    wait_for("the log", 60s, [&] { return broker.log().find(warning) != std::string::npos; });
    const auto log = broker.log();
    CHECK(log.find(warning) == log.rfind(warning));
    CHECK_THAT(shown + stored + log, !Contains("s3cret"));
}

}  // namespace protection_cases
