// A destination that has its own key, or that another broker uses too.
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/highest_id.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

namespace destination_cases {

using namespace harness;
using namespace schedule_tests;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

CliResult run_beside(const Broker& broker, std::vector<std::string> words, int exit_code = 0) {
    auto options = broker.client_options();
    options.environment["RABBITMQ_NODENAME"] = broker.node();
    words.emplace_back("--json");
    const auto result = run_cli(words, options);
    INFO(words.front() << ": " << result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    return result;
}

void await_copier(const Broker& broker) {
    wait_for("the copier",
             [&] { return broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false"); });
}

void back_up_and_copy(const Broker& broker) {
    REQUIRE(run_now(broker) == "done");
    await_copier(broker);
}

// The first round of a frequent schedule runs `copy`, and later ones append.
void copy_frequently(const Broker& broker, int rounds) {
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    set_hot_backup(broker, "schedule", "@every 1s");
    for (int round = 0; round < rounds; ++round) {
        const auto before = page_of(broker).at("last_copy");
        client.publish("", "orders", std::string(5000, 'x'));
        wait_sparingly("the next copy", [&] {
            const auto copy = page_of(broker).at("last_copy");
            return copy.is_object() && (before.is_null() || copy.at("id") != before.at("id"));
        });
    }
    set_hot_backup(broker, "schedule", "none");
    await_copier(broker);
}

}  // namespace

TEST_CASE("the copies can be encrypted although the repository is not") {
    const TempDir files;
    const std::string copies = files / "copies";
    const std::string key = files / "key";
    const Broker broker({.configuration = "hot_backup.copy_to = " + copies +
                                          "\nhot_backup.copy_to.encryption.key_file = " + key +
                                          "\nhot_backup.copy_to.retention.keep_last = 2\n"});
    // Without its file, nothing is written.
    back_up_and_copy(broker);
    expect_last_failure(broker, "job => copy");
    run_beside(broker, {"copy", "--to", copies}, 1);
    CHECK_FALSE(fs::exists(copies));

    run_beside(broker, {"key", "generate", "--key-file", key});
    for (int round = 0; round < 2; ++round) {
        back_up_and_copy(broker);
    }
    expect_last_failure(broker, "none");
    CHECK_FALSE(fs::exists(broker.repository() / "keys"));
    CHECK(run_cli({"list", "-r", copies}).exit_code == 1);
    CHECK(broker
              .eval(R"({ok, #{<<"total">> := 2}} = rabbit_hot_backup_catalogue:query(
                         {copies, rabbit_hot_backup_settings:copy_to()}, #{kind => page}), ok.)")
              .is_atom("ok"));
    CHECK(run_on(broker, {"check"}).exit_code == 0);
    run_beside(broker, {"copy", "--to", copies});
    CHECK(
        run_beside(broker, {"key", "export"}).line("summary").at("key") ==
        run_beside(broker, {"key", "list", "-r", copies}).line("summary").at("keys")[0].at("key"));

    copy_frequently(broker, 3);
    expect_last_failure(broker, "none");
    CHECK(run_cli({"verify", "--all", "-r", copies, "--key-file", key}).exit_code == 0);
}

TEST_CASE("the schedule's copies go on after another broker has used their IDs") {
    const TempDir files;
    const std::string copies = files / "copies";
    const Broker broker({.configuration = "hot_backup.copy_to = " + copies + '\n'});
    AmqpClient client(broker.amqp_port());
    client.declare_queue("backlog");
    client.publish("", "backlog", std::string(100'000, 'b'));
    // Both repositories then count their IDs from the same one.
    const auto highest = hot_backup::next_backup_id(hot_backup::now() + 1h, {});
    for (const fs::path& place : {broker.repository(), fs::path(copies)}) {
        auto& disk = hot_backup::posix_file_system();
        const auto repository = hot_backup::Repository::open_or_create(disk, place);
        remember_id(repository, hot_backup::Lock(disk, place, "delete"), highest);
    }
    for (int backup = 0; backup < 2; ++backup) {
        run_beside(broker, {"create", "-r", copies, "--compression", "none"});
    }

    back_up_and_copy(broker);
    expect_last_failure(broker, "job => copy");
    copy_frequently(broker, 3);
    expect_last_failure(broker, "none");
    back_up_and_copy(broker);
    expect_last_failure(broker, "none");
    run_beside(broker, {"verify", "--all", "-r", copies});
    CHECK(backups(copies).back().at("backup") == backups(broker.repository()).back().at("backup"));
}

}  // namespace destination_cases
