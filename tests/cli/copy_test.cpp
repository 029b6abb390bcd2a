// copy, as an operator runs it. What a copy is like is tested in tests/repository/copy_test.cpp.
#include "sidecar/repository/annotations.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <csignal>

namespace copy_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;
using harness::run_cli;
namespace fs = std::filesystem;

namespace {

harness::CliResult copy_to(const fs::path& from, const fs::path& to,
                           std::vector<std::string> arguments = {}) {
    arguments.insert(arguments.begin(), "copy");
    arguments.insert(arguments.end(), {"-r", from, "--to", to, "--json"});
    return run_cli(arguments);
}

std::vector<std::string> list(const fs::path& repository) {
    return Repository::open(posix_file_system(), repository).list();
}

std::string make_at(const fs::path& repository, const std::string& hour) {
    return make_backup(repository, {.instant = "2026-11-22T" + hour + ":00:00Z", .content = hour});
}

}  // namespace

TEST_CASE("an unknown scheme is an error, not a directory") {
    const harness::TempDir files;
    make_at(files / "r", "07");
    fs::create_directory(files / "here");
    const auto run = [&](const std::vector<std::string>& arguments) {
        return run_cli(arguments, {.directory = files / "here"});
    };
    for (const std::string location :
         {"azure:backups:/", "sftp://me:hidden@host/x", "S3://b", "s3:/b", "s3:b", "me@host:/x",
          "https://a.example/c?sig=hidden", "file:///x", " s3://b"}) {
        INFO(location);
        const auto copied = run({"copy", "--all", "-r", files / "r", "--to", location});
        CHECK(copied.exit_code == 2);
        CHECK_THAT(copied.error_output, Contains("unknown scheme") && !Contains("hidden"));
    }
    for (const std::vector<std::string>& arguments :
         {std::vector<std::string>{"create", "-r", "sftp://x"},
          {"list", "-r", "sftp://x"},
          {"key", "create", "-r", "sftp://x", "--key-file", "key"},
          {"verify", "--boot", "-r", files / "r", "--with", "sftp://x"}}) {
        CHECK_THAT(run(arguments).error_output, Contains("unknown scheme"));
    }
    CHECK(fs::is_empty(files / "here"));

    fs::create_directory(files / "here/old:disk");
    for (const std::string directory :
         {"old:disk", "other:disk/below", "./new:disk", "a/b:c", "copy-2026-11-22T07:00:00"}) {
        INFO(directory);
        fs::create_directories((files / "here" / directory).parent_path());
        CHECK(run({"copy", "--all", "-r", files / "r", "--to", directory}).exit_code == 0);
        CHECK(list(files / "here" / directory).size() == 1);
    }
}

TEST_CASE("copy brings what is missing, and the copies are backups like any other") {
    const harness::TempDir files;
    const auto first = make_at(files / "r", "07");
    const auto second = make_at(files / "r", "08");
    const auto third = make_at(files / "r", "09");

    const auto one = copy_to(files / "r", files / "t", {second});
    REQUIRE(one.exit_code == 0);
    CHECK(one.line("summary")["copied"] == nlohmann::json{second});
    CHECK(one.line("summary")["to"] == (files / "t").string());
    CHECK(list(files / "t") == std::vector<std::string>{second});

    const auto rest = copy_to(files / "r", files / "t");
    REQUIRE(rest.exit_code == 0);
    CHECK(rest.line("summary")["copied"] == nlohmann::json({first, third}));
    CHECK(rest.line("summary")["there"] == 1);
    CHECK(rest.line("summary")["bytes"] > 0);
    CHECK(copy_to(files / "r", files / "t", {"--all"}).line("summary")["copied"].empty());

    CHECK(run_cli({"verify", "--all", "-r", files / "t"}).exit_code == 0);
    REQUIRE(run_cli({"restore", second, "-r", files / "t", "--target-dir", files / "restored"})
                .exit_code == 0);
    CHECK(read_file(files / "restored" / "0.rdq") == "08");
    CHECK(run_cli({"archive", third, "-r", files / "t", "-o", files / "it.tar"}).exit_code == 0);
    CHECK(run_cli({"prune", "--keep-last", "1", "-r", files / "t"}).exit_code == 0);
    CHECK(list(files / "t") == std::vector<std::string>{third});
    CHECK(list(files / "r").size() == 3);
}

TEST_CASE("copy by a moment, by latest, and only what is newer") {
    const harness::TempDir files;
    const auto first = make_at(files / "r", "07");
    const auto second = make_at(files / "r", "08");
    REQUIRE(copy_to(files / "r", files / "t", {"--at", "2026-11-22T07:30:00Z"}).exit_code == 0);
    CHECK(list(files / "t") == std::vector<std::string>{first});
    REQUIRE(copy_to(files / "r", files / "t", {"latest"}).exit_code == 0);
    CHECK(list(files / "t") == std::vector<std::string>{first, second});

    // What was deleted there does not come back.
    REQUIRE(run_cli({"delete", first, "-r", files / "t"}).exit_code == 0);
    const auto third = make_at(files / "r", "09");
    REQUIRE(copy_to(files / "r", files / "t", {"--newer"}).exit_code == 0);
    CHECK(list(files / "t") == std::vector<std::string>{second, third});
    REQUIRE(copy_to(files / "r", files / "t").exit_code == 0);
    CHECK(list(files / "t") == std::vector<std::string>{first, second, third});
}

TEST_CASE("a damaged backup is named and not copied, and the others are") {
    const harness::TempDir files;
    const auto first = make_at(files / "r", "07");
    const auto second = make_at(files / "r", "08");
    flip_last_bit(files / "r" / "packs" / (first + ".0001.pack"));
    const auto result = copy_to(files / "r", files / "t");
    CHECK(result.exit_code == 3);
    CHECK(result.line("not_copied")["backup"] == first);
    CHECK(result.line("not_copied")["damaged"] == true);
    CHECK_THAT(result.line("error")["message"].get<std::string>(), Contains(first + ".0001.pack"));
    CHECK(result.line("summary")["copied"] == nlohmann::json{second});
    CHECK(list(files / "t") == std::vector<std::string>{second});
    CHECK_FALSE(fs::exists(files / "t" / "packs" / (first + ".0001.pack")));
    // No later backup builds on it.
    CHECK(fs::exists(files / "r" / "marks" / (first + ".0001.corrupt")));
}

TEST_CASE("copy says what is wrong with its target") {
    const harness::TempDir files;
    make_at(files / "r", "07");
    const auto hint = [](const harness::CliResult& result) {
        return result.line("error")["hint"].get<std::string>();
    };
    // The same directory, by whatever name.
    fs::create_directory_symlink(files / "r", files / "link");
    CHECK(copy_to(files / "r", files / "link").exit_code == 2);
    CHECK(copy_to(files / "r", files / "r/").exit_code == 2);
    // A disk that is not mounted.
    fs::create_directory(files / "empty");
    const auto unmounted = copy_to(files / "r", files / "empty", {"--existing"});
    CHECK(unmounted.exit_code == 10);
    CHECK_THAT(hint(unmounted), Contains("mounted"));
    CHECK(fs::is_empty(files / "empty"));
    // Somebody's files.
    fs::create_directories(files / "home" / "letters");
    CHECK(copy_to(files / "r", files / "home").exit_code == 1);
    CHECK(copy_to(files / "r", files / "no" / "such" / "directory").exit_code == 10);
    CHECK(copy_to(files / "r", "").exit_code == 2);
    CHECK(copy_to(files / "r", files / "t", {"2001"}).exit_code == 10);
    CHECK_FALSE(fs::exists(files / "t"));
    CHECK(run_cli({"copy", "-r", files / "r"}).exit_code == 2);
    // Another writer.
    make_at(files / "t", "08");
    const Lock lock(posix_file_system(), files / "t", "create");
    CHECK(copy_to(files / "r", files / "t").exit_code == 11);
}

TEST_CASE("a destination that was used before is not initialized again") {
    const harness::TempDir files;
    make_at(files / "r", "07");
    for (const char* disk : {"monday", "tuesday"}) {
        REQUIRE(copy_to(files / "r", files / disk).exit_code == 0);
    }
    // Its disk is not mounted.
    fs::remove_all(files / "monday");
    fs::create_directory(files / "monday");
    const auto unmounted = copy_to(files / "r", files / "monday/");
    CHECK(unmounted.exit_code == 10);
    CHECK_THAT(unmounted.line("error")["hint"].get<std::string>(),
               Contains("mounted") && Contains("--new-repository"));
    CHECK(fs::is_empty(files / "monday"));
    CHECK(copy_to(files / "r", files / "monday", {"--new-repository", "--existing"}).exit_code ==
          2);
    CHECK(copy_to(files / "r", files / "monday", {"--new-repository"}).exit_code == 0);
    CHECK(list(files / "monday") == list(files / "r"));
}

TEST_CASE("a later backup stands in for one whose ID another broker has used") {
    const harness::TempDir files;
    const auto taken = make_at(files / "r", "07");
    REQUIRE(make_backup(files / "t", {.instant = "2026-11-22T07:00:00Z", .node = "rabbit@other"}) ==
            taken);
    const auto alone = copy_to(files / "r", files / "t", {"--newer"});
    CHECK(alone.exit_code == 1);
    CHECK(alone.line("summary")["id_taken"] == std::vector{taken});

    const auto later = make_at(files / "r", "08");
    const auto replaced = copy_to(files / "r", files / "t", {"--newer"});
    CHECK(replaced.exit_code == 0);
    CHECK(replaced.line("summary")["copied"] == std::vector{later});
    CHECK(replaced.line("summary")["id_taken"] == std::vector{taken});
    CHECK(run_cli({"verify", "--all", "-r", files / "t"}).exit_code == 0);

    // Not if it is wanted for its own sake.
    CHECK(copy_to(files / "r", files / "t").exit_code == 1);
    REQUIRE(run_cli({"protect", taken, "-r", files / "r"}).exit_code == 0);
    CHECK(copy_to(files / "r", files / "t", {"--newer"}).exit_code == 1);
}

TEST_CASE("a copy that is killed goes on, and meanwhile nothing half-done is listed") {
    const harness::TempDir files;
    std::vector<std::string> all;
    for (int hour = 10; hour < 24; ++hour) {
        all.push_back(
            make_backup(files / "r", {.instant = "2026-11-22T" + std::to_string(hour) + ":00:00Z",
                                      .content = std::string(8'000'000, 'x')}));
    }
    for (const auto& [signal, reached] : {std::pair{SIGKILL, std::size_t{1}}, {SIGTERM, 4}}) {
        harness::Process running(harness::cli_path(),
                                 {"copy", "-r", files / "r", "--to", files / "t"});
        const auto pack = files / "t" / "packs" / (all.at(reached) + ".0001.pack");
        harness::wait_for("the copy to get there", std::chrono::seconds(30),
                          [&] { return fs::exists(pack); });
        running.signal(signal);
        running.wait();
        CHECK(run_cli({"verify", "--all", "-r", files / "t"}).exit_code == 0);
    }
    REQUIRE(copy_to(files / "r", files / "t").exit_code == 0);
    CHECK(list(files / "t") == all);
    CHECK(run_cli({"verify", "--all", "-r", files / "t"}).exit_code == 0);
}

TEST_CASE("two copies into one repository take turns") {
    const harness::TempDir files;
    for (const std::string name : {"a", "b"}) {
        for (const std::string hour : {"07", "08", "09"}) {
            make_backup(files / name,
                        {.instant = "2026-11-22T" + hour + (name == "a" ? ":00:00Z" : ":30:00Z"),
                         .node = "rabbit@" + name,
                         .content = std::string(1'000'000, name[0])});
        }
    }
    const auto arguments = [&](const std::string& from) {
        return std::vector<std::string>{"copy",      "-r",           files / from, "--to",
                                        files / "t", "--retry-lock", "60s"};
    };
    harness::Process first(harness::cli_path(), arguments("a"));
    harness::Process second(harness::cli_path(), arguments("b"));
    CHECK(first.wait().exit_code == 0);
    CHECK(second.wait().exit_code == 0);
    CHECK(list(files / "t").size() == 6);
    CHECK(run_cli({"verify", "--all", "-r", files / "t"}).exit_code == 0);
}

TEST_CASE("a part of a cluster's backup is not copied by itself") {
    const harness::TempDir files;
    const std::string cluster = "20261122T070000.000Z";
    const auto part = make_part(files / "r", cluster, "rabbit@a", true);
    publish_parts(files / "r", cluster, {part});
    CHECK(copy_to(files / "r", files / "t", {part.backup}).exit_code == 2);
    REQUIRE(copy_to(files / "r", files / "t").exit_code == 0);
    CHECK(list(files / "t") == std::vector<std::string>{cluster});
    CHECK(run_cli({"verify", "--all", "-r", files / "t"}).exit_code == 0);
}

}  // namespace copy_cases
