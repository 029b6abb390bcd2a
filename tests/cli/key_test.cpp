// Encrypted repositories, as an operator makes and uses them.
#include "sidecar/base/descriptor.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <catch2/catch.hpp>
#include <csignal>

namespace key_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;
using harness::CliResult;
namespace fs = std::filesystem;

namespace {

// An encrypted repository with a backup, and its key file.
class Place {
public:
    Place() {
        const auto created = run({"key", "create"});
        REQUIRE(created.exit_code == 0);
        CHECK(created.line("summary")["key_file_made"] == true);
        first_key = created.line("summary")["key"];
        keys_at_hand().key_file = files / "key";
        backup = make_backup(repository);
    }
    ~Place() { keys_at_hand() = {}; }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    // With the key, unless it is told another one.
    CliResult run(std::vector<std::string> arguments, const std::string& key = "key") const {
        arguments.insert(arguments.end(), {"--json", "-r", repository});
        if (!key.empty()) {
            arguments.insert(arguments.end(), {"--key-file", files / key});
        }
        return harness::run_cli(arguments);
    }

    harness::TempDir files;
    fs::path repository = files / "r";
    std::string first_key;
    std::string backup;
};

// For a case that opens the repository often: the default cost of scrypt would dominate its time.
void add_cheap_password(const Place& place, const std::string& password) {
    const PasswordRecipe recipe{random_bytes(16), {1024, 8, 1}};
    KeyRing ring(posix_file_system(), place.repository / "keys");
    const auto opened = open_ring(ring, place.repository, keys_at_hand());
    ring.add(OpeningKey{stretch_password(password, recipe.salt, recipe.cost), recipe},
             opened.masters);
    ring.write(posix_file_system(), place.repository / "keys");
}

std::string message(const CliResult& result) {
    INFO(result.output);
    REQUIRE(result.exit_code != 0);
    CHECK_FALSE(result.line("error")["hint"].get<std::string>().empty());
    return result.line("error")["message"];
}

// A script of bash, in `directory`, in which $0 is the program.
harness::Result run_script(const fs::path& directory, const std::string& script) {
    return harness::run("bash", {"-euc", script, harness::cli_path()}, {.directory = directory});
}

void check_script(const fs::path& directory, const std::string& script) {
    const auto result = run_script(directory, script);
    INFO(script << '\n' << result.error_output);
    CHECK(result.exit_code == 0);
}

}  // namespace

TEST_CASE("every command works in an encrypted repository with its key") {
    const Place place;
    for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
             {"list"},
             {"show", "latest"},
             {"verify", "latest"},
             {"protect", "latest"},
             {"unprotect", "latest"},
             {"note", "latest", "--text", "checked"},
             {"definitions", "--output", place.files / "definitions.json"},
             {"archive", "--output", place.files / "it.tar"},
             {"restore", "--target-dir", place.files / "node"},
             {"copy", "--to", place.files / "copies"},
             {"prune", "--keep-last", "1"},
             {"delete", "latest"}}) {
        CAPTURE(command);
        const auto result = place.run(command);
        INFO(result.output);
        CHECK(result.exit_code == 0);
    }
    CHECK(read_file(place.files / "node" / "0.rdq") == "messages");
    CHECK_THAT(read_file(place.files / "copies" / "repository.json"), Contains("AES-256-GCM"));
}

TEST_CASE("the environment names the key, and an option goes before it") {
    const Place place;
    const auto with = [&](const std::string& file, std::vector<std::string> arguments) {
        arguments.insert(arguments.begin(), {"show", "--json", "-r", place.repository});
        return harness::run_cli(
            arguments, {.environment = {{"RABBITMQ_HOT_BACKUP_KEY_FILE", place.files / file}}});
    };
    CHECK(with("key", {}).exit_code == 0);
    CHECK_THAT(message(with("none", {})), Contains("No such file"));
    CHECK(with("none", {"--key-file", place.files / "key"}).exit_code == 0);
}

TEST_CASE("without its key only the stored bytes of a repository are verified") {
    const Place place;
    const auto verified = place.run({"verify"}, "");
    CHECK(verified.exit_code == 1);
    CHECK_THAT(message(verified), Contains("not verified without their key"));
    CHECK(verified.line("summary")["whole"] == true);
    CHECK(verified.line("summary")["looked_inside"] == false);
    CHECK_THAT(message(place.run({"list"}, "")), Contains("no key was given"));
    make_key_file(place.files / "other", Secret::random());
    CHECK_THAT(message(place.run({"verify"}, "other")), Contains("does not open repository"));

    flip_last_bit(place.repository / "packs" / (place.backup + ".0001.pack"));
    const auto damaged = place.run({"verify"}, "");
    CHECK(damaged.exit_code == 3);
    CHECK(damaged.line("damage")["name"] == "packs/" + place.backup + ".0001.pack");
    CHECK(place.run({"verify"}).exit_code == 3);
}

TEST_CASE("keys are added, printed, typed in again and removed, but never the last one") {
    const Place place;
    const auto added = place.run({"key", "add", "--new-key-file", place.files / "second"});
    REQUIRE(added.exit_code == 0);
    CHECK(place.run({"show"}, "second").exit_code == 0);
    CHECK(place.run({"key", "list"}, "").line("summary")["keys"].size() == 2);

    const auto printed = harness::run_cli(
        {"key", "export", "-r", place.repository, "--key-file", place.files / "second"});
    harness::write_file(place.files / "typed", printed.output);
    CHECK(place.run({"show"}, "typed").exit_code == 0);

    CHECK_THAT(message(place.run({"key", "remove", "12345678"})),
               Contains("no key named 12345678"));
    CHECK_THAT(message(place.run({"key", "remove", place.first_key})),
               Contains("is in use by this command"));
    CHECK(place.run({"key", "remove", place.first_key}, "second").exit_code == 0);
    CHECK_THAT(message(place.run({"show"})), Contains("does not open"));
    const std::string last = added.line("summary")["key"];
    CHECK_THAT(message(place.run({"key", "remove", last}, "second")),
               Contains("is the repository's only key"));

    CHECK(place.run({"key", "rotate"}, "second").line("summary")["master_key"] == 3);
    CHECK(place.run({"copy", "--to", place.files / "t"}, "second").exit_code == 0);
    CHECK(place.run({"verify", "--all"}, "second").exit_code == 0);
}

TEST_CASE("a password from a file opens, too") {
    const Place place;
    harness::write_file(place.files / "password", "correct horse\n");
    REQUIRE(place.run({"key", "add", "--new-password-file", place.files / "password"}).exit_code ==
            0);
    const auto show = [&](const std::string& file) {
        return harness::run_cli(
            {"show", "--json", "-r", place.repository, "--password-file", place.files / file});
    };
    CHECK(show("password").exit_code == 0);
    harness::write_file(place.files / "wrong", "battery staple\n");
    CHECK_THAT(message(show("wrong")), Contains("this password does not open"));
    harness::write_file(place.files / "empty", "\n");
    CHECK_THAT(message(show("empty")), Contains("there is no password in"));
}

TEST_CASE("a password is read from a pipe, a command or the environment, once") {
    const Place place;
    check_script(place.files.path(), R"(
        cp -a r piped
        echo 'correct horse' | "$0" key add -r piped --key-file key --new-password-file -
        "$0" show -r piped --password-command 'echo correct horse')");
    add_cheap_password(place, "correct horse");
    // `copy` opens one repository and creates another.
    check_script(place.files.path(), R"(
        "$0" copy -r r --to one --password-command 'echo x >> calls; printf "correct horse\nme\n"'
        echo x | cmp - calls
        printf 'correct horse' | "$0" copy -r r --to one --password-file /dev/stdin
        "$0" copy -r r --to one --password-file <(echo 'correct horse')
        RABBITMQ_HOT_BACKUP_PASSWORD_COMMAND="echo 'correct horse'" "$0" show -r r
        RABBITMQ_HOT_BACKUP_PASSWORD='correct horse' "$0" show -r r
        if RABBITMQ_HOT_BACKUP_PASSWORD=wrong "$0" show -r r; then exit 1; fi
        RABBITMQ_HOT_BACKUP_PASSWORD=wrong "$0" show -r r --key-file key
        mkfifo fifo
        printf 'correct horse' > fifo &
        "$0" copy -r r --to one --password-file fifo
        # The pipe stays open, and has a second password in its second line.
        exec 3<> fifo
        printf 'correct horse\nbattery staple\n' >&3
        "$0" key add -r one --password-file - --new-password-file - <&3
        "$0" show -r one --password-command 'echo battery staple'
        "$0" copy -r r --to two --key-file <(cat key)
        cat key | "$0" copy -r r --to two --key-file -)");
}

TEST_CASE("a password command that fails is reported without its text or output") {
    const Place place;
    for (const auto& [command, expected] :
         {std::pair{"echo correct horse; exit 7", "failed with exit status 7"},
          {": horse", "printed no password"},
          {"yes horse", "the password command"},
          {"cat # horse", "printed no password"}}) {
        const auto result = harness::run_cli(
            {"list", "--json", "-r", place.repository, "--password-command", command},
            {.input = "not for the command\n"});
        CHECK_THAT(message(result), Contains(expected));
        CHECK_THAT(result.output, !Contains("horse"));
    }
    CHECK(place.run({"list", "--password-command", "true"}).exit_code == 2);
    const harness::ProcessOptions both{
        .environment = {{"RABBITMQ_HOT_BACKUP_PASSWORD_FILE", "file"},
                        {"RABBITMQ_HOT_BACKUP_PASSWORD_COMMAND", "false"}}};
    CHECK(harness::run_cli({"list", "-r", place.repository}, both).exit_code == 2);
    CHECK(
        harness::run_cli({"list", "-r", place.repository, "--key-file", place.files / "key"}, both)
            .exit_code == 0);
}

TEST_CASE("a signal ends the wait for a password") {
    const Place place;
    const auto result = run_script(place.files.path(), R"(
        "$0" list -r r --password-command 'kill -TERM $PPID; exec sleep 600')");
    CHECK(result.exit_code != 0);
    CHECK_THAT(result.error_output, Contains("interrupted by signal"));
}

TEST_CASE("a key may be on one line, as a password manager holds it") {
    const Place place;
    check_script(place.files.path(), R"(
        grep -v '^#' key | xargs > spaced
        tr -d ' -' < spaced > joined
        sed -E 's/^(.{16})0/\11/; t; s/^(.{16})./\10/' joined > mistyped
        printf '%064d' 0 > hex)");
    CHECK(place.run({"list"}, "spaced").exit_code == 0);
    CHECK(place.run({"list"}, "joined").exit_code == 0);
    CHECK_THAT(message(place.run({"list"}, "mistyped")),
               Contains("quarter 2 of the key is mistyped"));
    CHECK_THAT(message(place.run({"list"}, "hex")), Contains("does not have sixteen letters"));
}

TEST_CASE("files from Windows open a repository") {
    const Place place;
    check_script(place.files.path(), R"(
        printf '\xEF\xBB\xBFcorrect ho\xC4\x8Arse\r\n' > utf8
        "$0" key add -r r --key-file key --new-password-file utf8
        for order in LE BE; do
            iconv -f UTF-8 -t UTF-16$order utf8 | "$0" show -r r --password-file -
        done
        printf '\xEF\xBB\xBF' | cat - key > marked.key
        "$0" show -r r --key-file marked.key
        iconv -f UTF-8 -t UTF-16LE marked.key | "$0" show -r r --key-file -)");
}

TEST_CASE("a script's short password is accepted with a warning") {
    const harness::TempDir files;
    const auto created = harness::run_cli(
        {"key", "create", "--json", "-r", files / "r", "--password-file", "-"}, {.input = "a\n"});
    REQUIRE(created.exit_code == 0);
    CHECK_THAT(created.line("summary")["warnings"].dump(), Contains("shorter than 12 characters"));
    CHECK_THAT(read_file(files / "r" / "keys" / "ring"), Contains(R"("n":131072,)"));
}

TEST_CASE("a key is generated before there is a repository, and never overwritten") {
    const harness::TempDir files;
    check_script(files.path(), R"(
        RABBITMQ_HOT_BACKUP_KEY_FILE=unused "$0" key generate > printed
        [ ! -e unused ]
        "$0" key create -r first --key-file printed
        "$0" list -r first --key-file printed)");
    const std::vector<std::string> generate{"key", "generate", "--json", "--key-file",
                                            files / "key"};
    const auto name = harness::run_cli(generate).line("summary")["key"];
    CHECK(fs::status(files / "key").permissions() ==
          (fs::perms::owner_read | fs::perms::owner_write));
    const auto text = read_file(files / "key");
    CHECK(text != read_file(files / "printed"));
    CHECK_THAT(message(harness::run_cli(generate)), Contains("already exists"));
    CHECK(read_file(files / "key") == text);

    // The first backup creates the repository with it.
    keys_at_hand().key_file = files / "key";
    make_backup(files / "second");
    keys_at_hand() = {};
    CHECK(harness::run_cli({"key", "list", "--json", "-r", files / "second"})
              .line("summary")["keys"][0]["key"] == name);
}

TEST_CASE("a key file that root makes goes to the node's user, or a warning says what to do") {
    if (::geteuid() != 0) {
        harness::skip("only root can give a file away");
    }
    constexpr uid_t node_user = 4242;
    const harness::TempDir files;
    for (const char* name : {"node", "r"}) {
        fs::create_directory(files / name);
        REQUIRE(::chown((files / name).c_str(), node_user, node_user) == 0);
    }
    const auto owner_of = [&](const char* name) {
        struct stat status {};
        REQUIRE(::stat((files / name).c_str(), &status) == 0);
        return status.st_uid;
    };
    CHECK_THAT(run_script(files.path(), R"(
        "$0" key generate --key-file node/generated
        "$0" key create -r r --key-file created)")
                   .error_output,
               !Contains("chown"));
    CHECK(owner_of("node/generated") == node_user);
    CHECK(owner_of("created") == node_user);
    CHECK_THAT(run_script(files.path(), R"("$0" key generate --key-file roots)").error_output,
               Contains("chown rabbitmq roots"));
}

TEST_CASE("list and show say whether the repository is encrypted") {
    const Place place;
    CHECK(place.run({"list"}).line("repository")["encrypted"] == true);
    CHECK(place.run({"show"}).line("summary")["encrypted"] == true);
    const auto plain = place.files / "plain";
    REQUIRE(place.run({"copy", "--to", plain, "--unencrypted"}).exit_code == 0);
    CHECK(harness::run_cli({"list", "--json", "-r", plain}).line("repository")["encrypted"] ==
          false);
    CHECK(harness::run_cli({"show", "--json", "-r", plain}).line("summary")["encrypted"] == false);
    for (const std::string command : {"list", "show"}) {
        CHECK_THAT(
            harness::run_cli({command, "-r", place.repository, "--key-file", place.files / "key"})
                .output,
            Contains("encrypted") && Contains("AES-256-GCM"));
        CHECK_THAT(harness::run_cli({command, "-r", plain}).output, !Contains("encrypted"));
    }
}

TEST_CASE("what is encrypted becomes plain only where that was said") {
    const Place place;
    const auto plain = place.files / "plain";
    CHECK(place.run({"copy", "--to", plain, "--unencrypted"}).exit_code == 0);
    CHECK_THAT(read_file(plain / "manifests" / (place.backup + ".manifest")),
               Contains("rabbit@here"));
    CHECK_THAT(message(place.run({"copy", "--to", plain})), Contains("is not encrypted"));
    CHECK_THAT(message(place.run({"copy", "--existing", "--to", plain})),
               Contains("is not encrypted"));
    CHECK(harness::run_cli({"verify", "-r", plain}).exit_code == 0);

    make_key_file(place.files / "other", Secret::random());
    const auto there = place.files / "there";
    CHECK(place.run({"copy", "--to", there, "--to-key-file", place.files / "other"}).exit_code ==
          0);
    CHECK(
        harness::run_cli({"verify", "-r", there, "--key-file", place.files / "other"}).exit_code ==
        0);
}

TEST_CASE("with a key, an unencrypted repository is read only on request") {
    const Place place;
    fs::remove_all(place.repository);
    keys_at_hand() = {};
    make_backup(place.repository);
    for (std::vector<std::string> command : std::vector<std::vector<std::string>>{
             {"list"},
             {"show"},
             {"verify"},
             {"definitions", "--output", place.files / "definitions.json"},
             {"archive", "--output", place.files / "it.tar"},
             {"restore", "--target-dir", place.files / "node"},
             {"copy", "--to", place.files / "copies"}}) {
        CAPTURE(command);
        CHECK_THAT(message(place.run(command)), Contains("is not encrypted"));
        command.emplace_back("--allow-unencrypted");
        CHECK(place.run(command).exit_code == 0);
    }
    CHECK_THAT(read_file(place.files / "copies" / "repository.json"), Contains("AES-256-GCM"));
}

TEST_CASE("key list checks a key that is given, and marks it") {
    const Place place;
    REQUIRE(place.run({"key", "add", "--new-key-file", place.files / "second"}).exit_code == 0);
    const auto keys = place.run({"key", "list"}, "second").line("summary")["keys"];
    CHECK(keys[0]["given"] == false);
    CHECK(keys[1]["given"] == true);
    make_key_file(place.files / "other", Secret::random());
    harness::write_file(place.files / "garbage", "three\nshort\nlines\n");
    for (const std::string file : {"other", "garbage", "missing"}) {
        for (const std::string action : {"list", "export", "rotate"}) {
            CAPTURE(file, action);
            CHECK(place.run({"key", action}, file).exit_code == 1);
        }
    }
}

TEST_CASE("nothing is written with a key ring from before the removal of a key") {
    const Place place;
    const std::string leaked =
        place.run({"key", "add", "--new-key-file", place.files / "leaked"}).line("summary")["key"];
    const auto old = place.files / "old";
    fs::copy(place.repository, old, fs::copy_options::recursive);
    const auto put_back = [&](const char* name) {
        fs::remove_all(place.repository / name);
        fs::copy(old / name, place.repository / name, fs::copy_options::recursive);
    };
    CHECK(place.run({"key", "remove", leaked}).line("summary")["master_key"] == 2);
    SECTION("before the next backup") {
        put_back("keys");
    }
    SECTION("together with repository.json") {
        make_backup(place.repository);
        put_back("keys");
        put_back("repository.json");
    }
    for (const std::vector<std::string>& command :
         std::vector<std::vector<std::string>>{{"key", "list"},
                                               {"key", "rotate"},
                                               {"verify", place.backup},
                                               {"prune", "--keep-last", "1"}}) {
        CAPTURE(command);
        CHECK_THAT(message(place.run(command)), Contains("is outdated"));
    }
    CHECK_THAT(message(harness::run_cli({"copy", "--json", "-r", old, "--to", place.repository,
                                         "--key-file", place.files / "key"})),
               Contains("is outdated"));
    CHECK(place.run({"restore", place.backup, "--target-dir", place.files / "node"}).exit_code ==
          0);
}

TEST_CASE("a copy that has waited for a key rotation uses the new master key") {
    const Place place;
    const auto source = place.files / "source";
    fs::copy(place.repository, source, fs::copy_options::recursive);
    const auto added = make_backup(source, {.instant = "2026-12-24T07:00:00Z"});
    auto lock = wait_for_lock(posix_file_system(), place.repository, "key", {}, {});
    harness::Process copy(harness::cli_path(),
                          {"copy", "-r", source, "--to", place.repository, "--key-file",
                           place.files / "key", "--retry-lock", "60s"});
    harness::wait_for("its wait", [&] { return copy.error_output().contains("waiting"); });
    copy.signal(SIGSTOP);
    lock.reset();
    CHECK(place.run({"key", "rotate"}).exit_code == 0);
    copy.signal(SIGCONT);
    CHECK(copy.wait().exit_code == 0);
    CHECK(place.run({"verify", added}).exit_code == 0);
}

TEST_CASE("a repository that is there is not begun again") {
    const Place place;
    CHECK_THAT(message(place.run({"key", "create"}, "another")), Contains("already"));
    CHECK_FALSE(fs::exists(place.files / "another"));
    const auto plain = place.files / "plain";
    keys_at_hand() = {};
    make_backup(plain);
    for (const std::string action : {"add", "list", "rotate", "export"}) {
        CHECK_THAT(message(harness::run_cli(
                       {"key", action, "--json", "-r", plain, "--key-file", place.files / "key"})),
                   Contains("is not encrypted"));
    }
}

TEST_CASE("a password is typed at a terminal, which does not show it") {
    const harness::TempDir files;
    // Each answer is typed as soon as its question is there.
    const auto converse = [&](const std::string& command,
                              const std::vector<std::pair<std::string, std::string>>& answers) {
        const Descriptor terminal(::posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC));
        REQUIRE(::unlockpt(terminal.number()) == 0);
        harness::Process program(
            "sh", {"-c", R"(setsid --wait --ctty "$0" $1 -r "$2" <> "$3")", harness::cli_path(),
                   command, files / "r", ::ptsname(terminal.number())});
        std::string screen;
        const auto shows = [&](const std::string& text) {
            for (char byte = 0; ::read(terminal.number(), &byte, 1) == 1;) {
                screen += byte;
            }
            return screen.find(text) != std::string::npos;
        };
        for (const auto& answer : answers) {
            harness::wait_for(answer.first, std::chrono::seconds(60),
                              [&] { return shows(answer.first); });
            REQUIRE(::write(terminal.number(), answer.second.data(), answer.second.size()) > 0);
        }
        const int code = program.wait().exit_code;
        CHECK_FALSE(shows("horse"));
        return code;
    };
    CHECK(converse("key create", {{"New password", "short horse\n"}}) == 2);
    CHECK(converse("key create",
                   {{"New password", "a long horse\n"}, {"Repeat the password", "a hose\n"}}) == 2);
    CHECK(converse("key create", {{"New password", "a long horse\n"},
                                  {"Repeat the password", "a long horse\n"}}) == 0);
    CHECK(converse("list", {{"Password for", "a long horse\n"}}) == 0);
    CHECK(converse("list", {{"Password for", "no horse\n"}}) == 1);
}

}  // namespace key_cases
