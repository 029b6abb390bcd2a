// hot_backup.copy_to: scheduled backups elsewhere, and what comes of a place that fails.
#include "sidecar/repository/repository.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace copies_cases {

using namespace harness;
using namespace integration;
using namespace schedule_tests;
using namespace std::chrono_literals;

namespace {

std::string id_of(const nlohmann::json& backup) {
    return backup["backup"];
}

void wait_for_copies(const std::filesystem::path& directory, std::vector<std::string> ids) {
    wait_for("the copies", 60s, [&] {
        std::vector<std::string> there;
        for (const auto& backup : backups(directory)) {
            there.push_back(id_of(backup));
        }
        return there == ids;
    });
}

// It is reported, and retention deletes nothing.
void check_damaged_copy(const Broker& broker, const TempDir& files) {
    const auto intact = backups(files / "copies");
    REQUIRE(intact.back().at("verified").is_object());

    intercept_programs(broker, files / "program",
                       "case \"$*\" in *verify*/copies*) truncate -s 100 '" +
                           (files / "copies").string() + "'/packs/*.pack;; esac");
    REQUIRE(run_now(broker) == "done");
    expect_last_failure(broker, "reason => damaged");
    CHECK(backups(files / "copies").size() == intact.size() + 1);
    CHECK(
        broker.eval("{ok, #{copy_check := {_, Good}}} = rabbit_hot_backup_monitor:metrics(), Good.")
            .is_atom("false"));
    // The corrupt copy is not reported as the newest one.
    CHECK(broker
              .eval("{copied, Id, _} = rabbit_hot_backup_last_copy:read(), Id =:= <<\"" +
                    id_of(intact.back()) + "\">>.")
              .is_atom("true"));
}

// It is a failure soon.
void check_silent_directory(const Broker& broker, const TempDir& files) {
    const auto copies = (files / "silent").string();
    intercept_programs(broker, files / "silent-program",
                       "[ \"$*\" != 'list " + copies + "' ] || exec sleep 1000");
    set(broker, "copy_to", "\"" + copies + "\"");
    REQUIRE(run_now(broker) == "done");
    wait_for("the failure", 30s,
             [&] { return last_failure(broker).find("is not responding") != std::string::npos; });
    wait_for("the log", [&] {
        return broker.log().find("the scheduled copy failed: " + copies) != std::string::npos;
    });
    CHECK_FALSE(std::filesystem::exists(copies));

    // A request for the list of copies fails, too. The repository's own list is unaffected.
    CHECK(broker
              .eval(R"(
        Place = {copies, rabbit_hot_backup_settings:copy_to()},
        {Pid, Watch} = spawn_monitor(fun() ->
            exit(rabbit_hot_backup_catalogue:query(Place, #{kind => page})) end),
        #{<<"count">> := 4, error := undefined} = rabbit_hot_backup_catalogue:summary(),
        receive {'DOWN', Watch, process, Pid, {error, #{code := Code}}} -> Code end.)")
              .is_atom("stalled"));
}

}  // namespace

TEST_CASE("scheduled backups are copied and verified, and the copies have their own retention") {
    const TempDir files;
    BrokerOptions options;
    options.configuration = "hot_backup.copy_to = " + (files / "copies").string() +
                            "\nhot_backup.copy_to.retention.keep_last = 2\n";
    const Broker broker(std::move(options));
    std::vector<std::string> made;
    for (int i = 0; i < 3; ++i) {
        REQUIRE(run_now(broker) == "done");
        made.push_back(id_of(backups(broker.repository()).back()));
        wait_for_copies(files / "copies",
                        {made.end() - std::min<std::ptrdiff_t>(i + 1, 2), made.end()});
    }
    CHECK(backups(broker.repository()).size() == 3);
    expect_last_failure(broker, "none");
    CHECK(broker
              .eval("[copy, done] =:= lists:usort(lists:append([[K, S] || #{kind := copy = K, "
                    "state := S} <- rabbit_hot_backup:history()])).")
              .is_atom("true"));

    // A disk that is not mounted is no place for a copy.
    std::filesystem::rename(files / "copies", files / "elsewhere");
    std::filesystem::create_directory(files / "copies");
    REQUIRE(run_now(broker) == "done");
    expect_last_failure(broker, "job => copy");
    CHECK_THAT(last_failure(broker), !Catch::Contains("--existing"));
    CHECK(std::filesystem::is_empty(files / "copies"));
    // When it is back, the copies are made up for.
    std::filesystem::remove(files / "copies");
    std::filesystem::rename(files / "elsewhere", files / "copies");
    REQUIRE(run_now(broker) == "done");
    const auto listed = backups(broker.repository());
    REQUIRE(listed.size() == 5);
    wait_for_copies(files / "copies", {id_of(listed[3]), id_of(listed[4])});
    expect_last_failure(broker, "none");
    CHECK(run_cli({"verify", "--all", "-r", files / "copies"}).exit_code == 0);

    // A backup is protected between the copy and the retention of the copies.
    intercept_programs(broker, files / "program",
                       "case \"$*\" in *verify*/copies*) $program protect " + id_of(listed[3]) +
                           " -r '" + broker.repository().string() + "' > /dev/null;; esac");
    made = {id_of(listed[3])};
    for (int i = 0; i < 2; ++i) {
        REQUIRE(run_now(broker) == "done");
        made.push_back(id_of(backups(broker.repository()).back()));
    }
    wait_for_copies(files / "copies", made);

    check_damaged_copy(broker, files);
}

TEST_CASE("a manual backup outlives the schedule's retention, also off-site") {
    const TempDir files;
    const Broker broker({.configuration = "hot_backup.copy_to = " + (files / "copies").string() +
                                          "\nhot_backup.copy_to.retention.keep_last = 1"
                                          "\nhot_backup.retention.keep_last = 1"
                                          "\nhot_backup.schedule = 0 0 29 2 *\n"});
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--json", "-n", broker.node()});
        return run_cli(arguments, broker.client_options()).line("summary");
    };
    REQUIRE(run_now(broker) == "done");
    const std::string manual = run({"create"}).at("backup");
    for (int i = 0; i < 2; ++i) {
        REQUIRE(run_now(broker) == "done");
        const auto listed = backups(broker.repository());
        REQUIRE(listed.size() == 2);
        CHECK(id_of(listed.front()) == manual);
        CHECK_FALSE(listed.back().contains("kept_until"));
        wait_for_copies(files / "copies", {manual, id_of(listed.back())});
    }
    CHECK(run({"prune", "--configured"}).at("removed").empty());

    // Without a schedule, the settings are meant for the backups of `create`.
    set(broker, "schedule", "none");
    CHECK(run({"prune", "--configured"}).at("removed") == nlohmann::json{manual});
}

TEST_CASE("no backup waits for a copy that hangs, or for a directory that does not answer") {
    const TempDir files;
    const Broker broker{BrokerOptions{}};
    // In the place of a server that does not answer: the program hangs as soon as it copies.
    std::ofstream(files / "hang").put('x');
    intercept_programs(broker, files / "program",
                       "if [ \"$1\" = copy ] && [ -e " + (files / "hang").string() +
                           " ]; then echo >> " + (files / "hung").string() + "; while [ -e " +
                           (files / "hang").string() + " ]; do sleep 0.1; done; fi");
    set(broker, "copy_to", "\"" + (files / "copies").string() + "\"");
    for (int i = 0; i < 3; ++i) {
        REQUIRE(run_now(broker) == "done");
    }
    wait_for("the copy to begin", 30s, [&] { return std::filesystem::exists(files / "hung"); });
    CHECK(backups(broker.repository()).size() == 3);
    std::filesystem::remove(files / "hang");
    std::vector<std::string> made;
    for (const auto& backup : backups(broker.repository())) {
        made.push_back(id_of(backup));
    }
    wait_for_copies(files / "copies", made);
    // One at a time.
    CHECK(read_file(files / "hung") == "\n");

    check_silent_directory(broker, files);
}

}  // namespace copies_cases
