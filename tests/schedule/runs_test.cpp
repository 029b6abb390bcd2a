// Scheduled backups from hook to hook, what stops them, what is left out and what is caught up.
#include "tests/schedule/runs.hpp"
#include "sidecar/repository/repository.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <ctime>

namespace runs_cases {

using namespace harness;
using namespace integration;
using namespace schedule_tests;
using namespace std::chrono_literals;

namespace {

// It stops the backup, and the hook after it is told.
void check_failing_hook(const Broker& broker, const TempDir& files) {
    const auto listed = backups(broker.repository());
    write_hook(files / "before", "exit 7");
    CHECK(run_now(broker) == "failed");
    CHECK(backups(broker.repository()) == listed);
    expect_last_failure(broker, "before exited with status 7");
    CHECK_THAT(read_file(files / "told"),
               Catch::EndsWith("after failed the hook " + (files / "before").string() +
                               " exited with status 7. Its output is in the broker's "
                               "log. Run it manually as the user that RabbitMQ runs as.\n"));
    // What is well later resolves it.
    write_hook(files / "before", "");
    CHECK(run_now(broker) == "done");
    expect_last_failure(broker, "none");
}

// It is killed with everything that it has started.
void check_hanging_hook(const Broker& broker, const TempDir& files) {
    set(broker, "hook_timeout", "1000");
    write_hook(files / "before", "sleep 1000 & echo $! > " + (files / "child").string() + "; wait");
    CHECK(run_now(broker) == "failed");
    expect_last_failure(broker, "timed out after 1 s");
    const auto child = std::stoi(read_file(files / "child"));
    wait_for("the end of the hook's child", 5s, [&] { return program_name(child) != "sleep"; });
    set(broker, "hook_timeout", "120000");
    write_hook(files / "before", "");
}

void check_lack_of_space(const Broker& broker) {
    const auto listed = backups(broker.repository());
    REQUIRE(listed.size() == 2);
    set(broker, "min_free_space", "1 bsl 60");
    CHECK(run_now(broker) == "failed");
    CHECK(backups(broker.repository()) == listed);
    expect_last_failure(broker, "min_free_space");
    wait_for("the failure in the log", 30s,
             [&] { return broker.log().find("min_free_space requires") != std::string::npos; });

    // The retention goes first, and keeps the last good backup.
    set(broker, "retention", "[{keep_last,1}]");
    CHECK(run_now(broker) == "failed");
    const auto left = backups(broker.repository());
    REQUIRE(left.size() == 1);
    CHECK(left.back()["backup"] == listed.back()["backup"]);
    set(broker, "min_free_space", "0");
    set(broker, "retention", "[{keep_last,2}]");
}

// A backup that does not verify removes nothing.
void check_failing_verification(const Broker& broker, const TempDir& files) {
    REQUIRE(backups(broker.repository()).size() == 2);
    write_file(files / "told", "");
    set(broker, "retention", "[{keep_last,1}]");
    damage_what_is_verified(broker, files / "program");
    CHECK(run_now(broker) == "failed");
    CHECK(backups(broker.repository()).size() == 3);
    expect_last_failure(broker, "job => verify");
    CHECK_THAT(read_file(files / "told"), Catch::Contains("after failed"));
}

// Even a program that ignores SIGTERM.
void check_programs_end_with_plugin(const Broker& broker) {
    wait_for("the end of all jobs", [&] {
        return broker.eval("rabbit_hot_backup_jobs:running() =:= [].").is_atom("true");
    });
    const TempDir files;
    write_hook(files / "program", "trap '' TERM; echo $$ > " + files.path().string() +
                                      "/$1; while :; do sleep 0.1; done");
    set(broker, "executable", "\"" + (files / "program").string() + "\"");
    broker.eval(
        "A = #{user => <<\"somebody\">>}, "
        "[spawn(fun() -> rabbit_hot_backup:prune([], remove, A) end), "
        "spawn(fun() -> rabbit_hot_backup:delete(<<\"latest\">>, A) end), "
        "spawn(fun() -> rabbit_hot_backup:start_verification(<<\"latest\">>, A) end)], ok.");
    std::vector<int> pids;
    for (const auto* name : {"prune", "delete", "verify"}) {
        wait_for(name, 30s, [&] {
            return std::filesystem::exists(files / name) && !read_file(files / name).empty();
        });
        pids.push_back(std::stoi(read_file(files / name)));
    }
    const auto begin = std::chrono::steady_clock::now();
    REQUIRE(broker.eval("application:stop(rabbitmq_hot_backup).").is_atom("ok"));
    CHECK(std::chrono::steady_clock::now() - begin < 15s);
    for (const auto pid : pids) {
        CHECK(program_name(pid).empty());
    }
}

}  // namespace

TEST_CASE("a scheduled backup is verified, older ones go, and hooks are told") {
    const TempDir files;
    write_hook(files / "before",
               "echo \"$HOT_BACKUP_HOOK $HOT_BACKUP_ID\" >> " + (files / "told").string());
    write_hook(files / "after",
               "echo \"$HOT_BACKUP_HOOK $HOT_BACKUP_OUTCOME $HOT_BACKUP_ERROR\" >> " +
                   (files / "told").string() +
                   "\ntest -z \"$HOT_BACKUP_MANIFEST\" || cp \"$HOT_BACKUP_MANIFEST\" " +
                   (files / "manifest").string());
    BrokerOptions options;
    options.configuration = "hot_backup.retention.keep_last = 2\nhot_backup.hook.before = " +
                            (files / "before").string() +
                            "\nhot_backup.hook.after = " + (files / "after").string() +
                            "\nhot_backup.hook.timeout = 2m\n";
    const Broker broker(std::move(options));

    for (int i = 0; i < 3; ++i) {
        REQUIRE(run_now(broker) == "done");
    }
    const auto listed = backups(broker.repository());
    REQUIRE(listed.size() == 2);
    for (const auto& backup : listed) {
        CHECK(backup["verified"]["outcome"] == "intact");
    }
    CHECK(read_file(files / "told") ==
          "before \nafter done \nbefore \nafter done \nbefore \nafter done \n");
    CHECK_THAT(read_file(files / "manifest"),
               Catch::Contains(listed.back()["backup"].get<std::string>()));
    expect_last_failure(broker, "none");

    check_hanging_hook(broker, files);
    check_lack_of_space(broker);
    check_failing_hook(broker, files);
    check_failing_verification(broker, files);
}

TEST_CASE("a repository that another node writes to is waited for, quietly") {
    const TempDir files;
    write_hook(files / "hook", "");
    BrokerOptions options;
    options.configuration = "hot_backup.hook.before = " + (files / "hook").string() +
                            "\nhot_backup.retention.keep_last = 5\n";
    const Broker broker(std::move(options));
    auto& disk = hot_backup::posix_file_system();
    const auto repository = hot_backup::Repository::open_or_create(disk, broker.repository());
    auto other = std::make_unique<hot_backup::Lock>(disk, repository.directory(), "create");

    REQUIRE(broker.eval("rabbit_hot_backup_schedule:run_now().").is_atom("ok"));
    const auto lines_with = [&](const std::string& text) {
        const auto log = broker.log();
        int count = 0;
        for (auto at = log.find(text); at != std::string::npos; at = log.find(text, at + 1)) {
            ++count;
        }
        return count;
    };
    wait_for("the job to wait", 30s, [&] { return lines_with("waiting for the repository") > 0; });
    // It has looked again meanwhile, and again.
    const auto later = std::chrono::steady_clock::now() + 5s;
    wait_for("some seconds", [&] { return std::chrono::steady_clock::now() > later; });
    other.reset();
    wait_for("the run", 90s, [&] { return is_idle(broker); });
    const auto listed = backups(broker.repository());
    REQUIRE(listed.size() == 1);
    CHECK(listed[0]["verified"]["outcome"] == "intact");
    // One job, one line when it begins to wait and one when it goes on.
    CHECK(broker.eval("length([J || #{kind := backup} = J <- rabbit_hot_backup:history()]) =:= 1.")
              .is_atom("true"));
    wait_for("the log", [&] { return lines_with(" resumed") > 0; });
    CHECK(lines_with("waiting for the repository") == 1);
    CHECK(lines_with(" resumed") == 1);
    expect_last_failure(broker, "none");
    // The backup's own log has all of it, the hook first.
    const auto log = run_cli({"show", "-r", broker.repository(), "--list", "log", "--json"}).lines;
    CHECK(log[0]["text"].get<std::string>().find("hook before the backup") == 0);
    CHECK(log[1]["event"] == "wait");
    CHECK(log[2]["event"] == "wait");
}

TEST_CASE("a requested backup is verified and deletes nothing, and programs end with the plugin") {
    BrokerOptions options;
    options.configuration = "hot_backup.retention.keep_last = 1\n";
    const Broker broker(std::move(options));
    for (int i = 0; i < 2; ++i) {
        start_backup(broker, broker.repository());
        wait_for("the verification", 60s, [&] {
            const auto listed = backups(broker.repository());
            return listed.size() == static_cast<std::size_t>(i) + 1 &&
                   listed.back()["verified"].is_object() && is_idle(broker);
        });
        const auto listed = backups(broker.repository());
        REQUIRE(listed.size() == static_cast<std::size_t>(i) + 1);
        CHECK(listed.back().at("verified").at("outcome") == "intact");
    }
    check_programs_end_with_plugin(broker);
}

TEST_CASE("a schedule below a minute waits for slow backups, and not for other checks") {
    const TempDir files;
    write_hook(files / "slow", "sleep 1.5");
    BrokerOptions options;
    options.configuration =
        "hot_backup.schedule = @every 1s\nhot_backup.hook.before = " + (files / "slow").string() +
        "\n";
    const Broker broker(std::move(options));
    const auto wait_for_more = [&](std::size_t more) {
        const auto wanted = backups(broker.repository()).size() + more;
        wait_sparingly("more backups",
                       [&] { return backups(broker.repository()).size() >= wanted; });
    };
    wait_for_more(1);

    // A job in the slot of checks, as a drill would be.
    broker.eval(
        "register(drill, spawn(fun Take() -> "
        "case rabbit_hot_backup_jobs:begin_job(self(), #{kind => drill, repository => <<>>, "
        "backup => <<>>}) of "
        "{ok, Id} -> receive stop -> rabbit_hot_backup_jobs:end_job(self(), Id, done, #{}) end; "
        "_ -> timer:sleep(10), Take() end end)).");
    wait_for("the drill", 60s, [&] {
        return broker
            .eval("[K || #{kind := drill = K} <- rabbit_hot_backup_jobs:running()] =/= [].")
            .is_atom("true");
    });
    wait_for_more(2);
    const auto waiting = backups(broker.repository());
    CHECK_FALSE(waiting.back()["verified"].is_object());
    broker.eval("drill ! stop.");
    wait_sparingly("the backlog to be verified", [&] {
        auto listed = backups(broker.repository());
        listed.resize(waiting.size());
        return std::ranges::all_of(listed, [](auto& one) { return one["verified"].is_object(); });
    });

    set(broker, "retention", "[{keep_last,2}]");
    wait_sparingly("the retention", [&] {
        const auto listed = backups(broker.repository());
        return !listed.empty() && listed.front()["backup"] != waiting.front()["backup"];
    });
    expect_last_failure(broker, "none");
    CHECK_THAT(broker.log(), !Catch::Contains("was skipped"));
}

TEST_CASE("a backup that was missed while the node was down is made at its next start") {
    Broker broker;

    // An orderly stop would make a backup of its own.
    const auto crash = [&] {
        wait_until_idle(broker);
        broker.kill9();
    };
    // No backup at all: nothing was missed, for there is nothing to know it from.
    broker.stop();
    miss_scheduled_backup({&broker});
    broker.start();
    REQUIRE(backups(broker.repository()).empty());

    REQUIRE(wait_until_finished(broker, start_backup(broker, broker.repository())).state == "done");
    crash();
    REQUIRE(backups(broker.repository()).size() == 1);
    miss_scheduled_backup({&broker});
    broker.start();
    wait_for("the missed backup", 60s, [&] { return backups(broker.repository()).size() == 2; });

    // Once.
    crash();
    broker.start();
    wait_until_idle(broker);
    CHECK(backups(broker.repository()).size() == 2);
}

TEST_CASE("a request is answered while the node cannot tell whether it has missed a backup") {
    BrokerOptions options;
    options.configuration = "hot_backup.schedule = 0 0 1 1 *\n";
    const Broker broker(std::move(options));
    REQUIRE(run_now(broker) == "done");
    const auto marker = broker.repository() / "repository.json";
    const auto intact = read_file(marker);
    write_file(marker, "corrupt");
    broker.eval(
        "ok = supervisor:terminate_child(rabbit_hot_backup_sup, rabbit_hot_backup_controller), "
        "{ok, _} = supervisor:restart_child(rabbit_hot_backup_sup, rabbit_hot_backup_controller), "
        "ok.");
    wait_for("the failed listing",
             [&] { return broker.log().find("cannot determine yet") != std::string::npos; });
    CHECK(run_now(broker) == "failed");
    write_file(marker, intact);
    CHECK(run_now(broker) == "done");
}

}  // namespace runs_cases
