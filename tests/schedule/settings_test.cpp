// hot_backup.* in rabbitmq.conf: valid values apply, and invalid ones are reported without stopping
// the broker.
#include "tests/harness/broker.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace settings_cases {

using namespace harness;
using namespace integration;

namespace {

std::string setting(const Broker& broker, const std::string& call) {
    return erlang::to_string(broker.eval("rabbit_hot_backup_settings:" + call + "."), 4000);
}

// What a broker says that does not boot.
std::string refusal(const std::string& configuration) {
    Broker broker({.configuration = configuration, .await = false});
    try {
        broker.await();
    } catch (const hot_backup::Error&) {
        return broker.log();
    }
    return "it boots";
}

}  // namespace

TEST_CASE("settings of rabbitmq.conf reach the plugin, and need not wait for it") {
    BrokerOptions options;
    options.configuration = R"(
hot_backup.max_pause = 120ms
hot_backup.rate_limit = 20MiB
hot_backup.schedule = "30 2 * * mon-fri"
hot_backup.schedule.scope = node
hot_backup.schedule.allow_missing = false
hot_backup.time_zone = Europe/Berlin
hot_backup.verify_after_backup = false
hot_backup.drill.schedule = @monthly
hot_backup.retention.keep_within = 120min
hot_backup.retention.keep_last = 3
hot_backup.retention.keep_daily = 7
hot_backup.copy_to = /mnt/copies
hot_backup.copy_to.retention.keep_within = 2 days
hot_backup.encryption.key_file = none
hot_backup.copy_to.retention.keep_daily = 30
hot_backup.min_free_space = 10%
hot_backup.hook.before = /usr/local/bin/before
hot_backup.hook.after = /usr/local/bin/after
hot_backup.hook.timeout = 5m
)";
    Broker broker(std::move(options));
    CHECK(setting(broker, "max_pause()") == "120");
    CHECK(setting(broker, "rate_limit()") == "20971520");
    CHECK_THAT(setting(broker, "schedule(backup)"), Catch::Contains("30 2 * * mon-fri"));
    CHECK(setting(broker, "schedule_scope()") == "node");
    CHECK(setting(broker, "schedule_allow_missing()") == "false");
    CHECK_THAT(setting(broker, "schedule(drill)"), Catch::Contains("@monthly"));
    CHECK_THAT(setting(broker, "time_zone()"), Catch::Contains("Europe/Berlin"));
    CHECK(setting(broker, "problems()") == "[]");
    CHECK(setting(broker, "verify_after_backup()") == "false");
    CHECK(setting(broker, "min_free_space()") == "{percent,10}");
    CHECK_THAT(setting(broker, "hook(before)"), Catch::Contains("/usr/local/bin/before"));
    CHECK_THAT(setting(broker, "hook('after')"), Catch::Contains("/usr/local/bin/after"));
    CHECK(setting(broker, "hook_timeout()") == "300000");
    CHECK(broker
              .eval("rabbit_hot_backup_settings:retention() =:= "
                    "[{keep_within,7200000},{keep_last,3},{keep_daily,7}].")
              .is_atom("true"));

    CHECK_THAT(setting(broker, "copy_to()"), Catch::Contains("\"/mnt/copies\""));
    CHECK(broker
              .eval("rabbit_hot_backup_settings:copy_retention() =:= "
                    "[{keep_within,172800000},{keep_daily,30}].")
              .is_atom("true"));

    // The lines may be there before the plugin is enabled.
    enable_only(broker, "");
    broker.stop();
    broker.start();
    CHECK(broker.call("rabbit", "is_running", {}).is_atom("true"));
}

TEST_CASE("not one setting is required") {
    const Broker& broker = shared_broker();
    CHECK(setting(broker, "schedule(backup)") == "none");
    CHECK(setting(broker, "schedule_scope()") == "cluster");
    CHECK(setting(broker, "schedule_allow_missing()") == "true");
    CHECK(setting(broker, "verify_after_backup()") == "true");
    CHECK(setting(broker, "retention()") == "[]");
    CHECK(setting(broker, "copy_to()") == "none");
    CHECK(setting(broker, "copy_retention()") == "[]");
}

TEST_CASE("invalid values are reported, and the broker boots") {
    const Broker broker({.configuration = R"(
hot_backup.time_zone = mars
hot_backup.verify_after_backup = perhaps
hot_backup.retention.keep_last = many
hot_backup.retention.keep_daily = 7
hot_backup.max_pause = 11s
hot_backup.rate_limit = fast
hot_backup.schedule = 61 2 * * *
hot_backup.drill.schedule = @reboot
hot_backup.retention.keep_weekly = -1
hot_backup.copy_to = copies
hot_backup.copy_to.retention.keep_daily = -1
hot_backup.min_free_space = 100%
hot_backup.encryption.key_file = backup.key
hot_backup.hook.before = before.sh
hot_backup.hook.timeout = 10ms
hot_backup.standby.repository = backups
hot_backup.standby.delay = soon
)"});
    wait_for("the last invalid setting in the log", std::chrono::seconds{30}, [&] {
        return broker.log().find("invalid setting: hook.timeout") != std::string::npos;
    });
    const auto log = broker.log();
    for (const std::string name :
         {"time_zone", "verify_after_backup", "retention.keep_last", "max_pause", "rate_limit",
          "schedule", "drill.schedule", "retention.keep_weekly", "copy_to",
          "copy_to.retention.keep_daily", "min_free_space", "encryption.key_file",
          "standby.repository", "standby.delay", "hook.before", "hook.timeout"}) {
        CHECK_THAT(log, Catch::Contains("invalid setting: " + name +
                                        " in this node's configuration must be "));
    }
    CHECK_THAT(log, Catch::Contains("unknown time zone \"mars\""));
    CHECK(setting(broker, "max_pause()") == "250");
    CHECK(setting(broker, "retention()") == "[]");
    CHECK(setting(broker, "key_file()") != "none");
}

TEST_CASE("a setting that does not exist is refused when the node boots") {
    CHECK_THAT(refusal("hot_backup.shedule = @daily\n"), Catch::Contains("hot_backup.shedule"));
}

}  // namespace settings_cases
