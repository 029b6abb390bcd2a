// The edges of the message log: standbys, streams, queues that are no longer logged, and corrupt
// slices.
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/wait.hpp"
#include "tests/replay/logged_queue.hpp"

#include <catch2/catch.hpp>

namespace limits_cases {

using namespace replay_tests;
using hot_backup::now;

TEST_CASE("a standby logs nothing until it is promoted") {
    site().back_up();
    const std::string key = site().directory() / "key";
    const harness::Broker standby(
        {.configuration =
             "hot_backup.message_log.queues = .\nhot_backup.encryption.key_file = " + key +
             "\nhot_backup.standby.repository = " + site().front().repository().string() + "\n"});
    harness::wait_for("the standby", patience, [&] {
        return standby.eval("map_get(backup, rabbit_hot_backup_standby_state:summary()) =/= <<>>.")
            .is_atom("true");
    });
    standby.eval("rabbit_hot_backup_log_control:refresh().");
    CHECK_FALSE(exists(standby.data_directory() / "rabbitmq_metadata/hot_backup_spool"));
    const auto promotion =
        harness::run_cli({"standby", "promote", "--into", standby.node(), "--key-file", key},
                         standby.client_options(), patience);
    INFO(promotion.error_output);
    REQUIRE(promotion.exit_code == 0);
    harness::await_message_log(standby, "#{problem := none}");
    harness::second_act(standby);
}

TEST_CASE("what a stream's retention removed between two backups is a gap") {
    LoggedQueue stream("stream", {{"x-max-length-bytes", {20'000}},
                                  {"x-stream-max-segment-size-bytes", {10'000}}});
    stream.publish(3);
    site().back_up();
    stream.check(stream.printed());
    const auto start = now();
    harness::wait_for("the stream's retention", patience, [&] {
        for (int segment = 0; segment < 10; ++segment) {
            stream.publish(1, std::string(11'000, '.'));
        }
        site().back_up();
        return stream.printed().bodies.size() < stream.ledger.size();
    });
    stream.check(stream.printed(), Interval{start, now()});
    stream.remove();
}

TEST_CASE("a queue that is no longer logged is searched in all backups, without a gap") {
    auto queues = both_types();
    const auto back_up_with = [&](const std::string& pattern) {
        site().set("message_log.queues", pattern);
        site().await_status("#{pattern := <<\"" + pattern + "\">>}");
        for (auto& queue : queues) {
            queue.publish(3);
        }
        site().back_up();
    };
    traffic(queues);
    back_up_with("^log[.]");
    for (int backup = 0; backup < 4; ++backup) {
        back_up_with("^other");
    }
    const auto check_search = [&] {
        for (const auto& queue : queues) {
            const auto found = site().run({"search", queue.name + " #", "--queue", queue.name});
            CHECK(found.line("summary").at("messages") == queue.ledger.size());
        }
    };
    check_search();
    back_up_with("^log[.]");
    site().back_up();
    check_search();
}

TEST_CASE("--as-of fails if no backup has the log up to that time") {
    LoggedQueue queue("quorum");
    queue.publish(3);
    site().back_up();
    queue.publish(3);
    const auto time = moment();
    const auto lost = site().back_up();
    queue.check(queue.printed({"--as-of", time}));
    queue.remove();
    site().roll_over();
    site().back_up();
    site().run({"delete", lost, "--force", "--retry-lock", "3min"});
    const auto replay = queue.printed({"--as-of", time});
    CHECK(replay.exit_code == 1);
    CHECK(replay.bodies.empty());
    CHECK_THAT(replay.report, Catch::Contains("no backup has its complete log"));
}

TEST_CASE("messages that entered in a gap and were waiting at --since are reported") {
    LoggedQueue queue("quorum");
    site().back_up();
    queue.publish(3);
    const auto lost = site().back_up();
    queue.publish(3);
    const auto time = moment();
    queue.publish(3);
    queue.remove();
    site().roll_over();
    site().back_up();
    queue.check(queue.printed({"--since", time}));
    site().run({"delete", lost, "--force", "--retry-lock", "3min"});
    const auto replay = queue.printed({"--since", time});
    CHECK(replay.exit_code == 1);
    CHECK_THAT(replay.report, Catch::Contains("its contents at --since are unknown"));
}

TEST_CASE("a corrupt slice is reported with status 3, and the others are replayed") {
    auto queues = both_types();
    traffic(queues);
    site().back_up();
    auto intact = queues;
    traffic(queues);
    const auto lost = site().back_up();
    for (std::size_t type = 0; type < queues.size(); ++type) {
        for (const auto& body : queues[type].pass()) {
            intact[type].ledger.push_back({body, {}});
        }
    }
    site().roll_over();
    site().back_up({"--full"});
    const auto copy = site().directory() / "damaged";
    std::filesystem::copy(site().front().repository(), copy,
                          std::filesystem::copy_options::recursive);
    for (const auto& file : std::filesystem::recursive_directory_iterator(copy / "packs")) {
        if (file.is_regular_file() && file.path().string().find(lost) != std::string::npos) {
            harness::write_file(file, std::string(file.file_size(), 'x'));
        }
    }
    for (const auto& queue : intact) {
        const auto replay = queue.printed({"--repository", copy});
        INFO(replay.report);
        CHECK(replay.exit_code == 3);
        CHECK(std::ranges::all_of(queue.ledger, [&](const Entry& entry) {
            return std::ranges::count(replay.bodies, entry.body) == 1;
        }));
        CHECK((queue.type == "quorum" || !replay.gaps.empty()));
    }
}

}  // namespace limits_cases
