// Without an accident, the ordinary broker reports none. This case must run before any accident.
#include "tests/harness/soak.hpp"
#include "tests/ordinary/site.hpp"

#include <catch2/catch.hpp>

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

// About 2.3 GB through each type of queue, which is more than a spool may hold.
void exceed_the_spool(Site& site) {
    for (auto* application : site.applications()) {
        if (application->profile().has_large_bodies && application->profile().vhost == "/") {
            application->surge(150'000);
        }
    }
}

}  // namespace

TEST_CASE("healthy traffic causes no event and no extra backup") {
    auto& site = shared_site();
    CAPTURE(harness::seed());
    const auto expected_backups = count_backups(site) + 1;

    site.live_through({Routine::surge, Routine::rollover, Routine::backup, Routine::leader_change,
                       Routine::rollover});
    if (harness::is_soak()) {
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
    for (const std::string type : {"event", "discard", "definition_event"}) {
        CHECK_THAT(list.output, Catch::Contains('"' + type + "s\":0"));
    }
}

}  // namespace healthy_cases
