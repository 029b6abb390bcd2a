// What reaches the terminal: layout, progress, questions, --quiet, --verbose, and no control
// character from users' text.
#include "tests/cli/on_terminal.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace terminal_cases {

using namespace cli_test;
using Catch::Contains;
using harness::run_cli;
using Words = std::vector<std::string>;

TEST_CASE("--quiet prints nothing when all is well, except requested data") {
    const harness::TempDir files;
    const std::string repository = files / "r";
    make_backup(repository);
    for (Words words : std::vector<Words>{{"verify", "--at", "1 minute ago"},
                                          {"copy", "--to", files / "copy"},
                                          {"restore", "--target-dir", files / "node"},
                                          {"prune", "--keep-last", "1"},
                                          {"protect", "latest"}}) {
        CAPTURE(words);
        words.insert(words.end(), {"--quiet", "-r", repository});
        const auto result = run_cli(words);
        CHECK(result.exit_code == 0);
        CHECK(result.output + result.error_output == "");
    }
    for (Words words : std::vector<Words>{
             {"definitions"}, {"diff", "latest"}, {"prune", "--keep-last=1", "--dry-run"}}) {
        CAPTURE(words);
        words.insert(words.end(), {"-r", repository});
        const auto normal = run_cli(words).output;
        words.emplace_back("-q");
        CHECK_FALSE(normal.empty());
        CHECK(run_cli(words).output == normal);
    }
    CHECK_THAT(run_cli({"-q", "list", "-r", repository}).output, Contains("rabbit@here"));
    const auto json = run_cli({"verify", "-q", "--json", "-r", repository});
    CHECK(json.line("status").is_null());
    CHECK_FALSE(json.line("summary").is_null());
}

TEST_CASE("--quiet prints warnings, and the whole report of a failure") {
    const harness::TempDir files;
    const auto repository = files / "r";
    const auto id = make_backup(repository);
    flip_last_bit(repository / "packs" / (id + ".0001.pack"));
    const auto failed = run_cli({"verify", "-q", "-r", repository});
    CHECK(failed.exit_code == 3);
    CHECK_THAT(failed.output, Contains(id) && Contains("0001.pack is corrupt"));

    flip_last_bit(repository / "manifests" / (make_backup(repository) + ".manifest"));
    CHECK_THAT(run_cli({"show", "-q", "-r", repository}).error_output, Contains("WARNING: "));
}

TEST_CASE("--verbose adds the repository, the phases and the time to standard error") {
    const harness::TempDir files;
    const std::string repository = files / "r";
    const auto id = make_backup(repository);
    const auto result = run_cli({"-v", "verify", "-r", repository});
    CHECK_THAT(result.error_output, Contains("repository " + repository + "\n") &&
                                        Contains("verify " + id) && Contains("finished in "));
    CHECK(result.output == run_cli({"verify", "-r", repository}).output);
    CHECK(run_cli({"list", "-q", "-v", "-r", repository}).exit_code == 2);
}

TEST_CASE("no command prints a control character or bidirectional override of users' text") {
    // Built from bytes: compilers warn about an unpaired override in a literal.
    const std::string override_rtl{'\xe2', '\x80', '\xae'};
    const std::string text = "x\x1b[2Jy\xc2\x9bKz" + override_rtl;
    const harness::TempDir files;
    const std::string repository = files / text;
    make_backup(repository, {.node = "rabbit@" + text});
    make_backup(repository, {.node = "rabbit@" + text, .internal_cluster_id = text, .vhost = text});
    int round = 0;
    for (const Words& command :
         std::vector<Words>{{"note", "latest", "--text", text},
                            {"protect", "latest", "--reason", text},
                            {"list"},
                            {"show"},
                            {"show", "--list", "log"},
                            {"show", text},
                            {"diff", "latest"},
                            {"history", "--queue", text},
                            {"verify", "--all"},
                            {"definitions", "--output", files / (text + ".json")},
                            {"archive", "--output", files / (text + ".tar")},
                            {"copy", "--to", files / (text + ".copy")},
                            {"restore", "--target-dir", files / (text + ".node"), "--force"},
                            {"prune", "--keep-last", "1", "--dry-run"},
                            {"delete", "latest"},
                            {text}}) {
        for (const auto* form : {"--verbose", "--json"}) {
            auto words = command;
            words.insert(words.end(), {form, "-r", repository});
            const auto result = run_cli(words);
            CAPTURE(++round, form);
            CHECK_THAT(result.output + result.error_output,
                       !Contains("\x1b") && !Contains("\xc2\x9b") && !Contains(override_rtl));
        }
    }
    CHECK_THAT(run_cli({"show", "-r", repository}).output, Contains("x\\x1b[2Jy\\u009bKz\\u202e"));
    CHECK(run_cli({"show", "--json", "-r", repository}).line("summary")["node"] ==
          "rabbit@" + text);

    // `definitions` writes to standard output directly, and is escaped if that is a terminal.
    const auto terminal =
        harness::run("env", {"RABBITMQ_HOT_BACKUP_REPOSITORY=" + repository, "script", "-qec",
                             "'" + harness::cli_path().string() + "' definitions", "/dev/null"});
    CHECK(terminal.exit_code == 0);
    CHECK_THAT(terminal.output, Contains("\\u009bKz\\u202e") && !Contains("\xc2\x9b"));
}

TEST_CASE("list fits a terminal, and keeps every ID and problem") {
    const harness::TempDir files;
    const auto repository = files / "r";
    const auto corrupt = make_backup(repository, {.node = "rabbit@漢字漢字漢字漢字漢字漢字漢字"});
    flip_last_bit(repository / "packs" / (corrupt + ".0001.pack"));
    REQUIRE(run_cli({"verify", "-r", repository}).exit_code == 3);
    hot_backup::Coverage coverage;
    coverage.unflushed_queues = 1;
    const auto degraded = make_backup(repository, {.coverage = coverage});
    REQUIRE(run_cli({"tag", degraded, "--add", "更新前更新前更新前更新前", "-r", repository})
                .exit_code == 0);
    run_cli({"protect", degraded, "-r", repository});
    const auto unreadable = make_backup(repository);
    const std::string cluster = "20261123T000000.000Z";
    publish_parts(repository, cluster,
                  {make_part(repository, cluster, "rabbit@a", true),
                   make_part(repository, cluster, "rabbit@b", false)});
    flip_last_bit(repository / "manifests" / (unreadable + ".manifest"));

    const auto command = shell_command({"list", "--parts", "-r", repository}) + " 2> /dev/null";
    for (const int columns : {24, 40, 60, 79, 80, 100, 200}) {
        const auto listed = on_terminal(command, {}, columns);
        CAPTURE(columns, listed.output);
        CHECK(listed.exit_code == 3);
        CHECK(widest_line(listed.output) <= columns);
        for (const auto& text : Words{corrupt, degraded, unreadable, cluster, "CORRUPT",
                                      "DEGRADED*", "UNREADABLE", "rabbit@b"}) {
            CHECK_THAT(listed.output, Contains(text));
        }
    }
    CHECK_THAT(on_terminal(command + " | cat").output, Contains("PROTECTED  NODE"));
}

TEST_CASE("verify and copy show one total for several backups") {
    const harness::TempDir files;
    const auto repository = files / "r";
    for (const auto* content : {"a", "b", "c"}) {
        make_backup(repository, {.content = content});
    }
    for (Words words : {Words{"verify", "--all"}, Words{"copy", "--to", files / "copy"}}) {
        words.insert(words.end(), {"-r", repository});
        CHECK_THAT(on_terminal(shell_command(words)).output,
                   Contains(words[0] + ": 1 of 3 backups"));
    }
}

TEST_CASE("delete asks only a person, and deletes only what was confirmed") {
    const harness::TempDir files;
    const auto repository = files / "r";
    const auto exists = [&](const std::string& id) {
        return std::filesystem::exists(repository / "manifests" / (id + ".manifest"));
    };
    const auto scripted = shell_command({"delete", "latest", "-r", repository});
    for (const auto& script : {scripted + "; true", "exec " + scripted}) {
        const auto id = make_backup(repository);
        CHECK_THAT(on_terminal(script).output, !Contains("[y/N]"));
        CHECK_FALSE(exists(id));
    }
    // With job control, as in an interactive shell. The trap keeps the shell from using exec.
    const auto command = "set -m; trap : EXIT; " + scripted;
    const auto first = make_backup(repository);
    for (const auto* answer : {"n\n", "\n", "\x04"}) {
        const auto declined = on_terminal(command + " --quiet", {.input = answer});
        CHECK(declined.exit_code == 1);
        CHECK_THAT(declined.output, Contains(first) && Contains("Delete 1 backup? [y/N]"));
    }
    CHECK(on_terminal(command + " --dry-run").exit_code == 0);
    for (const auto* ending : {" --yes", " --json", " < /dev/null", " | cat"}) {
        const auto id = make_backup(repository);
        CHECK_THAT(on_terminal(command + ending).output, !Contains("[y/N]"));
        CHECK_FALSE(exists(id));
    }
    REQUIRE(exists(first));

    // A newer backup arrives while the question is open.
    const auto newer = make_backup(files / "other", {.instant = "2026-11-25T00:00:00Z"});
    const auto raced = harness::run(
        "bash",
        {"-ec",
         R"(coproc script -qec "$1" /dev/null; pid=$!; read -rd '?' <&"${COPROC[0]}"; )"
         R"(sh -c "$2"; echo y >&"${COPROC[1]}"; wait $pid)",
         "bash", command, shell_command({"copy", "-r", files / "other", "--to", repository})});
    INFO(raced.error_output);
    CHECK(raced.exit_code == 0);
    CHECK_FALSE(exists(first));
    CHECK(exists(newer));
}

}  // namespace terminal_cases
