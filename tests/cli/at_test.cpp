// Backups that are named by a moment: --at and `latest --before`.
#include "sidecar/repository/repository.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace at_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;
using harness::run_cli;

namespace {

// Three backups, an hour between each.
struct Hours {
    harness::TempDir files;
    std::filesystem::path repository = files / "r";
    std::string first = make_backup(repository, {.instant = "2026-11-22T07:00:00Z"});
    std::string second = make_backup(repository, {.instant = "2026-11-22T08:00:00Z"});
    std::string third = make_backup(repository, {.instant = "2026-11-22T09:00:00Z"});

    harness::CliResult run(std::vector<std::string> arguments, bool json = true) const {
        arguments.insert(arguments.end(), {"-r", repository});
        if (json) {
            arguments.emplace_back("--json");
        }
        return run_cli(arguments, {{{"TZ", "CET-1"}}, {}, {}});
    }
};

}  // namespace

TEST_CASE("the last backup whose instant is not after a moment is chosen") {
    const Hours hours;
    const auto chosen = [&](const std::string& moment) {
        const auto shown = hours.run({"show", "--at", moment});
        CHECK(shown.exit_code == 0);
        CHECK(shown.line("chosen")["backup"] == shown.line("summary")["backup"]);
        return shown.line("summary")["backup"].get<std::string>();
    };
    CHECK(chosen("2026-11-22T07:00:00Z") == hours.first);
    CHECK(chosen("2026-11-22T07:59:59.999Z") == hours.first);
    CHECK(chosen("2026-11-22 09:00") == hours.second);  // in the local time, CET
    CHECK(chosen("2026-11-22 12:00") == hours.third);
    CHECK(hours.run({"show", "latest", "--before", "2026-11-22T08:30:00Z"})
              .line("summary")["backup"] == hours.second);
}

TEST_CASE("it is said which backup that is, beside what the command prints") {
    const Hours hours;
    const auto shown = hours.run({"definitions", "--at", "2026-11-22 09:42:10"}, false);
    CHECK(shown.exit_code == 0);
    CHECK(nlohmann::json::parse(shown.output).is_object());
    CHECK(shown.error_output == "backup " + hours.second +
                                    " is from 2026-11-22 09:00:00 +01:00, 42 min 10 s before "
                                    "2026-11-22 09:42:10 +01:00\n");
    const auto chosen = hours.run({"verify", "--at", "2026-11-22 09:42:10"}).line("chosen");
    CHECK(chosen["instant"] == "2026-11-22T08:00:00.000000Z");
    CHECK(chosen["moment"] == "2026-11-22T08:42:10.000000Z");
    CHECK(chosen["seconds_before"] == 2530.0);
}

TEST_CASE("every command that takes a backup takes a moment") {
    const Hours hours;
    const std::string moment = "2026-11-22T08:30:00Z";
    for (std::vector<std::string> arguments :
         std::vector<std::vector<std::string>>{{"show"},
                                               {"verify"},
                                               {"definitions", "-o", hours.files / "d"},
                                               {"archive", "-o", hours.files / "a"},
                                               {"restore", "--target-dir", hours.files / "t"},
                                               {"note", "--text", "a"},
                                               {"protect"},
                                               {"unprotect"},
                                               {"delete"}}) {
        CAPTURE(arguments);
        arguments.insert(arguments.end(), {"--at", moment});
        const auto done = hours.run(arguments);
        CHECK(done.exit_code == 0);
        CHECK(done.line("chosen")["backup"] == hours.second);
    }
    CHECK(Repository::open(posix_file_system(), hours.repository).list() ==
          std::vector<std::string>{hours.first, hours.third});
}

TEST_CASE("a moment that names no backup says why") {
    const Hours hours;
    const auto early = hours.run({"show", "--at", "2026-11-22T06:59:59Z"});
    CHECK(early.exit_code == 10);
    CHECK_THAT(early.line("error")["message"].get<std::string>(), Contains("no backup of"));
    CHECK_THAT(early.line("error")["hint"].get<std::string>(),
               Contains("The oldest, " + hours.first + ", is from 2026-11-22 08:00:00 +01:00"));
    CHECK(hours.run({"show", "--at", "2126-11-22 12:00"}).exit_code == 2);
    CHECK(hours.run({"show", "--at", "noon"}).exit_code == 2);
    CHECK(hours.run({"verify", "--all", "--at", "12:00"}).exit_code == 2);
    const auto both = hours.run({"show", hours.first, "--at", "2026-11-22 12:00"});
    CHECK(both.exit_code == 2);
    CHECK_THAT(both.line("error")["message"].get<std::string>(),
               Contains("cannot be used together"));
    // Without either nothing is deleted.
    CHECK(hours.run({"delete"}).exit_code == 2);
}

TEST_CASE("a backup that cannot be read and may be the one is named") {
    const Hours hours;
    const auto manifest =
        Repository::open(posix_file_system(), hours.repository).manifest_path(hours.second);
    std::filesystem::resize_file(manifest, std::filesystem::file_size(manifest) - 1);
    const auto shown = hours.run({"show", "--at", "2026-11-22T08:30:00Z"});
    CHECK(shown.line("summary")["backup"] == hours.first);
    CHECK(shown.line("passed_over")["backup"] == hours.second);
    CHECK(hours.run({"show", "--at", "2026-11-22T09:30:00Z"}).line("passed_over").is_null());
    CHECK(hours.run({"show", "--at", "2026-11-22T07:30:00Z"}).line("passed_over").is_null());
}

TEST_CASE("a backup from later in the same second is named, but not chosen") {
    const Hours hours;
    const auto later = make_backup(hours.repository, {.instant = "2026-11-22T10:00:00.400000Z"});
    const auto shown = hours.run({"show", "--at", "2026-11-22 11:00:00 +01:00"}, false);
    CHECK_THAT(shown.output, Contains(hours.third));
    CHECK_THAT(shown.error_output, Contains(later + " is from later in the same second"));
}

}  // namespace at_cases
