#include "tests/gameday/backups.hpp"

#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>

namespace gameday {

using namespace harness;
using namespace std::chrono_literals;

namespace {

// One node for each of their repositories.
Nodes repository_owners(const Site& site, const Nodes& nodes) {
    return site.shares_repository() ? Nodes{nodes.back()} : nodes;
}

// Oldest first. The repository may not exist yet, and retention may be deleting from it.
std::vector<Backup> list_backups(Site& site, Node node, Location location) {
    std::vector<Backup> backups;
    for (const auto& line :
         site.query(node, "list" + site.repository_option(node, location) + " || true")) {
        if (!line.contains("unreadable")) {
            backups.push_back(parse_backup(line));
        }
    }
    return backups;
}

bool includes_backup(const std::vector<Backup>& backups, const Backup& backup) {
    return std::ranges::find(backups, backup.id, &Backup::id) != backups.end();
}

std::optional<Backup> newest_common(Site& site, const Nodes& nodes, Location location,
                                    std::size_t parts, hot_backup::Timestamp since = {}) {
    auto owners = repository_owners(site, nodes);
    auto common = list_backups(site, owners.back(), location);
    std::erase_if(common, [&](const Backup& backup) {
        return backup.parts != parts || backup.started < since;
    });
    for (owners.pop_back(); !owners.empty() && !common.empty(); owners.pop_back()) {
        const auto listed = list_backups(site, owners.back(), location);
        std::erase_if(common,
                      [&](const Backup& backup) { return !includes_backup(listed, backup); });
    }
    return common.empty() ? std::nullopt : std::optional(common.back());
}

// It is rejected while another one runs.
void trigger_run(const Broker& coordinator) {
    coordinator.call("rabbit_hot_backup_schedule", "run_now", {}, time_limit);
}

void poll_backups(Site& site, const std::string& what, const std::function<bool()>& condition) {
    narrate("waiting for " + what);
    try {
        wait_for(what, time_limit, [&] {
            std::this_thread::sleep_for(3s);  // each attempt starts programs
            return condition();
        });
    } catch (const hot_backup::Error&) {
        for (const Node node : site.running()) {
            site.attempt(node, "rabbitmq-hot-backup list; rabbitmqctl hot_backup_status");
        }
        throw;
    }
}

// Triggers scheduled runs until the condition holds.
void run_schedule_until(Site& site, Node coordinator, const std::string& what,
                        const std::function<bool()>& condition) {
    trigger_run(site.at(coordinator));
    poll_backups(site, what, [&] {
        if (condition()) {
            return true;
        }
        trigger_run(site.at(coordinator));
        return false;
    });
}

}  // namespace

Backup parse_backup(const nlohmann::json& line) {
    const auto time_of = [](const nlohmann::json& text) {
        return hot_backup::parse_timestamp(text.get<std::string>()).value();
    };
    return {.id = line.at("backup"),
            .started = time_of(line.at("started")),
            .finished = time_of(line.at("finished")),
            .parts = line.contains("parts") ? line.at("parts").size() : 1,
            .timeline = line.value("timeline", "")};
}

Backup last_complete_backup(Site& site, const Nodes& nodes, Location location) {
    const auto backup = newest_common(site, nodes, location, all_nodes.size());
    REQUIRE(backup);
    return *backup;
}

Backup next_backup(Site& site, const Nodes& nodes, Location location) {
    const auto since = hot_backup::now();
    std::optional<Backup> backup;
    run_schedule_until(site, nodes.front(), location == Location::copies ? "a copy" : "a backup",
                       [&] {
                           backup = newest_common(site, nodes, location, nodes.size(), since);
                           return backup.has_value();
                       });
    return *backup;
}

void await_backup_by_clock(Site& site) {
    const auto since = hot_backup::now();
    const auto nodes = site.running();
    poll_backups(site, "the schedule", [&] {
        return newest_common(site, nodes, Location::repository, nodes.size(), since).has_value();
    });
}

void attempt_backup(Site& site, Node coordinator) {
    const auto last_run = [&] {
        return erlang::to_string(
            site.at(coordinator)
                .eval("#{backup := #{last := Last}} = rabbit_hot_backup_schedule:status(), Last."));
    };
    const auto previous = last_run();
    run_schedule_until(site, coordinator, "a scheduled run",
                       [&] { return last_run() != previous; });
    narrate(last_run());
}

void await_retention(Site& site) {
    const auto nodes = site.running();
    // Retention keeps the first backup after a node has left, to date the departure.
    next_backup(site, nodes, Location::copies);
    const auto expiring = next_backup(site, nodes, Location::copies);
    run_schedule_until(site, nodes.front(), "retention to delete " + expiring.id, [&] {
        return std::ranges::none_of(repository_owners(site, nodes), [&](Node node) {
            return includes_backup(list_backups(site, node, Location::copies), expiring) ||
                   includes_backup(list_backups(site, node, Location::repository), expiring);
        });
    });
}

void check_kept(Site& site, const Nodes& nodes, const Backup& backup, Location location) {
    for (const Node node : repository_owners(site, nodes)) {
        CHECK(site.attempt(node, "rabbitmq-hot-backup verify " + backup.id +
                                     site.repository_option(node, location))
                  .exit_code == 0);
    }
}

}  // namespace gameday
