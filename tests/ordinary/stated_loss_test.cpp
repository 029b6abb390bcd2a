// "Loses the last N s" is a guarantee. After a plain setup, each seed inflicts one or two faults,
// and loses all machines at three moments: the copy must have all that was confirmed N s before.
//
// The seeds share one broker, and a loss is a snapshot of the copy. All snapshots are read, and
// some are restored with the command that setup has printed.
#include "tests/harness/live_queues.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/copy_snapshot.hpp"
#include "tests/ordinary/site.hpp"
#include "tests/ordinary/troubled_site.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <iostream>
#include <sstream>

namespace stated_loss_cases {
namespace {

using namespace ordinary;
using namespace std::chrono_literals;
using nlohmann::json;
using Clock = std::chrono::steady_clock;
using Bodies = std::set<std::string>;
namespace fs = std::filesystem;

struct Moment {
    fs::path copy;
    json outcome;
    Clock::time_point stated;                          // all that was confirmed before must return
    std::map<std::string, Confirmations> unprocessed;  // by queue
};

std::vector<json> lines_in(const harness::Result& result, const std::string& message_type) {
    std::vector<json> lines;
    std::istringstream output(result.output);
    for (std::string text; std::getline(output, text);) {
        if (auto line = json::parse(text); line.at("message_type") == message_type) {
            lines.push_back(std::move(line));
        }
    }
    return lines;
}

// `asked` is before the answer, so the result is never later than what the answer states.
Clock::time_point time_stated_by(const json& outcome, Clock::time_point asked) {
    const auto& loss = outcome.at("machine_loss_seconds");
    return loss.is_number() ? asked - std::chrono::seconds(loss.get<std::int64_t>())
                            : Clock::time_point::min();
}

class StatedLoss {
public:
    explicit StatedLoss(std::size_t nodes) : site_(nodes) {}

    // The first seed has setup's schedule. The others have more rounds in their time.
    void run_seeds(std::size_t count) {
        await_current_copy();
        for (std::size_t number = 0; number < count; ++number) {
            run_seed(harness::turn() / 2 * count + number, number % 10 == 1);
            if (number == 0) {
                site_.any_node(random_).rabbitmqctl({"set_hot_backup", "schedule", "@every 3s"});
            }
        }
        if (site_.size() > 1) {
            back_up_one_member();
        }
        lose_machines();
        CHECK(compared_ > 20 * moments_);
        std::cout << count << " seeds, " << moments_ << " moments, " << incomplete_reads_
                  << " reads of an incomplete backup, " << restores_ << " restores, " << compared_
                  << " messages\n";
    }

private:
    // Consecutive numbers begin with each kind of fault in turn.
    std::string inflict_faults(std::size_t number) {
        std::vector faults{Fault::clock_step, Fault::near_watermark, Fault::slow_storage,
                           Fault::memory_alarm, Fault::disk_alarm};
        if (site_.size() > 1) {
            faults.insert(faults.begin(), Fault::stopped_member);
        }
        const auto first = faults.at(number % faults.size());
        const auto second = faults.at(random_() % faults.size());
        const auto done = site_.inflict(first, random_);
        return second == first ? done : done + ", " + site_.inflict(second, random_);
    }

    void run_seed(std::size_t number, bool is_restored) {
        random_.seed(harness::seed() + number);
        const auto faults = inflict_faults(number);
        INFO("seed " << number << ": " << faults);
        std::vector moments{take_moment(false)};
        await_rounds(2);
        moments.push_back(take_moment(random_() % 3 == 0));
        site_.heal();
        moments.push_back(take_moment(false));
        await_current_copy();

        std::cout << "seed " << number << ": " << faults << "; stated:";
        for (const auto& moment : moments) {
            std::cout << ' ' << moment.outcome.at("machine_loss_seconds");
            CAPTURE(moment.outcome);
            CHECK(moment.outcome.at("machine_loss_seconds").is_number());
            CHECK(lost(moment, read(moment)) == Bodies());
        }
        std::cout << '\n' << std::flush;
        if (is_restored) {
            CHECK(lost(moments.at(1), restore(moments.at(1))) == Bodies());
        }
        std::ranges::for_each(moments, [](const Moment& moment) { fs::remove_all(moment.copy); });
    }

    // It neither ends the failure of the cluster's backups, nor reduces the stated loss.
    void back_up_one_member() {
        const auto& node = site_.any_node(random_);
        node.eval(R"({ok, _} = rabbit_hot_backup:change_settings(
                                 #{<<"schedule">> => <<"@yearly">>}, #{user => <<"test">>}).)");
        harness::wait_for("a last round",
                          [&] { return site_.run(node, "run-now").exit_code == 0; });
        // Another member's round may have been waiting for that one.
        site_.await_idle_schedule();
        const auto last_of_cluster = Clock::now();
        node.eval(R"(rabbit_hot_backup_monitor:failed(
                       backup, rabbit_hot_backup_protocol:error(failed, "planted")).)");
        const auto created = site_.run(node, "create --this-node");
        CAPTURE(created.error_output, node.end_of_log());
        REQUIRE(created.exit_code == 0);

        const auto least_loss =
            std::chrono::ceil<std::chrono::seconds>(Clock::now() - last_of_cluster);
        const auto verdict = schedule_tests::page_of(node);
        CAPTURE(verdict);
        CHECK(schedule_tests::codes_in(verdict.at("problems")).contains("backup_failing"));
        CHECK(verdict.at("outcome").at("queue_loss_seconds") >= least_loss.count());
    }

    // The control is a claim that nothing is lost, while no copy can end.
    void lose_machines() {
        site_.stall_storage();
        await_confirms();
        await_confirms();
        auto moment = take_moment(false);  // `check` would wait for the storage
        site_.lose_machines();
        moment.copy = site_.copy();
        const auto restored = restore(moment);
        CAPTURE(moment.outcome);
        CHECK(lost(moment, restored) == Bodies());

        moment.stated = Clock::now();
        CHECK(lost(moment, restored) != Bodies());
        CHECK(lost(moment, read(moment)) != Bodies());
    }

    void await_confirms() {
        const auto began = Clock::now();
        harness::wait_for("a new confirm", [&] {
            return std::ranges::any_of(site_.clients().front().unprocessed(),
                                       [&](const auto& message) { return message.second > began; });
        });
    }

    void await_rounds(std::uint64_t rounds) {
        const auto& node = site_.any_node(random_);
        const auto wanted = TroubledSite::rounds_of(node) + rounds;
        await_sparingly("the next rounds", [&] { return TroubledSite::rounds_of(node) >= wanted; });
    }

    // Backups and copies continue after every fault, and the figure returns to seconds.
    void await_current_copy() {
        const auto began = Clock::now();
        const auto& node = site_.any_node(random_);
        json verdict;
        try {
            await_sparingly("a current copy", [&] {
                const auto asked = Clock::now();
                verdict = schedule_tests::page_of(node);
                return time_stated_by(verdict.at("outcome"), asked) > began;
            });
        } catch (const hot_backup::Error& error) {
            FAIL(error.what() << '\n' << verdict.dump(1) << '\n' << node.end_of_log());
        }
    }

    static void await_sparingly(const std::string& what, const std::function<bool()>& condition) {
        auto next = Clock::now();
        harness::wait_for(what, [&] {
            const bool is_time = Clock::now() >= next;
            const bool holds = is_time && condition();
            next = is_time ? Clock::now() + 700ms : next;
            return holds;
        });
    }

    json outcome_of_check(const harness::Broker& node) const {
        return lines_in(site_.run(node, "check --json"), "summary").at(0).at("outcome");
    }

    // That of `rabbitmqctl` and the metrics, which are about one node.
    static Clock::time_point time_stated_by_record(const harness::Broker& node) {
        const auto asked = Clock::now();
        const auto age = node.eval(
            "{copied, _, Point} = rabbit_hot_backup_last_copy:read(), "
            "rabbit_hot_backup_last_copy:age(Point).");
        return asked - std::chrono::milliseconds(age.as_unsigned().value());
    }

    // A copy that ends between the verdict and the snapshot would hide a wrong figure.
    Moment take_moment(bool asks_check) {
        const auto& node = site_.any_node(random_);
        Moment moment;
        moment.copy = site_.copy().parent_path() / ("moment-" + std::to_string(++moments_));
        for (int attempts = 3; attempts > 0; --attempts) {
            const auto before = names_below(site_.copy() / "manifests");
            const auto asked = Clock::now();
            moment.outcome =
                asks_check ? outcome_of_check(node) : schedule_tests::page_of(node).at("outcome");
            moment.stated = time_stated_by(moment.outcome, asked);
            if (site_.size() == 1) {
                moment.stated = std::max(moment.stated, time_stated_by_record(node));
            }
            take_snapshot(site_.copy(), moment.copy);
            if (names_below(moment.copy / "manifests") == before) {
                break;
            }
        }
        for (auto& client : site_.clients()) {
            moment.unprocessed[client.queue()] = client.unprocessed();
        }
        return moment;
    }

    Bodies lost(const Moment& moment, const Bodies& returned) {
        Bodies missing;
        for (const auto& [queue, messages] : moment.unprocessed) {
            for (const auto& [body, confirmed] : messages) {
                compared_ += confirmed < moment.stated ? 1U : 0U;
                if (confirmed < moment.stated && !returned.contains(body)) {
                    missing.insert(body);
                }
            }
        }
        return missing;
    }

    // Where an operator turns if `latest` reports that it is incomplete, and only then.
    std::string last_complete_backup(const Moment& moment) const {
        std::string id;
        for (const auto& backup :
             lines_of_command(replacement_, "list -r " + moment.copy.string(), "summary")) {
            const bool has_all_nodes = backup.contains("parts") || site_.size() == 1;
            if (has_all_nodes && backup.at("verdict") == "good") {
                id = backup.at("backup");
            }
        }
        return id;
    }

    Bodies read(const Moment& moment) {
        Bodies found;
        const auto add = [&](const std::string& backup, const std::string& queue) {
            const auto result =
                type_command(replacement_, "messages " + backup + " --json --queue " + queue +
                                               " -r " + moment.copy.string());
            for (const auto& message : lines_in(result, "message")) {
                found.insert(message.at("body").get<std::string>());
            }
            return result.exit_code == 0;
        };
        for (const auto& client : site_.clients()) {
            if (!add("latest", client.queue())) {
                ++incomplete_reads_;
                CHECK(add(last_complete_backup(moment), client.queue()));
            }
        }
        return found;
    }

    Bodies restore(const Moment& moment) {
        ++restores_;
        auto command = site_.recovery_command();
        const std::string original = site_.copy();
        command.replace(command.find(original), original.size(), moment.copy);
        const auto result = run_in_shell(replacement_, command + " --rehearse");
        CAPTURE(result.output, result.error_output);
        if (result.exit_code != 0) {
            const auto complete = last_complete_backup(moment);
            CHECK_THAT(result.output + result.error_output, Catch::Contains(complete));
            for (const auto& client : site_.clients()) {
                lines_of_command(replacement_,
                                 "restore " + complete + " --missing --into " +
                                     replacement_.node() + " --queue " + client.queue() + " -r " +
                                     moment.copy.string(),
                                 "summary");
            }
        }
        return take_all();
    }

    // Leaves the replacement without queues.
    Bodies take_all() {
        Bodies found;
        for (const auto& client : site_.clients()) {
            harness::AmqpClient consumer(replacement_.amqp_port());
            auto left = *harness::wait_for("the restored queue " + client.queue(), [&] {
                return harness::depth_of(replacement_, client.queue());
            });
            consumer.consume(client.queue(), 0);
            for (; left > 0; --left) {
                found.insert(consumer.next_delivery(harness::default_deadline).value().body);
            }
            harness::AmqpClient(replacement_.amqp_port()).delete_queue(client.queue());
        }
        return found;
    }

    TroubledSite site_;
    harness::Broker replacement_;
    std::mt19937 random_{harness::seed()};
    std::size_t moments_ = 0;
    std::size_t incomplete_reads_ = 0;
    std::size_t restores_ = 0;
    std::size_t compared_ = 0;
};

}  // namespace

TEST_CASE("a node's copy has all that was confirmed before the stated time", in_turn(0, 2)) {
    harness::skip_without_undo_log();  // the same releases cannot back up transient messages
    StatedLoss(1).run_seeds(harness::is_soak() ? 20 : 5);
}

TEST_CASE("a cluster's copy has all that was confirmed before the stated time", in_turn(1, 2)) {
    harness::skip_without_undo_log();
    StatedLoss(3).run_seeds(harness::is_soak() ? 30 : 2);
}

}  // namespace stated_loss_cases
