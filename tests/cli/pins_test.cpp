// Pins of the commands, and copies beside retention. tests/safety/pins_test.cpp covers expiry.
#include "sidecar/repository/pins.hpp"
#include "sidecar/repository/annotations.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace pins_cases {

using namespace hot_backup;
using Catch::Contains;
using Words = std::vector<std::string>;
namespace fs = std::filesystem;

harness::CliResult run_in(const fs::path& repository, Words arguments, int exit_code = 0) {
    arguments.insert(arguments.end(), {"-r", repository, "--json"});
    auto result = harness::run_cli(arguments);
    CAPTURE(arguments, result.output);
    REQUIRE(result.exit_code == exit_code);
    return result;
}

Repository opened(const fs::path& directory) {
    return Repository::open_or_create(posix_file_system(), directory);
}

std::string back_up(const fs::path& repository, const std::string& hour) {
    return cli_test::make_backup(repository,
                                 {.instant = "2026-11-22T" + hour + ":00:00Z", .content = hour});
}

struct TwoSites {
    Words copy_newer(int exit_code = 0) const {
        return run_in(source, {"copy", "--newer", "--to", target}, exit_code)
            .line("summary")["copied"];
    }
    Words prune_source() const {
        return run_in(source, {"prune", "--keep-last", "1"}).line("summary")["removed"];
    }
    void toggle_damage(const std::string& id) const {
        cli_test::flip_last_bit(source / "packs" / (id + ".0001.pack"));
    }

    harness::TempDir files;
    fs::path source = files / "source";
    fs::path target = files / "target";
    std::string first = back_up(source, "07");
    std::string second = back_up(source, "08");
};

TEST_CASE_METHOD(TwoSites, "a failed restore keeps its backup until it completes") {
    const Words restore{"restore", first, "--target-dir", files / "node"};
    const auto pack = source / "packs" / (first + ".0001.pack");
    const auto intact = cli_test::read_file(pack);
    std::ofstream(pack) << std::string(intact).replace(intact.find("07", pack_header_size), 2,
                                                       "xx");
    run_in(source, restore, 3);
    std::ofstream(pack) << intact;
    run_in(source, {"verify", "--all"});  // the restore has recorded the damage
    CHECK(run_in(source, {"prune", "--keep-last", "1"}).line("decision")["reasons"] ==
          Words{"pinned"});
    CHECK_THAT(run_in(source, {"delete", first}, 13).output,
               Contains("pinned by restore (pid ") && Contains(" until 20") && Contains("--force"));
    SECTION("and a rejected one leaves no pin") {
        run_in(source, restore);
        run_in(source, restore, 2);
        CHECK(prune_source() == Words{first});
    }
    SECTION("or is overridden, unlike a protection") {
        run_in(source, {"protect", first});
        run_in(source, {"delete", "--force", first}, 13);
        run_in(source, {"unprotect", first});
        CHECK(run_in(source, {"delete", "--force", first})
                  .line("summary")
                  .contains("overridden_pin"));
    }
}

TEST_CASE_METHOD(TwoSites, "a reader that cannot pin warns and continues") {
    // Unlike permissions, this also stops root.
    fs::create_symlink(files / "nowhere", source / "marks");
    for (const Words& command :
         {Words{"restore", first, "--target-dir", files / "node"}, {"copy", "--to", target}}) {
        CHECK_THAT(run_in(source, command).line("not_pinned").dump(), Contains("cannot pin"));
    }
}

TEST_CASE_METHOD(TwoSites, "backups age out during a copy") {
    std::optional<Lock> writer(std::in_place, posix_file_system(), opened(target).directory(),
                               "prune");
    harness::Process copy(harness::cli_path(),
                          {"copy", "--newer", "-r", source, "--to", target, "--retry-lock", "60s"});
    harness::wait_for("the pin", std::chrono::seconds(30),
                      [&] { return !live_pins(opened(source)).empty(); });
    SECTION("retention waits for it") {
        back_up(source, "09");
        CHECK(prune_source().empty());
        writer.reset();
        CHECK(copy.wait().exit_code == 0);
        CHECK(opened(target).list() == Words{first, second});
        CHECK(prune_source() == Words{first, second});
    }
    SECTION("it takes the successors of deleted ones") {
        const auto third = back_up(source, "09");
        run_in(source, {"delete", first, second});
        writer.reset();
        CHECK(copy.wait().exit_code == 0);
        CHECK_THAT(copy.error_output(), Contains(first) && Contains(second));
        CHECK(opened(target).list() == Words{third});
    }
    SECTION("it fails if none is left, and keeps what was transferred") {
        fs::copy(source / "packs", target / "packs");
        run_in(source, {"delete", first, second});
        writer.reset();
        CHECK(copy.wait().exit_code == 10);
        CHECK_FALSE(fs::is_empty(target / "packs"));
    }
}

TEST_CASE_METHOD(TwoSites, "copy --newer catches up, but does not undo the retention of copies") {
    toggle_damage(first);
    CHECK(copy_newer(3) == Words{second});
    toggle_damage(first);
    CHECK(copy_newer() == Words{first});
    run_in(target, {"prune", "--keep-last", "1"});
    CHECK(copy_newer().empty());
    SECTION("even if no backup is in both repositories") {
        const auto third = back_up(source, "09");
        run_in(source, {"delete", second});
        CHECK(copy_newer() == Words{third});
    }
    SECTION("or a clone of the source copies too") {
        fs::copy(source, files / "clone", fs::copy_options::recursive);
        back_up(files / "clone", "12");
        run_in(files / "clone", {"delete", first});
        run_in(files / "clone", {"copy", "--newer", "--to", target});
        const auto third = back_up(source, "09");
        CHECK(copy_newer() == Words{third});
    }
    SECTION("unless the backup is protected later") {
        run_in(source, {"protect", first});
        CHECK(copy_newer() == Words{first});
    }
    SECTION("and replaces a lost copy of the newest backup") {
        run_in(target, {"delete", second});
        CHECK(copy_newer() == Words{second});
    }
    SECTION("and names what it skips in a destination without a ledger") {
        fs::remove_all(target / "marks");
        const auto summary = run_in(source, {"copy", "--newer", "--to", target}).line("summary");
        CHECK(summary["skipped"] == 1);
        CHECK_THAT(summary["warnings"].dump(), Contains(first));
    }
}

TEST_CASE_METHOD(TwoSites, "copy --newer copies a cluster backup with a lower ID") {
    const auto back_up_cluster = [&](const std::string& id) {
        cli_test::publish_parts(source, id, {cli_test::make_part(source, id, "rabbit@a", true)});
        return id;
    };
    back_up_cluster("20261124T070000.000Z");
    copy_newer();
    if (GENERATE(false, true)) {
        fs::remove_all(target / "marks");
    }
    const auto corrected = back_up_cluster("20261123T070000.000Z");
    CHECK(copy_newer() == Words{corrected});
}

TEST_CASE_METHOD(TwoSites, "protection and tags reach existing copies") {
    run_in(source, {"protect", second});
    copy_newer();
    fs::copy(source, files / "clone", fs::copy_options::recursive);
    run_in(target, {"tag", first, "--add", "local"});
    run_in(source, {"protect", first, "--reason", "audit"});
    run_in(source, {"tag", first, "--add", "a,b,local"});
    const Words sync{"copy", GENERATE("--newer", "--annotations-only"), "--to", target};
    CHECK(run_in(source, sync).line("summary")["updated"] == Words{first});
    CHECK(run_in(source, sync).line("summary")["updated"].empty());
    // It never had them, so it does not remove them.
    run_in(files / "clone", sync);
    const auto of_copy = [&] { return read_annotations(opened(target), first); };
    CHECK(of_copy().protection.value().reason == "audit");
    CHECK(of_copy().tags == Words{"a", "b", "local"});

    const bool protected_there = GENERATE(false, true);
    if (protected_there) {
        run_in(target, {"protect", first});
    }
    run_in(source, {"unprotect", first, second});
    run_in(source, {"tag", first, "--remove", "a,local"});
    run_in(source, sync);
    CHECK(of_copy().protection.has_value() == protected_there);
    CHECK(of_copy().tags == Words{"b", "local"});
    // Scripts archive a backup with protect, copy and unprotect.
    CHECK(is_protected(opened(target), second));
}

}  // namespace pins_cases
