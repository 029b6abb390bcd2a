// The copies of a frequent schedule: they append, skip what is unchanged, and survive whatever
// happens to the destination.
#include "sidecar/repository/lock.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/schedule/frequent_copies.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"
#include "tests/schedule/webhook.hpp"

#include <catch2/catch.hpp>

#include <future>
#include <sstream>
#include <thread>

namespace frequent_copy_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using namespace std::chrono_literals;
using hot_backup::now;
namespace fs = std::filesystem;

std::set<fs::path> files_in(const fs::path& directory) {
    std::set<fs::path> files;
    for (const auto& entry : fs::directory_iterator(directory)) {
        if (entry.path().extension() == ".manifest" || entry.path().extension() == ".pack") {
            files.insert(entry.path());
        }
    }
    return files;
}

// The queues may still write their files, and every fifth minute has a copy.
void await_rounds_without_copy(const Broker& node, const fs::path& copies) {
    wait_for("three rounds without a copy", [&] {
        const auto before = files_in(copies / "manifests");
        for (int round = 0; round < 3; ++round) {
            await_current_copy(node);
        }
        return files_in(copies / "manifests") == before;
    });
}

struct Site {
    TempDir files;
    fs::path copies = files / "copies";
    Broker node{{.configuration = frequent_to(copies)}};
};

// Each case begins after the first upkeep, with a chain of appends.
struct Frequent {
    Frequent() {
        publish_and_copy(node, "first", 2);
        await_idle_copier(node);
    }
    Frequent(const Frequent&) = delete;
    Frequent& operator=(const Frequent&) = delete;
    ~Frequent() { set(node, "executable", '"' + cli_path().string() + '"'); }

    static Site& site() {
        static Site shared;
        return shared;
    }

    std::string jobs_of_copy() const {
        return erlang::to_string(
            node.eval("[Id || #{kind := copy, id := Id} <- rabbit_hot_backup:history()]."), 4000);
    }
    std::string lines_of_plugin() const {
        std::istringstream log(node.log());
        std::string lines;
        for (std::string line; std::getline(log, line);) {
            lines += line.find("Hot backup:") == std::string::npos ? "" : line + '\n';
        }
        return lines;
    }
    std::set<fs::path> copied() const { return files_in(copies / "manifests"); }
    bool is_newest_intact() const {
        return run_cli({"verify", "latest", "-r", copies}).exit_code == 0;
    }
    bool has_problem(const char* code) const {
        return codes_in(page_of(node).at("problems")).contains(code);
    }
    // The script runs before each of the node's programs.
    void intercept(const std::string& script) const {
        intercept_programs(node, site().files / "program", script);
    }

    Broker& node = site().node;
    const fs::path& copies = site().copies;
};

}  // namespace

TEST_CASE_METHOD(Frequent, "healthy rounds add no job, log line or repeated notification") {
    const Webhook webhook;
    set(node, "notify_on", "always");
    set(node, "notify_url", '"' + webhook.origin() + "/\"");
    // RabbitMQ 3.8 writes its log late.
    wait_for("the first backup's line",
             [&] { return lines_of_plugin().find(" completed") != std::string::npos; });
    const auto jobs = jobs_of_copy();
    const auto logged = lines_of_plugin();
    const auto before = copied().size();
    const auto began = now();
    publish_and_copy(node, "healthy", 6);
    set(node, "notify_url", "none");

    CHECK(copied().size() >= before + 6);
    CHECK(is_newest_intact());
    CHECK(jobs_of_copy() == jobs);
    CHECK(lines_of_plugin() == logged);
    CHECK(std::cmp_less_equal(webhook.received().size(), 1 + (now() - began) / 55s));
}

TEST_CASE_METHOD(Frequent, "an unchanged broker is not copied, and its next purge can be undone") {
    skip_without_undo_log();
    publish_and_copy(node, "idle", 3);
    await_rounds_without_copy(node, copies);
    CHECK_FALSE(has_problem("copy_overdue"));

    AmqpClient(node.amqp_port()).purge_queue("idle");
    await_current_copy(node);
    const auto undone = run_on(node, {"undo", "idle", "--no-backup", "-r", copies});
    CAPTURE(undone.output);
    CHECK(undone.exit_code == 0);
    await_depth(node, "idle", 3);
}

TEST_CASE("with Mnesia, an unchanged broker is not copied, but a change in memory is") {
    skip_without_store("mnesia");
    const TempDir files;
    const auto copies = files / "copies";
    const Broker node({.configuration = frequent_to(copies), .metadata_store = "mnesia"});
    publish_and_copy(node, "idle", 1);
    await_rounds_without_copy(node, copies);

    // Mnesia writes no file for a non-durable exchange.
    const auto before = files_in(copies / "manifests");
    AmqpClient(node.amqp_port()).declare_exchange("transient", "direct", {.durable = false});
    await_current_copy(node);
    CHECK(files_in(copies / "manifests") != before);
}

TEST_CASE_METHOD(Frequent,
                 "after an outage the newest backup is copied first, and the rest by run-now") {
    const auto away = site().files / "away";
    fs::rename(copies, away);
    AmqpClient client(node.amqp_port());
    client.publish("", "first", "at the start of the outage");
    wait_sparingly("the warning", [&] { return has_problem("copy_failing"); });
    const auto before = backups(node.repository()).size();
    wait_for("four backups", [&] {
        client.publish("", "first", "during the outage");
        return backups(node.repository()).size() >= before + 4;
    });
    const std::string missed = backups(node.repository()).at(before).at("backup");
    const auto manifest = copies / "manifests" / (missed + ".manifest");
    CHECK(page_of(node).at("last_copy").is_null());

    fs::rename(away, copies);
    await_current_copy(node);
    wait_sparingly("the end of the warning", [&] { return !has_problem("copy_failing"); });
    CHECK_FALSE(fs::exists(manifest));
    REQUIRE(run_now(node) == "done");
    wait_for("the missed backup", [&] { return fs::exists(manifest); });
}

TEST_CASE_METHOD(Frequent, "a copy that another program has deleted is not built upon") {
    set_hot_backup(node, "schedule", "@every 30s");
    await_idle_copier(node);
    for (const auto& manifest : copied()) {
        REQUIRE(run_cli({"delete", manifest.stem(), "-r", copies, "--yes"}).exit_code == 0);
    }
    set_hot_backup(node, "schedule", "@every 1s");
    publish_and_copy(node, "first", 1);
    CHECK(is_newest_intact());
}

TEST_CASE_METHOD(Frequent, "once check has missed the newest copy, no view counts from it") {
    publish_and_copy(node, "first", 1);
    set_hot_backup(node, "schedule", "@yearly");
    await_idle_copier(node);
    const auto newest = copied().rbegin()->stem().string();
    REQUIRE(run_cli({"delete", newest, "-r", copies, "--yes"}).exit_code == 0);
    const auto remaining = copied().rbegin()->stem().string();

    run_on(node, {"check"});
    CHECK(page_of(node).at("last_copy").at("id") == remaining);
    CHECK(node.eval("#{last_copy := #{backup := Id}} = rabbit_hot_backup_overview:status(), Id.") ==
          erlang::binary(remaining));

    set_hot_backup(node, "schedule", "@every 1s");
    wait_for("a new copy", [&] { return copied().rbegin()->stem() > newest; });
}

// docs/backup.md, "Delete backups".
TEST_CASE_METHOD(Frequent, "a deleted copy is not copied again, and its backup can be deleted") {
    const auto manifest = *copied().rbegin();
    const auto delete_from = [&](const fs::path& location) {
        const auto deleted = run_cli({"delete", manifest.stem(), "--repository", location});
        CAPTURE(location, deleted.output, deleted.error_output);
        REQUIRE(deleted.exit_code == 0);
    };
    // The newest backup is always copied, and only an upkeep records the appended ones.
    publish_and_copy(node, "first", 1);
    REQUIRE(run_now(node) == "done");
    await_idle_copier(node);

    delete_from(copies);
    publish_and_copy(node, "first", 1);
    REQUIRE(run_now(node) == "done");
    await_idle_copier(node);
    REQUIRE(fs::exists(node.repository() / "manifests" / manifest.filename()));
    CHECK_FALSE(fs::exists(manifest));

    delete_from(node.repository());
    publish_and_copy(node, "first", 1);
    CHECK(is_newest_intact());
}

TEST_CASE_METHOD(Frequent, "the upkeep repairs packs that were deleted or corrupted") {
    set(node, "copy_upkeep_interval", "5000");
    REQUIRE(run_now(node) == "done");
    const auto newest_before = copied().rbegin()->filename();
    publish_and_copy(node, "damaged", 1);
    const bool is_deleted = GENERATE(true, false);
    CAPTURE(is_deleted);
    for (const auto& pack : files_in(copies / "packs")) {
        if (is_deleted) {
            fs::remove(pack);
        } else if (pack.filename() > newest_before) {
            write_file(pack, std::string(fs::file_size(pack), 'x'));
        }
    }
    // This test must not verify, because the record of the damage would tell the node.
    const auto is_restorable = [&] {
        const auto snapshot = site().files / "snapshot";
        fs::remove_all(snapshot);
        std::error_code is_changing;
        fs::copy(copies, snapshot, fs::copy_options::recursive, is_changing);
        return !is_changing &&
               run_cli({"verify", is_deleted ? "--all" : "latest", "-r", snapshot}).exit_code == 0;
    };
    AmqpClient client(node.amqp_port());
    wait_sparingly("the repair", [&] {
        client.publish("", "first", "meanwhile");
        return is_restorable();
    });
    wait_sparingly("the end of the warning", [&] { return !has_problem("copy_failing"); });
    node.eval("application:unset_env(rabbitmq_hot_backup, copy_upkeep_interval).");
}

TEST_CASE_METHOD(Frequent, "a slow link stretches the interval") {
    intercept("[ \"$1\" != append-copies ] || sleep 4");
    publish_and_copy(node, "slow", 2);
    const auto before = backups(node.repository()).size();
    const auto began = now();
    AmqpClient client(node.amqp_port());
    while (now() < began + 12s) {
        client.publish("", "slow", "more");
    }
    CHECK(backups(node.repository()).size() - before <= 7);
    CHECK_FALSE(has_problem("backup_failing"));
}

TEST_CASE_METHOD(Frequent, "a user's job waits for that of the schedule") {
    intercept("[ \"$1\" != verify ] || sleep 1");
    const auto [slot, start] = GENERATE(table<std::string, std::string>(
        {{"backup", "rabbit_hot_backup:start_backup(#{})"},
         {"check", R"(rabbit_hot_backup:start_verification(<<"latest">>, #{user => <<"me">>}))"}}));
    const auto await_slot = "Await = fun Again() -> case rabbit_hot_backup_jobs:running_in(" +
                            slot +
                            ") of none -> timer:sleep(1), Again(); _ -> ok end end, Await(), ";
    CHECK(node.eval(await_slot + "element(1, " + start + ").", 1min).is_atom("ok"));
}

TEST_CASE_METHOD(Frequent, "create waits for a scheduled backup, and for the lock") {
    // The scheduled backup cannot end before the lock is released.
    auto lock = hot_backup::wait_for_lock(
        hot_backup::posix_file_system(), node.repository(), "prune", 1min,
        [](auto pause, const auto&) { std::this_thread::sleep_for(pause / 20); });
    wait_for("a backup that waits for the lock", [&] {
        return node
            .eval(R"(case rabbit_hot_backup_jobs:current() of
                #{phase := <<"waiting", _/binary>>} -> true; _ -> false end.)")
            .is_atom("true");
    });
    auto created =
        std::async(std::launch::async, [&] { return create_backup(node, node.repository()); });
    CHECK(created.wait_for(2s) == std::future_status::timeout);
    node.eval("rabbit_hot_backup:cancel().");
    CHECK(created.wait_for(2s) == std::future_status::timeout);
    lock.reset();
    const auto result = created.get();
    INFO(result.output << result.error_output);
    CHECK(result.exit_code == 0);
}

TEST_CASE("create waits for the scheduled backup of a cluster, on any member") {
    const Cluster cluster(2, {.configuration = frequent()});
    for (std::size_t attempt = 0; attempt < 6; ++attempt) {
        const auto& member = cluster.at(attempt % cluster.size());
        wait_for("a scheduled backup",
                 [&] { return !member.eval("rabbit_hot_backup_jobs:current().").is_atom("none"); });
        const auto result = member.shell("rabbitmq-hot-backup create", 2min);
        INFO(result.output << result.error_output);
        CHECK(result.exit_code == 0);
    }
}

}  // namespace frequent_copy_cases
