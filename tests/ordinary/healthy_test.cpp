// Without an accident, the ordinary broker reports none. These cases must run before any accident.
#include "sidecar/base/environment.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/soak.hpp"
#include "tests/ordinary/site.hpp"
#include "tests/schedule/verdicts.hpp"
#include "tests/schedule/webhook.hpp"

#include <catch2/catch.hpp>

#include <iostream>

namespace healthy_cases {
namespace {

using namespace ordinary;

std::size_t count_backups(Site& site) {
    return lines_of_command(site.nodes().at(0), "list", "summary").size();
}

std::size_t hourly_backups_since(std::time_t start) {
    const auto local_hour = [](std::time_t time) {
        std::tm parts{};
        localtime_r(&time, &parts);
        return (time + parts.tm_gmtoff) / 3600;
    };
    return static_cast<std::size_t>(local_hour(std::time(nullptr)) - local_hour(start));
}

// About 2.3 GB through a queue, which is more than a spool may hold. The two types take turns.
void exceed_the_spool(Site& site) {
    for (auto* application : site.applications()) {
        const auto& profile = application->profile();
        const bool type_has_turn = harness::has_turn(profile.is_quorum ? 1 : 0, 2);
        if (profile.has_large_bodies && profile.vhost == "/" && type_has_turn) {
            std::cout << "exceeding the spool through " << application->address() << '\n';
            application->surge(150'000);
        }
    }
}

void eval_on_all(Site& site, const std::string& expression) {
    for (std::size_t number = 0; number < site.nodes().size(); ++number) {
        site.nodes().at(number).eval(expression);
    }
}

void await_notifier(const harness::Broker& node) {
    harness::wait_for("the notification", [&] {
        return node.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false");
    });
}

}  // namespace

TEST_CASE("healthy traffic causes only routine events, and no extra backup") {
    auto& site = shared_site();
    CAPTURE(harness::seed());
    const auto expected_backups = count_backups(site) + 1;

    site.live_through({Routine::surge, Routine::rollover, Routine::backup, Routine::leader_change,
                       Routine::rollover});
    if (harness::is_soak() || hot_backup::environment_value("HOT_BACKUP_TEST_EXCEED_SPOOL")) {
        exceed_the_spool(site);
    }
    CHECK(site.audit() == "");

    const auto backups = count_backups(site);
    CHECK(backups >= expected_backups);
    CHECK(backups <= expected_backups + hourly_backups_since(site.started_at()));

    // With --since, the search has no time limit.
    const auto list = type_command(site.any_node(), "undo --since '1 day ago' --json");
    CAPTURE(list.output);
    REQUIRE(list.exit_code == 0);
    for (const std::string type : {"discard", "definition_event"}) {
        CHECK_THAT(list.output, Catch::Contains('"' + type + "s\":0"));
    }
    CHECK_THAT(list.output, !Catch::Contains(R"("routine":false)"));
    CHECK_THAT(list.output, Catch::Contains(R"("command":null)"));
}

TEST_CASE("healthy rounds give green verdicts, and no notification of a change") {
    using namespace schedule_tests;
    auto& site = shared_site();
    CAPTURE(harness::seed());
    // Without root, there is no second disk.
    if (codes_in(page_of(site.nodes().at(0))["problems"]).contains("copy_on_same_disk")) {
        harness::set_hot_backup(site.nodes().at(0), "accepted_warnings", "copy_on_same_disk");
    }
    const Webhook webhook;
    eval_on_all(site,
                "application:set_env(rabbitmq_hot_backup, notify_on, change), "
                "application:set_env(rabbitmq_hot_backup, notify_url, \"" +
                    webhook.origin() + "/\").");

    const int rounds = harness::is_soak() ? 100 : 3;
    for (int round = 1; round <= rounds; ++round) {
        site.live_through({});
        if (round % 20 == 0) {
            site.live_through({Routine::rollover, Routine::leader_change});
        }
        const auto& node = site.any_node();
        const auto report = lines_of_command(node, "run-now", "summary").at(0).at("protection");
        CAPTURE(round, report);
        CHECK(report.at("verdict") == "protected");
        await_notifier(node);
    }
    eval_on_all(site, "application:set_env(rabbitmq_hot_backup, notify_url, none).");
    CHECK(site.audit() == "");

    // Each node reports the first round that it coordinates.
    std::set<std::string> senders;
    for (const auto& request : webhook.received()) {
        const auto event = nlohmann::json::parse(request.body);
        CAPTURE(event);
        CHECK(event.at("outcome") == "done");
        CHECK(event.at("verdict") == "protected");
        CHECK(senders.insert(event.at("node").get<std::string>()).second);
    }
    CHECK_FALSE(senders.empty());
}

}  // namespace healthy_cases
