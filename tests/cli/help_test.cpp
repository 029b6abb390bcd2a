// Help, `version` and shell completion. The commands are taken from the program's own help, so new
// ones are covered automatically. Completion is tried in the real shells.
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

namespace help_cases {

using Catch::Contains;
using harness::run_cli;
using Words = std::set<std::string>;

namespace {

std::vector<std::string> lines_of(const std::string& text) {
    std::vector<std::string> lines;
    std::istringstream stream(text);
    for (std::string line; std::getline(stream, line);) {
        lines.push_back(line);
    }
    return lines;
}

Words commands() {
    const auto help = run_cli({"--help"}).output;
    const auto begin = help.find("Commands:\n");
    Words names;
    for (const auto& line : lines_of(help.substr(begin, help.find("Common options:") - begin))) {
        if (line.starts_with("  ") && line[2] != ' ') {
            names.insert(line.substr(2, line.find(' ', 2) - 2));
        }
    }
    REQUIRE(names.size() > 20);
    return names;
}

Words long_options(const std::string& command) {
    Words names;
    for (const auto& line : lines_of(run_cli({command, "--help", "--verbose"}).output)) {
        std::istringstream words(line.starts_with("  -") ? line : "");
        for (std::string word; words >> word;) {
            const bool has_more = word.ends_with(',');
            if (word.starts_with("--")) {
                names.insert(word.substr(0, word.size() - (has_more ? 1 : 0)));
            }
            if (!has_more) {
                break;
            }
        }
    }
    return names;
}

// The label and description of each option in a help text, with single spaces.
std::vector<std::string> option_entries(const std::string& help) {
    std::vector<std::string> entries;
    bool is_in_entry = false;
    for (const auto& line : lines_of(help)) {
        if (line.starts_with("  -")) {
            entries.emplace_back();
        }
        is_in_entry = line.starts_with("  -") || (is_in_entry && line.starts_with("   "));
        std::istringstream words(is_in_entry ? line : "");
        for (std::string word; words >> word;) {
            entries.back() += word + ' ';
        }
    }
    return entries;
}

// Each driver gets the script and then command lines. For each line it prints the candidates, one
// per line, and then "END".
constexpr const char* bash_driver = R"sh(
source "$1"; shift
compopt() { :; }  # works only while readline completes
for line; do
    read -ra COMP_WORDS <<< "${line//=/ = }"
    [[ $line == *' ' ]] && COMP_WORDS+=('')
    COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
    $(complete -p rabbitmq-hot-backup | cut -d ' ' -f 3)
    printf '%s\n' "${COMPREPLY[@]}" END
done)sh";

constexpr const char* fish_driver = R"sh(
source $argv[1]
for line in $argv[2..]
    complete -C "$line" | string replace -r '\t.*' '' | string replace -r '^--.*=' ''
    echo END
end)sh";

// Zsh completes only in its line editor, so this types into a second shell on a pseudo-terminal.
constexpr const char* zsh_driver = R"sh(
export SCRIPT=$1; shift
cat > $SCRIPT.setup << 'END'
fpath=(${SCRIPT:h} $fpath)
autoload -U compinit && compinit -u -D
compadd() {
    local -a found
    if (( ! ${@[(I)-[ODA]]} )); then
        builtin compadd -O found "$@"
        print -rl -- $found >> $SCRIPT.found
    fi
    builtin compadd "$@"
}
try() { zle complete-word; BUFFER=''; print END >> $SCRIPT.found; print FINI''SHED }
unsetopt auto_list auto_menu
zle -N try; bindkey -e; bindkey '^T' try
print REA''DY
END
zmodload zsh/zpty
zpty shell 'TERM=vt100 zsh -f -i'
zpty -w shell 'source $SCRIPT.setup'
zpty -r shell seen '*READY*'
for line; do
    zpty -w -n shell "$line"$'\C-T'
    zpty -r shell seen '*FINISHED*'
done
zpty -d shell
cat $SCRIPT.found)sh";

// What `shell` offers at the end of each line, in a directory with `archive/` and `a.key`.
std::vector<Words> complete(const std::string& shell, const std::vector<std::string>& lines) {
    const harness::TempDir files;
    std::filesystem::create_directories(files / "work/archive");
    std::ofstream(files / "work/a.key") << "key";
    const auto script = files / "_rabbitmq-hot-backup";
    std::ofstream(script) << run_cli({"completion", shell}).output;
    std::ofstream(files / "driver") << (shell == "bash"  ? bash_driver
                                        : shell == "zsh" ? zsh_driver
                                                         : fish_driver);
    std::vector<std::string> arguments{"HOME=" + files.path().string(), shell, files / "driver",
                                       script};
    for (const auto& line : lines) {
        arguments.push_back("rabbitmq-hot-backup " + line);
    }
    const auto result = harness::run("env", arguments, {.directory = files / "work"});
    INFO(result.error_output);
    REQUIRE(result.exit_code == 0);
    CHECK(result.error_output.empty());
    std::vector<Words> offers(1);
    for (const auto& line : lines_of(result.output)) {
        if (line == "END") {
            offers.emplace_back();
        } else if (!line.empty()) {
            offers.back().insert(line.substr(0, line.find('/')));
        }
    }
    offers.pop_back();
    REQUIRE(offers.size() == lines.size());
    return offers;
}

}  // namespace

TEST_CASE("the help of every command fits 100 columns and has an example") {
    auto names = commands();
    names.insert("");
    for (const auto& name : names) {
        CAPTURE(name);
        const auto help =
            name.empty() ? run_cli({"--help"}) : run_cli({name, "--help", "--verbose"});
        CHECK(help.exit_code == 0);
        CHECK_THAT(help.output, Contains("Examples:\n"));
        CHECK_THAT(help.output, !Contains("Excludes:") && !Contains("Needs:") &&
                                    !Contains("INT in") && !Contains(":{"));
        for (const auto& line : lines_of(help.output)) {
            CAPTURE(line);
            CHECK(line.size() <= 100);
        }
        CHECK((name.empty() ? run_cli({"help"}) : run_cli({"help", name})).output == help.output);
    }
    CHECK_THAT(
        run_cli({"help", "restore"}).output,
        Contains("Options for choosing queues:\n  --queue") && Contains("--owner USER[:GROUP]"));
    const auto typo = run_cli({"help", "crate"});
    CHECK(typo.exit_code == 2);
    CHECK_THAT(typo.error_output, Contains("Did you mean create?"));
}

TEST_CASE("-h fits one screen, and has its examples first") {
    auto names = commands();
    names.insert("-h");
    for (const auto& name : names) {
        const auto help = run_cli({name, "-h"}).output;
        INFO(help);
        std::size_t rows = 0;
        for (const auto& line : lines_of(help)) {
            rows += line.size() > 80 ? 2U : 1U;
        }
        CHECK(rows <= 24);
        CHECK(help.find("Examples:") < help.find("Usage:"));
    }
    CHECK_THAT(run_cli({"restore", "orders"}).error_output, Contains("undo orders"));
    CHECK(run_cli({"history", "orders", "-r", "/nonexistent"}).exit_code == 10);
}

TEST_CASE("no help repeats an option, shortens a description or hides an argument") {
    auto names = commands();
    names.insert("--quiet");  // without a command: the help of the program
    for (const auto& name : names) {
        const auto help = run_cli({name, "--help", "--verbose"}).output;
        CAPTURE(name);
        const auto entries = option_entries(help);
        Words listed;
        for (const auto& entry : entries) {
            CAPTURE(entry);
            CHECK(listed.insert(entry.substr(0, entry.find_first_of(", "))).second);
        }
        for (const auto& entry : option_entries(run_cli({name, "-h"}).output)) {
            CAPTURE(entry);
            const auto whole = std::ranges::find_if(
                entries, [&](const std::string& other) { return other.starts_with(entry); });
            REQUIRE(whole != entries.end());
            CHECK_THAT(whole->substr(entry.size()),
                       Catch::Matches("(Requires \\S+ )?(Required\\. )?(Default: \\S+ )?"));
        }
        const auto command = "rabbitmq-hot-backup " + name + ' ';
        for (const auto& example : lines_of(help.substr(help.find("Examples:")))) {
            const auto at = example.find(command);
            if (at != std::string::npos && example.at(at + command.size()) != '-') {
                CHECK_THAT(help, Contains("Usage: " + command + "[OPTIONS] "));
            }
        }
    }
    CHECK_THAT(run_cli({"restore", "-h"}).output, Contains("whole vhost"));
    CHECK_THAT(run_cli({"--help"}).output, Contains("Key of an encrypted repository"));
    CHECK(run_cli({"--into", "rabbit@localhost", "undo", "-h"}).output ==
          run_cli({"undo", "-h"}).output);
}

TEST_CASE("the help groups the commands, and the short help of restore has the disaster option") {
    CHECK_THAT(run_cli({"--help"}).output,
               Contains("\n\nCommands for inspecting backups:\n  show") &&
                   Contains("\n\nOther commands:\n  completion") && !Contains("relay"));
    CHECK_THAT(run_cli({"-h"}).output, Contains("  restore") && !Contains("  show"));
    CHECK_THAT(run_cli({"restore", "-h"}).output, Contains("\n  --everything "));
}

TEST_CASE("the help of restore has a dozen options, and says where the others are") {
    const auto help = run_cli({"restore", "--help"}).output;
    CHECK(option_entries(help).size() == 12);
    CHECK_THAT(help, Contains("restore --help --verbose") && Contains("\n  --queue ") &&
                         !Contains("--owner"));
}

TEST_CASE("options for programs are hidden, but a mistake with one is still explained") {
    for (const auto& [command, option] : {std::pair{"list", "--unless"},
                                          {"list", "--changes"},
                                          {"messages", "--serve"},
                                          {"messages", "--page"},
                                          {"archive", "--framed"}}) {
        CHECK_THAT(run_cli({command, "--help"}).output + run_cli({command, "-h"}).output,
                   !Contains(option));
    }
    CHECK_THAT(run_cli({"list", "--unless", "none"}).error_output,
               Contains("--unless requires --json"));
}

TEST_CASE("the manual page and the option reference match the help") {
    const auto compared = harness::run(
        "sh", {harness::source_path("docs/man/generate.sh"), harness::cli_path(), "--check"}, {},
        std::chrono::minutes(2));
    INFO(compared.output << compared.error_output);
    CHECK(compared.exit_code == 0);
}

TEST_CASE("version prints the same number as --version") {
    const auto number = run_cli({"--version"}).output;
    CHECK(run_cli({"version"}).output == "rabbitmq-hot-backup " + number);
    CHECK(run_cli({"--json", "version"}).line("summary")["version"].get<std::string>() + "\n" ==
          number);
}

TEST_CASE("each shell completes commands, choices and paths") {
    const std::string shell = GENERATE("bash", "zsh", "fish");
    const std::vector<std::pair<std::string, Words>> cases{
        {"", commands()},
        {"help ", commands()},
        {"restor", {"restore"}},
        {"-r list --json restor", {"restore"}},
        {"--repository=/x restore --target-d", {"--target-dir"}},
        {"--repos", {"--repository"}},

        {"key rot", {"rotate"}},
        {"completion ", {"bash", "fish", "zsh"}},
        {"create --compression ", {"none", "zstd"}},
        {"create --compression=zs", {"zstd"}},
        {"create --rate-limit ", {}},
        {"list --repository a", {"archive"}},
        {"list --key-file a", {"a.key", "archive"}}};
    std::vector<std::string> lines(cases.size());
    std::ranges::transform(cases, lines.begin(), [](const auto& one) { return one.first; });
    const auto offers = complete(shell, lines);
    for (std::size_t i = 0; i < cases.size(); ++i) {
        CAPTURE(shell, lines[i]);
        CHECK(offers[i] == cases[i].second);
    }
}

TEST_CASE("each shell completes every option of every command") {
    std::vector<std::string> lines;
    std::vector<Words> expected;
    for (const auto& command : commands()) {
        lines.push_back(command + " --");
        expected.push_back(long_options(command));
    }
    for (const std::string shell : {"bash", "zsh", "fish"}) {
        const auto offers = complete(shell, lines);
        for (std::size_t i = 0; i < lines.size(); ++i) {
            CAPTURE(shell, lines[i]);
            CHECK(offers[i] == expected[i]);
        }
    }
}

TEST_CASE("each shell completes the names in a repository, as text") {
    const std::string shell = GENERATE("bash", "zsh", "fish");
    const harness::TempDir files;
    const auto repository = files / "my r";
    const auto old = cli_test::make_backup(
        repository,
        {.instant = "2025-01-01T00:00:00Z", .vhost = "shop eu", .queue_names = {"gone"}});
    const std::string code = "b$(touch ran)`touch ran`;!x";
    const std::string quotes = "it's \"x\" 'y'";
    const auto id = cli_test::make_backup(
        repository, {.queue_names = {"a b", code, quotes, "c:d=e@f", "g*[1]\\", "漢字",
                                     "x\x1b[2J\ntouch ran"}});
    run_cli({"tag", id, "--add", "before-upgrade", "-r", repository});
    std::ofstream(files / "password") << "correct horse battery staple";
    REQUIRE(
        run_cli({"key", "create", "-r", files / "locked", "--password-file", files / "password"})
            .exit_code == 0);

    // The keys, and the arguments that must result.
    std::vector<std::pair<std::string, std::string>> cases{
        {"show -r nowhere lat\t", "|latest|"},
        {"-r 'my r' show 2026\t", id + '|'},
        {"delete --repository=my\\ r 2025\t", old + '|'},
        {"show -r ~/my\\ r --tag bef\t", "|before-upgrade|"},
        {"show -r locked 2\t", "|2|"},
        {"show -r locked --password-command 'touch ran' 2\t", "|2|"},
        {"show -r \"$(touch ran)\" 2\t\x15rabbitmq-hot-backup erased", "erased|"}};
    for (const auto& [keys, name] : std::vector<std::pair<std::string, std::string>>{
             {"--queue a", "a b"},
             {"--queue=a\\ ", "--queue=a b"},
             {"--queue b", code},
             {"--queue \"b", code},
             {"--queue it", quotes},
             {"--queue 'it", quotes},
             {"--queue c:d=e@", "c:d=e@f"},
             {"--queue //g", "//g*[1]\\"},
             {"--queue 漢", "漢字"},
             {"--queue sho", "shop eu/gone"},
             {"--vhost sho", "shop eu"},
             {"--vhost 'shop eu' --queue g", "gone"}}) {
        cases.emplace_back("restore -r 'my r' " + keys + '\t', '|' + name + '|');
    }
    std::vector<std::string> arguments{harness::source_path("tests/cli/type_into_shell.sh"), shell};
    for (const auto& one : cases) {
        arguments.push_back(one.first);
    }
    const harness::Environment environment{
        {"HOME", files.path()},
        {"LC_ALL", "C.UTF-8"},
        {"PATH", harness::cli_path().parent_path().string() + ":/usr/bin:/bin"}};
    const auto typed =
        harness::run("bash", arguments, {environment, files.path()}, std::chrono::minutes(2));
    const auto results = lines_of(cli_test::read_file(files / "arguments"));
    CAPTURE(shell, results);
    REQUIRE(results.size() == cases.size());
    for (std::size_t i = 0; i < cases.size(); ++i) {
        CHECK_THAT(results[i], Catch::EndsWith(cases[i].second));
    }
    CHECK_THAT(typed.output, !Contains("ERROR") && !Contains("Password for"));
    CHECK_FALSE(std::filesystem::exists(files / "ran"));
    CHECK_THAT(run_cli({"complete-names", "queues"}, {.input = "-r" + repository.string()}).output,
               Contains("a b\n") && !Contains("[2J"));
}

}  // namespace help_cases
