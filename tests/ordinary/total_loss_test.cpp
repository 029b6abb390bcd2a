// At any moment, the off-site copy gives back what the ledgers had at the time that the verdict
// states, unless it was processed since. The site ends without one node.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/copy_snapshot.hpp"
#include "tests/ordinary/replacement.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <iostream>

namespace total_loss_cases {
namespace {

using namespace ordinary;
using harness::Broker;
using hot_backup::Timestamp;
using nlohmann::json;
using schedule_tests::Codes;
using schedule_tests::stated_time;
namespace fs = std::filesystem;

// Without the ages, which change between two requests.
json essence_of(const json& verdict) {
    return {verdict.at("verdict"), schedule_tests::codes_in(verdict.at("problems")),
            verdict.at("last_backup"), verdict.at("last_copy")};
}

bool has_problem(const json& verdict, const std::string& code) {
    return schedule_tests::codes_in(verdict.at("problems")).contains(code);
}

class TotalLoss {
protected:
    void healthy_round() {
        const auto began = hot_backup::now();
        const auto verdict = round(0);
        CAPTURE(verdict);
        CHECK(stated_time(verdict) > began);
        auto codes = schedule_tests::codes_in(verdict.at("problems"));
        codes.erase("copy_on_same_disk");  // without root, there is no second disk
        CHECK(codes == Codes());
    }

    // The copy must not become younger while a part cannot reach it.
    void round_without_copy(int exit_code, const std::string& problem) {
        const auto began = hot_backup::now();
        const auto verdict = round(exit_code);
        CAPTURE(verdict);
        CHECK(stated_time(verdict) < began);
        CHECK(has_problem(verdict, problem));
        if (problem == "member_down") {
            CHECK(verdict["outcome"]["messages_total"].is_null());
            CHECK_THAT(verdict["outcome"]["lines"].dump(), Catch::Contains("on missing nodes"));
        }
    }

    void miss_one_round(Broker& node) {
        take_down(node, Site::Ending::clean_stop);
        round_without_copy(0, "member_down");
        site.bring_up(node);
    }

    void restart_one() {
        miss_one_round(site.any_node());
        healthy_round();
    }

    void lose_destination(const std::vector<Broker*>& nodes) {
        std::ranges::for_each(nodes, [&](const Broker* node) { unmount_on(*node); });
        round_without_copy(1, "copy_failing");
        round_without_copy(1, "copy_failing");
        for (const auto* node : nodes) {
            set_program(*node, harness::cli_path());
        }
        healthy_round();
    }

    // The copy lacks its part first because it is down, and then because it cannot copy.
    void restart_one_without_destination() {
        auto& node = site.any_node();
        miss_one_round(node);
        lose_destination({&node});
    }

    // Each turn has one of these. All end with a healthy round.
    void disturb() {
        constexpr std::size_t turns = 4;
        if (harness::has_turn(0, turns)) {
            std::cout << "one node cannot reach the destination\n";
            lose_destination({&site.any_node()});
        }
        if (harness::has_turn(1, turns)) {
            std::cout << "a node misses a round, and returns without the destination\n";
            restart_one_without_destination();
        }
        if (harness::has_turn(2, turns)) {
            std::cout << "no node can reach the destination\n";
            lose_destination(running_nodes());
        }
        if (harness::has_turn(3, turns)) {
            std::cout << "the leaders change after a surge, and a node misses a round\n";
            site.live_through({Routine::surge, Routine::rollover, Routine::leader_change});
            healthy_round();
            restart_one();
        }
    }

    // It dies between a backup and its copy.
    void lose_node() {
        auto& node = site.any_node();
        unmount_on(node);
        round_without_copy(1, "copy_failing");
        take_down(node, Site::Ending::power_cut);
        fs::remove_all(node.repository());
        round_without_copy(0, "member_down");
    }

    std::vector<Broker*> running_nodes() {
        std::vector<Broker*> nodes;
        for (std::size_t number = 0; number < site.nodes().size(); ++number) {
            if (site.nodes().at(number).running()) {
                nodes.push_back(&site.nodes().at(number));
            }
        }
        return nodes;
    }

    Site& site = shared_site();
    Replacement replacement{site, Recipe::of_manual};
    std::size_t moments_per_round = 1;
    std::size_t moments = 0;
    std::size_t incomplete_moments = 0;  // at which the newest backup lacked a part
    std::size_t compared_messages = 0;

private:
    struct Moment {
        json verdict;
        fs::path snapshot;
        Holdings unprocessed;
    };

    static void set_program(const Broker& node, const std::string& path) {
        node.eval("application:set_env(rabbitmq_hot_backup, executable, \"" + path + "\").");
    }

    // The nodes share their mounts, so this node's program is sent to a path that does not exist.
    void unmount_on(const Broker& node) const {
        const auto from = copy_.string();
        schedule_tests::intercept_programs(node, node.directory() / "unmounted",
                                           "request=$(printf %s \"$request\" | sed 's|" + from +
                                               '|' + from + "-unmounted/copies|g')");
    }

    void take_down(Broker& node, Site::Ending ending) {
        auto unaffected = site.applications();
        std::erase_if(unaffected, [&](const Application* one) { return one->lives_on(node); });
        site.take_down(node, ending);
        for (auto* application : unaffected) {
            application->connect(site.any_node());
        }
    }

    // Returns the verdict after the round, which is also its last moment.
    json round(int exit_code) {
        site.live_through({});
        const auto settled = holdings_of(site, &Application::settled_backlog);
        ledgers_[hot_backup::now()] = settled;

        auto running = std::async(std::launch::async, type_command, std::cref(site.any_node()),
                                  std::string("run-now"));
        std::vector<Moment> taken;
        while (taken.size() + 1 < moments_per_round) {
            const auto verdict = schedule_tests::page_of(site.any_node());
            await_changes(site.dice().below(12), running);
            taken.push_back(take_moment(verdict));
        }
        const auto result = running.get();
        INFO(result.output << result.error_output);
        CHECK(result.exit_code == exit_code);
        taken.push_back(take_moment(common_verdict()));
        for (const auto& moment : taken) {
            recover(moment);
        }
        return taken.back().verdict;
    }

    // Counting changes, and not time, puts the moments where the nodes write.
    void await_changes(std::size_t changes, const std::future<harness::Result>& running) const {
        auto names = names_below(copy_);
        while (changes > 0 &&
               running.wait_for(std::chrono::milliseconds(20)) == std::future_status::timeout) {
            const auto earlier = std::exchange(names, names_below(copy_));
            if (names != earlier) {
                --changes;
            }
        }
    }

    // A retry or the hourly schedule can change the verdict between two requests.
    json common_verdict() {
        json verdict;
        harness::wait_for("the same verdict on all nodes", [&] {
            std::set<json> essences;
            for (const auto* node : running_nodes()) {
                verdict = schedule_tests::page_of(*node);
                essences.insert(essence_of(verdict));
            }
            UNSCOPED_INFO(json(essences));
            return essences.size() == 1;
        });
        return verdict;
    }

    Moment take_moment(const json& verdict) {
        const auto snapshot = site.nodes().offsite() / ("moment-" + std::to_string(++moments));
        take_snapshot(copy_, snapshot);
        return {verdict, snapshot, holdings_of(site, &Application::outstanding)};
    }

    void recover(const Moment& moment) {
        CAPTURE(moment.snapshot, moment.verdict);
        // The stated time goes back a round if the node that copied last stops. The copy does not.
        newest_stated_ = std::max(newest_stated_, stated_time(moment.verdict));
        const auto later = ledgers_.upper_bound(newest_stated_);
        REQUIRE(later != ledgers_.begin());
        compared_messages += replacement.check_recovery(moment.snapshot, std::prev(later)->second,
                                                        moment.unprocessed);
        const auto listed =
            lines_of_command(site.any_node(), "list -r " + moment.snapshot.string(), "summary");
        if (listed.back().contains("absent_parts")) {
            ++incomplete_moments;
        }
        fs::remove_all(moment.snapshot);
    }

    fs::path copy_ = site.nodes().offsite() / "copies";
    std::map<Timestamp, Holdings> ledgers_;  // just before each round
    Timestamp newest_stated_;
};

}  // namespace

TEST_CASE_METHOD(TotalLoss, "the copy alone restores all that the verdict states", "[total_loss]") {
    CAPTURE(harness::seed());
    REQUIRE(site.nodes().size() == 3);
    healthy_round();
    moments_per_round = harness::is_soak() ? 6 : 2;
    disturb();
    lose_node();
    while (harness::is_soak() && moments < 100) {
        moments_per_round = std::min(moments_per_round, 100 - moments);
        round_without_copy(0, "member_down");
    }
    CHECK(incomplete_moments > 0);
    CHECK(compared_messages > 100 * moments);
    std::cout << moments << " moments, " << incomplete_moments << " with an absent part, "
              << replacement.restores() << " restores, " << compared_messages << " messages\n";
}

}  // namespace total_loss_cases
