// Tags, and the filters of `list`.
#include "sidecar/repository/tags.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace tag_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;
using harness::run_cli;
using Texts = std::vector<std::string>;

namespace {

Texts tags_of(const Path& repository, const std::string& id) {
    return run_cli({"show", id, "-r", repository, "--json"}).line("summary").at("tags");
}

Texts listed_with(const Path& repository, Texts arguments) {
    arguments.insert(arguments.begin(), {"list", "--json", "-r", repository});
    const auto result = run_cli(arguments);
    REQUIRE(result.exit_code == 0);
    Texts ids;
    for (const auto& line : result.lines) {
        if (line["message_type"] == "summary") {
            ids.push_back(line["backup"]);
        }
    }
    return ids;
}

}  // namespace

TEST_CASE("tags are added, removed, shown and selected by") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto first = make_backup(r);
    const auto second = make_backup(r);
    CHECK(tags_of(r, first).empty());

    REQUIRE(run_cli({"tag", "--add", "prod", first, second, "-r", r}).exit_code == 0);
    REQUIRE(run_cli({"tag", first, "--add", "größe,v=2", "--add", "prod", "-r", r}).exit_code == 0);
    CHECK(tags_of(r, first) == Texts{"größe", "prod", "v=2"});
    CHECK(listed_with(r, {"--tag", "prod"}) == Texts{first, second});
    CHECK(listed_with(r, {"--tag", "prod", "--tag", "v=2"}) == Texts{first});
    CHECK(listed_with(r, {"--tag", "Prod"}).empty());
    CHECK_THAT(run_cli({"list", "-r", r}).output, Contains("TAGS") && Contains("größe,prod,v=2"));
    CHECK_THAT(run_cli({"show", first, "-r", r}).output, Contains("tags        größe, prod, v=2"));

    const auto removed = run_cli({"tag", second, "--remove", "prod,absent", "-r", r, "--json"});
    CHECK(removed.line("summary")["tags"] == Texts{});
    CHECK(listed_with(r, {"--tag", "prod"}) == Texts{first});
    CHECK(run_cli({"verify", "--all", "-r", r}).exit_code == 0);
}

TEST_CASE("an invalid tag or ID changes nothing") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto id = make_backup(r);
    for (const auto& tag :
         Texts{"two words", "a\x1b[2J", "\xC2\x9B", "\xFF", std::string(max_tag_length + 1, 'x')}) {
        const auto result = run_cli({"tag", id, "--add", "good", "--add", tag, "-r", r});
        CHECK(result.exit_code == 2);
        CHECK_THAT(result.error_output, Contains("invalid tag"));
    }
    std::string many = "t";
    for (std::size_t number = 0; number < max_tags; ++number) {
        many += ",t" + std::to_string(number);
    }
    CHECK(run_cli({"tag", id, "--add", many, "-r", r}).exit_code == 2);
    CHECK(run_cli({"tag", id, "-r", r}).exit_code == 2);
    CHECK(run_cli({"tag", id, "1999", "--add", "good", "-r", r}).exit_code == 10);
    CHECK(tags_of(r, id).empty());
}

TEST_CASE("tags survive copy and archive, in the same repository format") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto id = make_backup(r, {.instant = "2020-11-22T07:32:41Z"});
    const std::string cluster = "20261122T073241.512Z";
    publish_parts(r, cluster, {make_part(r, cluster, "rabbit@a", true)});
    const auto description = read_file(r / "repository.json");
    REQUIRE(run_cli({"tag", id, cluster, "--add", "audit", "-r", r}).exit_code == 0);
    CHECK(read_file(r / "repository.json") == description);

    REQUIRE(run_cli({"copy", "--to", files / "copy", "-r", r}).exit_code == 0);
    CHECK(listed_with(files / "copy", {"--tag", "audit"}) == Texts{id, cluster});

    REQUIRE(run_cli({"archive", id, "--output", files / "a.tar", "-r", r}).exit_code == 0);
    REQUIRE(harness::run("tar", {"-xf", files / "a.tar", "-C", files.path()}).exit_code == 0);
    CHECK(tags_of(files / ("rabbitmq-hot-backup-" + id), id) == Texts{"audit"});

    REQUIRE(run_cli({"delete", id, "-r", r}).exit_code == 0);
    CHECK_FALSE(std::filesystem::exists(r / "marks" / (id + ".tags")));
}

TEST_CASE("corrupt tags do not affect the backup, and can be replaced") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto id = make_backup(r);
    REQUIRE(run_cli({"tag", id, "--add", "old", "-r", r}).exit_code == 0);
    flip_last_bit(r / "marks" / (id + ".tags"));
    CHECK(tags_of(r, id).empty());
    REQUIRE(run_cli({"tag", id, "--add", "new", "-r", r}).exit_code == 0);
    CHECK(tags_of(r, id) == Texts{"new"});
}

TEST_CASE("list selects by node, and shows the time with its zone") {
    const harness::TempDir files;
    const auto r = files / "r";
    const auto of_a = make_backup(r, {.instant = "2020-11-22T07:32:41Z", .node = "rabbit@a"});
    const auto of_b = make_backup(r, {.instant = "2020-11-23T07:32:41Z", .node = "rabbit@b"});
    const std::string cluster = "20261122T073241.512Z";
    publish_parts(r, cluster, {make_part(r, cluster, "rabbit@a", true)});
    CHECK(listed_with(r, {"--node", "rabbit@a"}) == Texts{of_a, cluster});
    CHECK(listed_with(r, {"--node", "rabbit@b"}) == Texts{of_b});
    CHECK_THAT(run_cli({"list", "-r", r, "--node", "rabbit@c"}).output,
               Contains("no matching backups"));
    CHECK_THAT(run_cli({"list", "-r", r}, {.environment = {{"TZ", "CET-1"}}}).output,
               Contains(of_a + "  2020-11-22 08:32:41 +01:00"));
    CHECK(run_cli({"list", "-r", r, "--json"}).line("summary")["encrypted"] == false);
}

TEST_CASE("latest --tag and list --latest select the newest tagged backups") {
    const harness::TempDir files;
    const auto repository = files / "r";
    const auto cli = [&](std::vector<std::string> words) {
        words.insert(words.end(), {"--json", "-r", repository});
        return harness::run_cli(words, {.environment = {{"RABBITMQ_NODENAME", "rabbit@here"}}});
    };
    const auto chosen = [&](const std::vector<std::string>& words) {
        return cli(words).line("summary")["backup"];
    };
    const auto older = make_backup(repository, {.instant = "2026-11-20T00:00:00Z"});
    const auto tagged = make_backup(repository, {.instant = "2026-11-21T00:00:00Z"});
    const auto foreign = make_backup(repository, {.node = "rabbit@there"});
    const auto newest = make_backup(repository, {.instant = "2026-11-23T00:00:00Z"});
    cli({"tag", older, "--add", "a,b"});
    cli({"tag", tagged, "--add", "a"});
    cli({"tag", foreign, "--add", "a,theirs"});

    CHECK(chosen({"list", "--latest", "1"}) == newest);
    CHECK(chosen({"list", "--latest", "9"}) == older);
    CHECK(chosen({"list", "--latest", "2", "--tag", "a"}) == tagged);
    CHECK(chosen({"list", "--since", "2026-11-20T12:00:00Z", "--tag", "a"}) == tagged);
    CHECK(chosen({"list", "--latest", "1", "--until", "2026-11-21T00:00:00Z"}) == tagged);
    CHECK(chosen({"show", "latest", "--tag", "a"}) == foreign);
    CHECK(chosen({"verify", "--tag", "a", "--tag", "b"}) == older);
    CHECK(chosen({"show", "--tag", "a", "--at", "2026-11-20T12:00:00Z"}) == older);
    CHECK(cli({"diff", "--tag", "b"}).line("summary")["from"] == older);
    CHECK(cli({"copy", "latest", "--tag", "b", "--to", files / "c"}).line("summary")["copied"] ==
          nlohmann::json::array({older}));
    for (auto words : std::vector<std::vector<std::string>>{
             {"delete"}, {"restore", "--target-dir", files / "rabbit@here"}}) {
        words.insert(words.end(), {"latest", "--dry-run", "--tag", "a"});
        CHECK(chosen(words) == tagged);
        words.back() = "theirs";
        CHECK(cli(words).exit_code == 10);
    }
    for (auto words : std::vector<std::vector<std::string>>{
             {"delete"},
             {"delete", newest},
             {"verify", "--all"},
             {"copy", "--to", files / "c"},
             {"restore", "--queue", "q", "--since", "1 hour ago"}}) {
        words.insert(words.end(), {"--tag", "a"});
        CHECK(cli(words).exit_code == 2);
    }

    // An older backup never takes the place of one that cannot be read.
    for (const auto& file : {repository / "marks" / (tagged + ".tags"),
                             repository / "manifests" / (tagged + ".manifest")}) {
        flip_last_bit(file);
        CHECK(cli({"delete", "latest", "--tag", "a"}).exit_code == 3);
        flip_last_bit(file);
    }
}

}  // namespace tag_cases
