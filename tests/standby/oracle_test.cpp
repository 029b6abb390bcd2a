// The exactness oracle against a promoted standby whose follower was killed at random, and whose
// repository vanished at a random moment. HOT_BACKUP_SEED selects other moments. HOT_BACKUP_SOAK=1:
// thirty backups in place of five.
#include "sidecar/base/timestamp.hpp"
#include "tests/exactness/contents.hpp"
#include "tests/exactness/load.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/soak.hpp"
#include "tests/integration/broker_definitions.hpp"
#include "tests/standby/rule_traffic.hpp"

#include <catch2/catch.hpp>

#include <iostream>
#include <random>

namespace oracle_cases {

using namespace exactness;
using namespace standby_test;
using harness::Broker;
using nlohmann::json;

namespace {

const int backups = harness::is_soak() ? 30 : 5;

// From the beginning of the first node's pause to the end of the last one's.
Standstill standstill_of(const json& summary) {
    const auto instant =
        hot_backup::parse_timestamp(summary.at("instant").get<std::string>()).value();
    std::int64_t began = 0;
    std::int64_t ended =
        summary.contains("parts") ? 0 : summary.at("cut").at("pause_us").get<std::int64_t>();
    for (const auto& part : summary.value("parts", json::array())) {
        began = std::min(began, part.at("began_us").get<std::int64_t>());
        ended = std::max(ended, part.at("ended_us").get<std::int64_t>());
    }
    return {instant + std::chrono::microseconds(began), instant + std::chrono::microseconds(ended),
            hot_backup::parse_timestamp(summary.at("started").get<std::string>()).value()};
}

// Each queue has one publisher.
void check_order(const Messages& messages, const Ledger& ledger) {
    const auto records = ledger.records();
    for (const auto& [queue, ids] : messages) {
        if (queue.name != "priority" && !ids.empty()) {
            const auto& sent = records.at(queue);
            INFO(to_string(queue));
            CHECK(std::ranges::is_sorted(ids, {},
                                         [&](const auto& id) { return sent.at(id.value()).sent; }));
        }
    }
}

void follow_and_judge(const std::vector<const Broker*>& primary, const Broker& standby) {
    const auto& coordinator = *primary.front();
    Load load(primary, {.bytes_per_second = 3e5, .held = 100});
    RuleTraffic rules(coordinator);
    const char* seed = std::getenv("HOT_BACKUP_SEED");
    std::mt19937 random(seed != nullptr ? std::stoul(seed) : primary.size());
    std::optional<Following> follower;
    std::map<std::string, std::pair<json, RuleTraffic::Ledger>> candidates;
    for (int number = 1; number <= backups; ++number) {
        const auto ledger = rules.step();
        load.resume();
        load.run_for(600);
        // The verdict is that of a restarted broker, which has no transient messages.
        const auto summary = back_up(coordinator, {"--no-transient"});
        if (number >= backups - 1) {
            candidates[summary.at("backup")] = {summary, ledger};
        }
        if (number == backups) {
            REQUIRE_FALSE(
                follower->process().wait_at_most(std::chrono::milliseconds(random() % 1500)));
            std::filesystem::rename(coordinator.repository(),
                                    coordinator.repository().string() + ".lost");
            load.pause();
            break;
        }
        load.run_for(100);
        load.pause();
        if (!follower) {
            follower.emplace(standby, coordinator.repository());
        }
        // Some rounds run to their end, so that the next one is a difference of keys.
        if (number % 3 == 2 || number == backups - 1) {
            follower->await(summary.at("backup"));
        } else {
            const auto ended =
                follower->process().wait_at_most(std::chrono::milliseconds(300 + random() % 1500));
            INFO(follower->process().output());
            REQUIRE_FALSE(ended);
            follower.reset();
        }
    }
    const auto promoted = run_standby(standby, {"promote"});
    INFO(promoted.output << promoted.error_output);
    // A queue that was being deleted may have a record but no files, which is named as a problem.
    REQUIRE(promoted.line("summary").at("state") == "promoted");
    const auto& [summary, ledger] = candidates.at(promoted.line("summary").at("backup"));
    RuleTraffic::check(standby, ledger);

    auto definitions = integration::exported_definitions(standby);
    std::erase_if(definitions.at("queues").get_ref<json::array_t&>(),
                  [](const json& queue) { return queue.at("vhost") == RuleTraffic::vhost; });
    const auto contents = take_contents(standby, definitions);
    CHECK(contents.unavailable == std::vector<std::string>());
    const auto verdict =
        judge(load.ledger().records(), load.pipelines(), contents.messages, standstill_of(summary));
    std::cout << verdict.checks << " checks" << std::endl;
    CHECK(verdict.examples == std::vector<std::string>());
    REQUIRE(verdict.exact());
    CHECK(verdict.checks > 500);
    check_order(contents.messages, load.ledger());
    harness::second_act(standby);
}

}  // namespace

TEST_CASE("a cluster that follows a node of an earlier release has each confirmed message once") {
    skip_without_standby();
    auto options = small_files();
    if (harness::tested_version() >= hot_backup::RabbitmqVersion{4, 0, 0}) {
        options.release = harness::rabbitmq_of_mirrored_queues();
    }
    const Broker primary(options);
    const harness::Cluster standby(3);
    follow_and_judge({&primary}, standby.at(1));
}

TEST_CASE("a node that follows a cluster of three has each confirmed message once") {
    skip_without_standby();
    const harness::Cluster primary(3, small_files());
    const Broker standby;
    follow_and_judge({&primary.at(0), &primary.at(1), &primary.at(2)}, standby);
}

}  // namespace oracle_cases
