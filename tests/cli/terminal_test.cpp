// What reaches the terminal: --quiet, --verbose, and no control character from users' text.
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

}  // namespace terminal_cases
