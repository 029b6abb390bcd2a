// What `list` tells programs: where a manifest lies, and whether anything has changed.
#include "sidecar/repository/annotations.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace list_cases {

using namespace hot_backup;
using namespace cli_test;
using harness::run_cli;
namespace fs = std::filesystem;

namespace {

// The changes so far are an hour old.
void let_time_pass(const fs::path& repository) {
    for (const auto* name : {"manifests", "clusters", "marks"}) {
        if (fs::exists(repository / name)) {
            fs::last_write_time(repository / name,
                                fs::file_time_type::clock::now() - std::chrono::hours(1));
        }
    }
}

struct Answer {
    std::string stamp;
    bool changed = false;
    std::size_t backups = 0;
};

Answer list_unless(const std::string& stamp, const fs::path& repository) {
    const auto result = run_cli({"list", "--json", "-r", repository, "--unless", stamp});
    REQUIRE(result.exit_code == 0);
    // What programs wait for comes first, and the space in any case.
    REQUIRE(result.lines.front()["message_type"] == "stamp");
    REQUIRE(result.lines.back()["message_type"] == "repository");
    return {result.lines.front()["stamp"], result.lines.front()["changed"],
            result.lines.size() - 2};
}

}  // namespace

TEST_CASE("a list that is known is not read again") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto first = make_backup(r);
    const auto second = make_backup(r);
    let_time_pass(r);
    auto known = list_unless("none", r);
    CHECK(known.changed);
    CHECK(known.backups == 2);
    const auto again = list_unless(known.stamp, r);
    CHECK_FALSE(again.changed);
    CHECK(again.stamp == known.stamp);
    CHECK(again.backups == 0);

    const auto check_seen = [&](const char* change, std::size_t backups) {
        INFO(change);
        auto seen = list_unless(known.stamp, r);
        CHECK(seen.changed);
        CHECK(seen.backups == backups);
        let_time_pass(r);
        known = list_unless(seen.stamp, r);
        CHECK_FALSE(list_unless(known.stamp, r).changed);
    };
    const auto repository = Repository::open(posix_file_system(), r);
    protect(repository, first, {now(), "upgrade"});
    check_seen("a mark", 2);
    record_check(repository, first, CheckKind::verified, {now(), 0, 1, 2, "0.1.0", ""});
    check_seen("a verification", 2);
    record_check(repository, first, CheckKind::verified, {now(), 1, 1, 2, "0.1.0", ""});
    check_seen("another one in its place", 2);
    make_backup(r);
    check_seen("a backup", 3);
    REQUIRE(run_cli({"delete", second, "-r", r}).exit_code == 0);
    check_seen("a deletion", 2);
    const std::string cluster = "20261122T073241.512Z";
    publish_parts(r, cluster, {make_part(r, cluster, "rabbit@a", true)});
    check_seen("a backup of a cluster", 3);
}

// A plugin that keeps a list of ten thousand is told what is new, once a minute.
TEST_CASE("of a list that is known only the changes are told") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto first = make_backup(r);
    const auto second = make_backup(r);
    const auto stamp = list_unless("none", r).stamp;
    const auto changes_since = [&](const std::string& known) {
        return run_cli({"list", "--json", "-r", r, "--unless", known, "--changes"});
    };
    const auto told = [](const harness::CliResult& result) {
        std::vector<std::string> ids;
        for (const auto& line : result.lines) {
            if (line["message_type"] == "summary") {
                ids.push_back(line["backup"]);
            }
        }
        return ids;
    };
    // The clock of the directory says that the known list is of a time to come: all there is was
    // known then.
    const auto later = fs::file_time_type::clock::now() + std::chrono::hours(1);
    for (const auto* name : {"manifests", "marks"}) {
        fs::create_directory(r / name);
        fs::last_write_time(r / name, later);
    }
    const auto known = list_unless("none", r).stamp;
    CHECK(told(changes_since(known)).empty());
    CHECK(changes_since(known).line("names")["backups"] == std::vector{first, second});

    SECTION("what came, and what was marked") {
        CHECK(told(changes_since(stamp)) == std::vector{first, second});
        const auto third = make_backup(r);
        CHECK(told(changes_since(stamp)) == std::vector{first, second, third});
    }
    SECTION("what went") {
        REQUIRE(run_cli({"delete", first, "-r", r}).exit_code == 0);
        const auto changes = changes_since(known);
        CHECK(told(changes).empty());
        CHECK(changes.line("names")["backups"] == std::vector{second});
    }
    SECTION("all, where a protection was taken away, which leaves no trace") {
        const auto repository = Repository::open(posix_file_system(), r);
        protect(repository, first, {now(), ""});
        fs::last_write_time(r / "marks", later);
        const auto with_protection = list_unless("none", r).stamp;
        CHECK(told(changes_since(with_protection)).empty());
        unprotect(repository, first);
        const auto changes = changes_since(with_protection);
        CHECK(told(changes) == std::vector{first, second});
        CHECK(changes.line("names").is_null());
    }
    SECTION("all, for a stamp that says nothing") {
        for (const std::string word : {"none", "a.b.c.d.e", "", "...."}) {
            CHECK(told(changes_since(word)) == std::vector{first, second});
            CHECK(changes_since(word).line("names").is_null());
        }
    }
}

// The next change may leave the same time where times are coarse.
TEST_CASE("a list that has just changed is read again") {
    const harness::TempDir files;
    const auto r = files / "r";
    make_backup(r);
    auto known = list_unless("none", r);
    // As after a clock that was put back: it stays so until the time is over.
    fs::last_write_time(r / "manifests", fs::file_time_type::clock::now() + std::chrono::hours(1));
    for (int i = 0; i < 3; ++i) {
        const auto next = list_unless(known.stamp, r);
        CHECK(next.changed);
        CHECK(next.backups == 1);
        known = next;
    }
    let_time_pass(r);
    CHECK(list_unless(known.stamp, r).changed);
}

TEST_CASE("only programs ask whether the list has changed") {
    const harness::TempDir files;
    CHECK(run_cli({"list", "-r", files / "r", "--unless", "none"}).exit_code == 2);
    const auto missing = run_cli({"list", "--json", "-r", files / "r", "--unless", "none"});
    CHECK(missing.exit_code == 10);
    CHECK(missing.lines.front()["message_type"] == "repository");
}

TEST_CASE("the list says where the manifests are") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto id = make_backup(r, {.instant = "2020-11-22T07:32:41Z"});
    const std::string cluster = "20261122T073241.512Z";
    publish_parts(r, cluster, {make_part(r, cluster, "rabbit@a", true)});
    const auto result = run_cli({"list", "--json", "-r", r});
    std::size_t found = 0;
    for (const auto& line : result.lines) {
        if (line["message_type"] == "summary") {
            const std::string backup = line["backup"];
            CHECK((backup == id || backup == cluster));
            CHECK(read_file(line["manifest"].get<std::string>()).find(backup) != std::string::npos);
            ++found;
        }
    }
    CHECK(found == 2);
}

TEST_CASE("a change is told once where times have fractions of a second") {
    const harness::TempDir files;
    const auto r = files / "r";
    make_backup(r);
    const auto known = list_unless("none", r);
    CHECK_FALSE(list_unless(known.stamp, r).changed);
    make_backup(r);
    CHECK(list_unless(known.stamp, r).backups == 2);
}

}  // namespace list_cases
