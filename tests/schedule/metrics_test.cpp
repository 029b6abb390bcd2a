// What Prometheus gets of a real node, before and after real backups.
#include "tests/cli/check_items.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/port.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/exposition.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/status_text.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <ctime>

namespace metrics_cases {

using namespace harness;
using namespace integration;
using schedule_tests::status_text;
using schedule_tests::wait_sparingly;

namespace {

const std::string prefix = "rabbitmq_hot_backup_";

class Monitored {
public:
    explicit Monitored(const std::string& settings = {}) : broker(options(port_, settings)) {
        wait_for("the first plan and the first look at the repository", [this] {
            return broker
                .eval(
                    "rabbit_hot_backup_monitor:sync(),"
                    " case rabbit_hot_backup_monitor:metrics() of"
                    " {ok, #{planned := #{backup := _}, last_copy := _}} -> true;"
                    " _ -> false end.")
                .is_atom("true");
        });
        schedule_tests::register_metrics(broker);
        wait_sparingly("the metrics", [this] { return !scrape().empty(); });
    }

    exposition::Families scrape(const std::string& path = "/metrics") const {
        const auto answer = HttpClient(port_.number(), std::nullopt).request("GET", path);
        REQUIRE(answer.status == 200);
        return exposition::read(answer.body, prefix);
    }

    // Waits until a sample has a value; fails with what there was instead.
    void expect(const std::string& family, const std::string& labels, double value) const {
        exposition::Families families;
        try {
            wait_sparingly(family, [&] {
                families = scrape();
                const auto& samples = families[prefix + family].samples;
                const auto sample = samples.find(prefix + family + labels);
                return sample != samples.end() && sample->second == value;
            });
        } catch (const hot_backup::Error& error) {
            FAIL(error.what() << labels << " was "
                              << families[prefix + family].samples[prefix + family + labels]);
        }
    }

private:
    static BrokerOptions options(const Port& port, const std::string& settings) {
        BrokerOptions options;
        options.plugins = {"rabbitmq_prometheus"};
        options.configuration = "prometheus.tcp.ip = 127.0.0.1\nprometheus.tcp.port = " +
                                std::to_string(port.number()) +
                                "\nhot_backup.schedule = @yearly\nhot_backup.time_zone = utc\n" +
                                settings;
        return options;
    }

    Port port_;

public:
    Broker broker;
};

double value(exposition::Families& families, const std::string& family,
             const std::string& labels = {}) {
    return families[prefix + family].samples.at(prefix + family + labels);
}

void expect_failed_and_running_backups(const Monitored& monitored) {
    const Broker& broker = monitored.broker;
    broker.eval("application:set_env(rabbitmq_hot_backup, repository, \"/proc/none\").");
    wait_until_finished(broker, start_backup(broker, "/proc/none"));
    monitored.expect("failures_total", R"({kind="backup",reason="failed"})", 1);
    broker.eval("application:set_env(rabbitmq_hot_backup, repository, \"" +
                broker.repository().string() + "\").");
    add_ballast(broker);
    const auto stopped = start_and_stop_in_stream(broker, broker.repository());
    monitored.expect("running", R"({kind="backup"})", 1);
    REQUIRE(
        broker.call("rabbit_hot_backup", "cancel", {erlang::integer(stopped.job)}).is_atom("ok"));
    kill(stopped.program, SIGCONT);
    monitored.expect("running", R"({kind="backup"})", 0);
    monitored.expect("failures_total", R"({kind="backup",reason="cancelled"})", 1);
}

void expect_identity_change_until_acknowledged(const Monitored& monitored) {
    const Broker& broker = monitored.broker;
    wait_until_finished(broker, start_backup(broker, broker.repository()));
    broker.eval(
        "ets:insert(rabbit_hot_backup_identity, {identity, "
        "(rabbit_hot_backup_identity:current())#{id := <<\"successor\">>}}).");
    wait_until_finished(broker, start_backup(broker, broker.repository()));
    monitored.expect("identity_changed", "", 1);
    broker.eval("ok = rabbit_hot_backup_identity_change:acknowledge(#{user => <<\"u\">>}).");
    monitored.expect("identity_changed", "", 0);
}

void expect_plugins_to_start_in_any_order(const Monitored& monitored) {
    const Broker& broker = monitored.broker;
    enable_only(broker, "rabbitmq_hot_backup");
    enable_only(broker, "rabbitmq_hot_backup,rabbitmq_prometheus");
    wait_sparingly("the metrics", [&] { return !monitored.scrape().empty(); });
    enable_only(broker, "rabbitmq_prometheus");
    CHECK(monitored.scrape().empty());
    enable_only(broker, "rabbitmq_hot_backup,rabbitmq_prometheus");
    wait_sparingly("the metrics", [&] { return !monitored.scrape().empty(); });
}

void expect_verified_then_damaged_backup(const Monitored& monitored) {
    const Broker& broker = monitored.broker;
    auto before = monitored.scrape();
    CHECK(value(before, "completed_total", R"({kind="backup"})") == 0);
    CHECK(value(before, "running", R"({kind="backup"})") == 0);
    CHECK(value(before, "failures_total", R"({kind="backup",reason="failed"})") == 0);
    CHECK(value(before, "failures_total", R"({kind="prune",reason="locked"})") == 0);
    // What is not known is not zero.
    CHECK_FALSE(before.contains(prefix + "last_success_timestamp_seconds"));
    monitored.expect("copy_configured", "", 0);
    const auto next =
        static_cast<std::time_t>(value(before, "next_run_timestamp_seconds", R"({kind="backup"})"));
    CHECK(next > std::time(nullptr));
    CHECK(next <= std::time(nullptr) + 366 * 86400);

    const Job job = wait_until_finished(broker, start_backup(broker, broker.repository()));
    REQUIRE(job.state == "done");
    monitored.expect("completed_total", R"({kind="verify"})", 1);
    monitored.expect("last_check_ok", R"({kind="verify"})", 1);
    auto after = monitored.scrape();
    const auto listed = run_cli({"list", "-r", broker.repository(), "--json"}).line("summary");
    CHECK(value(after, "completed_total", R"({kind="backup"})") == 1);
    CHECK(value(after, "backups") == 1);
    CHECK(value(after, "repository_readable") == 1);
    CHECK(value(after, "identity_changed") == 0);
    CHECK(value(after, "last_size_bytes") == listed["bytes"].get<double>());
    CHECK(value(after, "last_new_bytes") == listed["new_bytes"].get<double>());
    CHECK(value(after, "last_compression_ratio") == listed["compression_ratio"].get<double>());
    CHECK(value(after, "repository_size_bytes") > listed["new_bytes"].get<double>());
    const double pause = listed["cut"]["pause_us"].get<double>() / 1e6;
    CHECK(value(after, "last_pause_seconds") == Approx(pause));
    CHECK(after[prefix + "pause_seconds"].samples[prefix + "pause_seconds_count"] == 1);
    CHECK(after[prefix + "pause_seconds"].samples[prefix + "pause_seconds_sum"] == Approx(pause));
    const auto now = static_cast<double>(std::time(nullptr));
    CHECK(std::abs(value(after, "last_success_timestamp_seconds") - now) < 60);
    CHECK(value(after, "last_success_age_seconds") < 60);
    CHECK(value(after, "last_verified_timestamp_seconds") ==
          value(after, "last_success_timestamp_seconds"));
    CHECK(value(after, "last_duration_seconds") < 60);
    CHECK(value(after, "repository_free_bytes") > 0);
    CHECK(value(after, "repository_capacity_bytes") > value(after, "repository_free_bytes"));
    CHECK(monitored.scrape("/metrics/per-object").size() == after.size());
    CHECK(broker.eval("rabbit_hot_backup_health:last_verified(3600).").is_atom("ok"));

    // Damage that a later verification finds.
    for (const auto& pack : std::filesystem::directory_iterator(broker.repository() / "packs")) {
        std::filesystem::resize_file(pack.path(), 100);
    }
    broker.eval("rabbit_hot_backup:start_verification(<<\"" + job.backup +
                "\">>, #{user => <<\"u\">>}).");
    monitored.expect("failures_total", R"({kind="verify",reason="damaged"})", 1);
    monitored.expect("last_check_ok", R"({kind="verify"})", 0);
    auto damaged = monitored.scrape();
    CHECK_FALSE(damaged.contains(prefix + "last_verified_timestamp_seconds"));
    CHECK(damaged.contains(prefix + "last_success_timestamp_seconds"));
    CHECK_FALSE(broker.eval("rabbit_hot_backup_health:last_verified(3600).").is_atom("ok"));
}

// `families` are those of a node with a verified backup and a copy. The node becomes a standby.
void expect_documents_to_name_metrics(const Monitored& monitored, exposition::Families families) {
    CHECK_FALSE(families.contains(prefix + "standby_state"));

    monitored.broker.eval(R"(
        ok = rabbit_hot_backup_standby_activity:watch(true),
        ok = rabbit_hot_backup_standby_state:write(iolist_to_binary(rabbit_json:encode(
            #{state => stopped, instant_ms => os:system_time(millisecond) - 7200000,
              delay_ms => 3600000, problems => [<<"one">>, <<"two">>]}))).)");
    auto of_standby = monitored.scrape();
    CHECK(value(of_standby, "standby_state", R"({state="stopped"})") == 1);
    CHECK(value(of_standby, "standby_state", R"({state="following"})") == 0);
    CHECK(value(of_standby, "standby_lag_seconds") == Approx(7200).margin(120));
    CHECK(value(of_standby, "standby_delay_seconds") == 3600);
    CHECK(value(of_standby, "standby_problems") == 2);
    families.merge(of_standby);

    const std::filesystem::path docs = source_path("docs");
    const auto is_known = [&](std::string name) {
        for (const std::string suffix : {"_bucket", "_count", "_sum"}) {
            if (name.ends_with(suffix) && !families.contains(name)) {
                name.resize(name.size() - suffix.size());
            }
        }
        return families.contains(name);
    };
    for (const std::string file :
         {"reference/status.md", "prometheus-alerts.yml", "grafana/rabbitmq-hot-backup.json"}) {
        const auto names = exposition::names_in(read_file(docs / file), prefix);
        CHECK(names.size() >= 5);
        for (const auto& name : names) {
            INFO(file << " names " << name);
            // The last case covers the logs.
            CHECK((is_known(name) || name.starts_with(prefix + "message_log_") ||
                   name.starts_with(prefix + "undo_log_")));
        }
    }
    const auto documented = read_file(docs / "reference/status.md");
    for (const auto& [name, family] : families) {
        INFO(name);
        CHECK(documented.find("`" + name) != std::string::npos);
        CHECK(documented.find(family.type) != std::string::npos);
    }
    CHECK(nlohmann::json::accept(read_file(docs / "grafana/rabbitmq-hot-backup.json")));
}

}  // namespace

TEST_CASE("metrics tell of backups, good ones and failed ones") {
    const Monitored monitored;
    expect_verified_then_damaged_backup(monitored);
    expect_failed_and_running_backups(monitored);
    expect_identity_change_until_acknowledged(monitored);
    expect_plugins_to_start_in_any_order(monitored);
}

TEST_CASE("the age of the newest copy survives a restart, and the documented metrics exist") {
    const TempDir files;
    Monitored monitored("hot_backup.copy_to = " + (files / "copies").string() + "\n");
    const std::string metric = "last_copy_timestamp_seconds";
    monitored.expect("copy_configured", "", 1);
    CHECK_FALSE(monitored.scrape().contains(prefix + metric));

    REQUIRE(schedule_tests::run_now(monitored.broker) == "done");
    wait_sparingly("the copy", [&] { return monitored.scrape().contains(prefix + metric); });
    monitored.expect("last_check_ok", R"({kind="verify"})", 1);
    auto copied = monitored.scrape();
    const double time = value(copied, metric);
    CHECK(time <= value(copied, "last_success_timestamp_seconds"));
    CHECK(value(copied, "last_copy_age_seconds") ==
          Approx(static_cast<double>(std::time(nullptr)) - time).margin(30));
    const std::string id = schedule_tests::backups(files / "copies").at(0)["backup"];

    std::filesystem::rename(files / "copies", files / "unmounted");
    monitored.broker.stop();
    monitored.broker.start();
    monitored.expect(metric, "", time);

    // A copy that fails does not count.
    REQUIRE(schedule_tests::run_now(monitored.broker) == "done");
    schedule_tests::expect_last_failure(monitored.broker, "job => copy");
    monitored.expect(metric, "", time);
    CHECK_THAT(status_text(monitored.broker), Catch::Contains("Last copy: backup " + id + ", "));

    // A node whose copies another member makes reports no age, and neither does a new destination.
    monitored.broker.eval(
        "rabbit_hot_backup_last_copy:left_to('rabbit@other'),"
        "rabbit_hot_backup_monitor:copy_recorded().");
    monitored.expect("copy_configured", "", 0);
    CHECK_FALSE(monitored.scrape().contains(prefix + metric));
    schedule_tests::set(monitored.broker, "copy_to", "\"" + (files / "other").string() + "\"");
    CHECK(monitored.broker.eval("rabbit_hot_backup_last_copy:read().").is_atom("none"));

    expect_documents_to_name_metrics(monitored, copied);
}

void expect_undo_log_to_be_monitored(const Monitored& monitored) {
    const Broker& broker = monitored.broker;
    set_hot_backup(broker, "message_log.queues", "none");
    set_hot_backup(broker, "undo_log.max_spool", "16MiB");
    set_hot_backup(broker, "undo_log", "true");
    monitored.expect("undo_log_spool_limit_bytes", "", 16 << 20);
    monitored.expect("undo_log_dropping", "", 0);
    CHECK(monitored.scrape().contains(prefix + "undo_log_spool_bytes"));
    CHECK_THAT(status_text(broker), Catch::Contains("Undo log: on, spool"));

    AmqpClient client(broker.amqp_port());
    for (int mebibytes = 0; mebibytes < 10; ++mebibytes) {
        client.publish("", "audit", std::string(1 << 20, 'x'));
    }
    wait_for("the backup of a half-full spool", [&] {
        return broker.log().find("starting a backup: the spool is half full") != std::string::npos;
    });
}

TEST_CASE("retention and copies keep the message log, and a deleted backup is a reported gap") {
    if (tested_version() < hot_backup::RabbitmqVersion::of("3.13.0")) {
        skip("the message log needs RabbitMQ 3.13");
    }
    const TempDir files;
    const auto copies = files / "copies";
    const Monitored monitored(
        "hot_backup.message_log.queues = ^orders\nhot_backup.retention.keep_last = 1\n"
        "hot_backup.copy_to.retention.keep_last = 1\nhot_backup.copy_to = " +
        copies.string() + "\n");
    const Broker& broker = monitored.broker;
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"-r", broker.repository(), "--json"});
        return run_cli(arguments);
    };
    const auto ask = [&](const std::string& command) {
        return run({command, "--node", broker.node(), "--cookie-file", broker.cookie_file()});
    };
    const auto check = [&] { return cli_test::check_item(ask("check"), "message_log"); };
    const auto round = [&](int number) {
        REQUIRE(schedule_tests::run_now(broker) == "done");
        monitored.expect("completed_total", R"({kind="copy"})", number);
    };
    round(1);
    CHECK_THAT(check(), Catch::StartsWith("warning") && Catch::Contains("matched no queue"));

    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    client.declare_queue("audit");
    client.publish("", "orders", "one");
    REQUIRE(create_backup(broker, broker.repository()).exit_code == 0);
    monitored.expect("completed_total", R"({kind="copy"})", 2);
    round(3);
    const auto made = schedule_tests::backups(broker.repository());
    REQUIRE(made.size() == 3);
    CHECK(listed(copies) == listed(broker.repository()));
    const auto plan = run_cli({"prune", "--keep-last=1", "--dry-run", "-r", copies, "--json"});
    CHECK(plan.line("decision")["reasons"][0] == "message_log");
    CHECK(run({"show", made[2]["backup"]}).line("summary")["message_log"]["from"] ==
          made[1]["instant"]);
    CHECK_THAT(check(), Catch::StartsWith("ok: spool") && Catch::EndsWith("without gaps"));
    monitored.expect("message_log_gaps", "", 0);
    monitored.expect("message_log_dropping", "", 0);
    monitored.expect("message_log_spool_limit_bytes", "", 2147483648.0);

    const auto deleted = run({"delete", made[1]["backup"], "--retry-lock=60"}).line("summary");
    CHECK(deleted.at("message_log_gap").at("from") == made[0]["instant"]);
    round(4);
    const auto period = run({"history", "--queue", "orders"}).line("summary").at("message_log");
    REQUIRE(period["gaps"].size() == 1);
    CHECK(period["gaps"][0]["from"] == made[0]["instant"]);
    CHECK(period["gaps"][0]["to"] == made[1]["instant"]);
    CHECK_FALSE(run({"history", "--queue", "audit"}).line("summary").contains("message_log"));
    CHECK(ask("status").line("summary")["message_log"] == period);
    CHECK_THAT(check(), Catch::StartsWith("warning") && Catch::Contains("with 1 gap"));
    monitored.expect("message_log_gaps", "", 1);
    CHECK_THAT(status_text(broker),
               Catch::Contains("matching ^orders, spool") && Catch::Contains("gaps: 1"));
    const auto families = monitored.scrape();
    for (const std::string file : {"docs/reference/status.md", "docs/prometheus-alerts.yml"}) {
        for (const auto& name :
             exposition::names_in(read_file(source_path(file)), prefix + "message_log_")) {
            INFO(file << " names " << name);
            CHECK(families.contains(name));
        }
    }
    expect_undo_log_to_be_monitored(monitored);
}

}  // namespace metrics_cases
