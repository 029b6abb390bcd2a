// What somebody sees who mistypes, guesses, or has not read the manual.
#include "sidecar/base/nearest.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace usage_cases {

using namespace hot_backup;
using Catch::Contains;
using harness::run_cli;

namespace {

const std::vector<std::string> commands{"create",      "list",    "show",    "diff",   "verify",
                                        "definitions", "archive", "restore", "delete", "protect",
                                        "unprotect",   "note",    "prune",   "copy",   "key",
                                        "messages",    "import",  "history", "search"};

struct Refusal {
    std::string message;
    std::string hint;
};

// As people and as programs see it: the same.
Refusal refuse(std::vector<std::string> arguments) {
    const auto plain =
        run_cli(arguments, {.environment = {{"PATH", harness::cli_path().parent_path()}}});
    CHECK(plain.exit_code == 2);
    CHECK(plain.output.empty());
    arguments.emplace_back("--json");
    const auto json = run_cli(arguments);
    CHECK(json.exit_code == 2);
    CHECK(json.error_output.empty());
    REQUIRE(json.lines.size() == 1);
    const auto& error = json.lines.front();
    CHECK(error["message_type"] == "error");
    CHECK(error["exit_code"] == 2);
    Refusal refusal{error["message"], error["hint"]};
    INFO(refusal.message << " / " << refusal.hint);
    CHECK(plain.error_output == "ERROR: " + refusal.message + "\nHINT: " + refusal.hint + "\n");
    return refusal;
}

}  // namespace

TEST_CASE("one slip in a command's name is understood") {
    std::mt19937_64 random(20261220);
    // "uprotect" may be either.
    auto known = commands;
    std::erase(known, "unprotect");
    for (const auto& command : known) {
        for (int round = 0; round < 200; ++round) {
            auto word = command;
            const auto place = random() % word.size();
            switch (random() % 4) {
                case 0:
                    word.erase(place, 1);
                    break;
                case 1:
                    word.insert(place, 1, 'x');
                    break;
                case 2:
                    word[place] = 'x';
                    break;
                default:
                    std::swap(word[place], word[(place + 1) % word.size()]);
            }
            CAPTURE(word);
            // The first and the last letter are no neighbours: that is two slips.
            if (word.size() > 4 && place + 1 < command.size()) {
                CHECK(nearest(word, known) == command);
            }
        }
    }
    CHECK(nearest("crate", commands) == "create");
    CHECK(nearest("backup", commands).empty());
    CHECK(nearest("def", commands).empty());
    CHECK(nearest("defi", commands) == "definitions");
    CHECK(nearest("", commands).empty());
}

TEST_CASE("a misspelt command or option is named, with the one that was meant") {
    const auto command = refuse({"crate"});
    CHECK(command.message == "unknown command crate");
    CHECK_THAT(command.hint, Contains("Did you mean create?"));
    CHECK_THAT(refuse({"xyz"}).hint, !Contains("mean") && Contains("--help"));

    for (const std::vector<std::string>& arguments :
         std::vector<std::vector<std::string>>{{"list", "--repositry", "/x"},
                                               {"list", "--repositry=/x"},
                                               {"list", "-repository", "/x"},
                                               {"show", "latest", "--repo", "/x"},
                                               // The typo, not what is missing for want of it.
                                               {"note", "latest", "--txet", "a", "--reposiTory"}}) {
        CAPTURE(arguments);
        const auto option = refuse(arguments);
        CHECK_THAT(option.message, Contains(arguments.front() + " has no option -"));
        CHECK_THAT(option.hint,
                   Contains("Did you mean --repository?") || Contains("Did you mean --text?"));
        CHECK_THAT(option.hint, Contains("rabbitmq-hot-backup " + arguments.front() + " --help"));
    }
    // The value of an option is none.
    CHECK_THAT(refuse({"protect", "--reason", "--repositry"}).message, Contains("ID"));
}

TEST_CASE("commands of other backup tools lead to ours") {
    CHECK_THAT(refuse({"backup"}).hint, Contains("`create`"));
    CHECK_THAT(refuse({"-r", "/x", "init"}).hint, Contains("`create`") && Contains("`key create`"));
    CHECK_THAT(refuse({"snapshots"}).hint, Contains("`list`"));
    CHECK_THAT(refuse({"forget", "--keep-last", "3"}).hint, Contains("`prune`"));
}

TEST_CASE("common options may come before the command") {
    const harness::TempDir files;
    // A value that is also the name of a command.
    const auto id = cli_test::make_backup(files / "list");
    for (std::vector<std::string> words : std::vector<std::vector<std::string>>{
             {"-r", "list", "--json"},
             {"--json", "-rlist"},
             {"--repository=list", "-q", "--json"},
             {"--json", "--repository", "list", "--allow-unencrypted"}}) {
        words.insert(words.end(), {"show", "latest"});
        CAPTURE(words);
        CHECK(run_cli(words, {.directory = files.path()}).line("summary")["backup"] == id);
    }
    CHECK(run_cli({"-r"}).exit_code == 2);
    CHECK(run_cli({"--help", "list"}).output == run_cli({"list", "--help"}).output);
}

TEST_CASE("what is missing is said with the next step") {
    CHECK(refuse({"--all", "verify"}).message == "--all must come after the command");
    CHECK_THAT(refuse({"--repositry", "/x", "list"}).hint, Contains("Did you mean --repository?"));
    CHECK(refuse({"-r", "/x"}).message == "no command given");
    CHECK(refuse({"-r", "/x", "crate"}).message == "unknown command crate");
    const auto nothing = run_cli({});
    CHECK(nothing.exit_code == 2);
    CHECK_THAT(nothing.error_output, Contains("no command") && Contains("create"));
    CHECK_THAT(refuse({"delete"}).hint, Contains("delete --help"));
    CHECK_THAT(refuse({"restore"}).message, Contains("--target-dir or --into"));
    CHECK(refuse({"verify", "latest", "--all"}).message == "ID and --all cannot be used together");
    CHECK(refuse({"show", "--limit", "3"}).message == "--limit requires --list");
    CHECK(refuse({"show", "latest", "latest"}).message == "ID: expected one value, got 2");
    CHECK_THAT(run_cli({"protect", "latest", "--reason"}).error_output,
               Contains("--reason needs a value: TEXT"));
}

TEST_CASE("a time or a size that is none is answered with an example") {
    CHECK_THAT(refuse({"create", "--max-pause", "20s"}).message,
               Contains("1ms to 10s") && Contains("250ms or 1s"));
    CHECK_THAT(refuse({"create", "--max-pause", "0"}).message, Contains("250ms"));
    CHECK_THAT(refuse({"create", "--rate-limit", "fast"}).message, Contains("50MB or 1GiB"));
    CHECK_THAT(refuse({"prune", "--keep-last", "1", "--retry-lock", "-1"}).message,
               Contains("30s or 5min"));
    CHECK_THAT(refuse({"verify", "--boot", "--boot-timeout", "2d"}).message, Contains("10min"));
    CHECK_THAT(refuse({"note", "latest", "--text", "a", "--when", "someday"}).message,
               Contains("invalid time \"someday\""));
}

TEST_CASE("times may have a unit, and need none") {
    const harness::TempDir files;
    const auto repository = files / "r";
    cli_test::make_backup(repository);
    for (const std::string time : {"1", "1s", "0.5min", "500ms"}) {
        CAPTURE(time);
        CHECK(run_cli({"prune", "--keep-last", "1", "--retry-lock", time, "-r", repository})
                  .exit_code == 0);
    }
}

TEST_CASE("each command's help has an example and names what it takes") {
    for (const auto& command : commands) {
        CAPTURE(command);
        const auto help = run_cli({command, "--help"});
        CHECK(help.exit_code == 0);
        CHECK_THAT(help.output,
                   Contains("Examples:\n") && Contains("  sudo rabbitmq-hot-backup " + command));
    }
}

TEST_CASE("a reader that has seen enough is no error") {
    const harness::TempDir files;
    const auto repository = files / "r";
    cli_test::make_backup(repository);
    // The program begins when nobody reads its output any more.
    const std::string script =
        "mkfifo \"$3/gone\" && { read _ < \"$3/gone\"; \"$0\" \"$1\" -r \"$2\"; echo $? > "
        "\"$3/code\"; }"
        " | { exec <&-; echo > \"$3/gone\"; }";
    for (const std::string command : {"list", "show", "definitions"}) {
        CAPTURE(command);
        const harness::TempDir pipe;
        const auto result = harness::run(
            "/bin/sh", {"-c", script, harness::cli_path(), command, repository, pipe.path()});
        CHECK(result.error_output.empty());
        CHECK(cli_test::read_file(pipe / "code") == "1\n");
    }
}

}  // namespace usage_cases
