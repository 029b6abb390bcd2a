// Which repository a command works in that was told none, by the configuration files of RabbitMQ:
// no node runs here.
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/shell_variables.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <unistd.h>
#include <catch2/catch.hpp>

#include <fstream>

namespace configured_repository_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;
namespace fs = std::filesystem;

namespace {

// A machine with configuration files, and nobody who could be asked.
class Machine {
public:
    Machine() { fs::create_directories(configuration() / "conf.d"); }

    fs::path configuration() const { return files_ / "etc/rabbitmq"; }
    fs::path operator/(const std::string& name) const { return files_ / name; }

    void write(const std::string& name, const std::string& content) const {
        std::ofstream(configuration() / name) << content;
    }

    harness::CliResult run(std::vector<std::string> arguments,
                           const harness::Environment& environment = {}) const {
        arguments.emplace_back("--json");
        return run_for_people(arguments, environment);
    }

    harness::CliResult run_for_people(const std::vector<std::string>& arguments,
                                      harness::Environment environment = {}) const {
        environment.merge(harness::Environment{{"SYS_PREFIX", files_.path()},
                                               {"RABBITMQ_NODENAME", "rabbit@elsewhere.invalid"},
                                               {"RABBITMQ_HOT_BACKUP_REPOSITORY", std::nullopt}});
        return harness::run_cli(arguments, {.environment = environment});
    }

    // By the configuration, or the default.
    std::string chosen(const harness::Environment& environment = {}) const {
        const auto result = run({"list"}, environment);
        INFO(result.output);
        REQUIRE_FALSE(result.line("repository").is_null());
        return result.line("repository")["path"];
    }

private:
    harness::TempDir files_;
};

}  // namespace

TEST_CASE("the setting is found in rabbitmq.conf as RabbitMQ reads it") {
    const auto in = [](const std::string& text) {
        return value_in_settings(text, "hot_backup.repository");
    };
    CHECK(in("hot_backup.repository = /a b/ü") == "/a b/ü");
    CHECK(in("  hot_backup.repository=/a  # the disk\r\n") == "/a");
    CHECK(in("hot_backup.repository = '/a#b'\n") == "/a#b");
    CHECK(in("hot_backup.repository = \"/a b\"\n") == "/a b");
    CHECK(in("hot_backup.repository = /a\nhot_backup.repository = /b\n") == "/b");
    CHECK(in("# hot_backup.repository = /a\nhot_backup.repository.x = /b\n").empty());
    CHECK(in("").empty());
    CHECK(in("hot_backup.repository").empty());
}

TEST_CASE("the setting is found in advanced.config") {
    const auto in = [](const std::string& text) { return value_in_terms(text, "repository"); };
    CHECK(in("[{rabbitmq_hot_backup, [{port, true}, {repository, \"/a b\"}]}].") == "/a b");
    CHECK(in("[{rabbitmq_hot_backup,[{repository,<<\"/ü\"/utf8>>}]}].") == "/ü");
    CHECK(in("[{rabbit, [{repository, \"/a\"}]}, {rabbitmq_hot_backup, []},"
             " {other, [{repository, \"/b\"}]}].")
              .empty());
    CHECK(
        in("[{rabbitmq_hot_backup, [\n %% {repository, \"/a\"},\n {repository, \"/b\\\"]\"}]}].") ==
        "/b\"]");
    for (const std::string text : {"", "[", "\"", "{rabbitmq_hot_backup,[{repository", "]]}}", "%",
                                   "{rabbitmq_hot_backup,[{repository,\"", "\"\\"}) {
        CAPTURE(text);
        CHECK(in(text).size() <= 1);
    }
}

TEST_CASE("plain assignments of rabbitmq-env.conf are understood") {
    CHECK(assigned("CONFIG_FILE=/a", "CONFIG_FILE") == "/a");
    CHECK(assigned("export RABBITMQ_CONFIG_FILE=\"/a b\" # x\n", "CONFIG_FILE") == "/a b");
    CHECK(assigned("#CONFIG_FILE=/a\nCONFIG_FILES=/b\n", "CONFIG_FILE").empty());
}

TEST_CASE("files are read where RabbitMQ reads them, and in its order") {
    const Machine machine;
    CHECK(machine.chosen() == "/var/backups/rabbitmq");
    machine.write("rabbitmq.conf", "hot_backup.repository = /main\n");
    CHECK(machine.chosen() == "/main");
    machine.write("conf.d/10.conf", "hot_backup.repository = /ten\n");
    machine.write("conf.d/20.conf", "hot_backup.repository = /twenty\n");
    machine.write("conf.d/30.conf.removed", "hot_backup.repository = /thirty\n");
    CHECK(machine.chosen() == "/twenty");
    machine.write("advanced.config", "[{rabbitmq_hot_backup, [{repository, \"/advanced\"}]}].");
    CHECK(machine.chosen() == "/advanced");

    const auto other = machine / "other";
    std::ofstream(other.string() + ".conf") << "hot_backup.repository = /other\n";
    const harness::Environment no_others{{"RABBITMQ_CONFIG_FILES", machine / "none/*"},
                                         {"RABBITMQ_ADVANCED_CONFIG_FILE", machine / "none"}};
    auto environment = no_others;
    environment["RABBITMQ_CONFIG_FILE"] = other;
    CHECK(machine.chosen(environment) == "/other");
    machine.write("rabbitmq-env.conf", "CONFIG_FILE=" + other.string() + "\n");
    CHECK(machine.chosen(no_others) == "/other");
    // The older format, which RabbitMQ prefers.
    std::ofstream(other.string() + ".config")
        << "[{rabbitmq_hot_backup, [{repository, \"/older\"}]}].";
    CHECK(machine.chosen(no_others) == "/older");
}

TEST_CASE("include lines are followed as RabbitMQ follows them") {
    const Machine machine;
    const auto set = [](const std::string& path) {
        return "hot_backup.repository = " + path + '\n';
    };
    fs::create_directory(machine.configuration() / "site");
    machine.write("site.conf", "hot_backup.repository = /site");
    machine.write("site/10.conf", set("/ten"));
    machine.write("site/9.conf", set("/nine"));
    machine.write("site/.hidden.cfg", set("/hidden"));
    machine.write("site/nested", "include 10.conf\n");
    machine.write("site/reference", set("/$(cluster_name)"));
    machine.write("site/circular", set("/circular") + "include ../rabbitmq.conf\n");
    for (const auto& [lines, expected] : std::vector<std::pair<std::string, std::string>>{
             {"include site.conf", "/site"},
             {" \tinclude  site.conf # a = b\r\n", "/site"},
             {"include " + (machine.configuration() / "site.conf").string() + "\r\n", "/site"},
             {"include site.conf\n" + set("/later"), "/later"},
             {"include site.conf\n" + set("/later") + "include site.conf", "/site"},
             {"include site/*.conf", "/nine"},
             {"include site/*.cfg", "/hidden"},
             {"include site/nested", "/ten"},
             {"include site/reference\ncluster_name = shop", "/shop"},
             {"include site/circular", "/circular"},
             {"include s*/9.conf", "/main"},
             {"include missing.conf\ninclude missing/*", "/main"},
             {"# include site.conf\ninclude = site.conf", "/main"}}) {
        CAPTURE(lines);
        machine.write("rabbitmq.conf", set("/main") + lines);
        CHECK(machine.chosen() == expected);
    }

    machine.write("conf.d/10.conf", "include ../site.conf\n");
    REQUIRE(::setenv("SYS_PREFIX", (machine / "").parent_path().c_str(), 1) == 0);
    const auto configured = configured_repository();
    CHECK(configured.file.filename() == "site.conf");
    CHECK(configured.unread.empty());
}

TEST_CASE("references in the repository setting are expanded while the node is down") {
    const Machine machine;
    machine.write("rabbitmq.conf",
                  "cluster_name = shop\n"
                  "hot_backup.repository = $(BACKUPS)/$(cluster_name)\n");
    CHECK(machine.chosen({{"BACKUPS", "/mnt"}}) == "/mnt/shop");
    CHECK_THAT(machine.run({"list"}).line("error")["hint"].get<std::string>(),
               Contains("$(BACKUPS)") && !Contains("cannot read"));
    machine.write("rabbitmq-env.conf", "export BACKUPS=/srv\n");
    CHECK(machine.chosen() == "/srv/shop");
    machine.write("place", "/from/file\n");
    machine.write("rabbitmq.conf", "hot_backup.repository = $(<" +
                                       (machine.configuration() / "place").string() + ")\n");
    CHECK(machine.chosen() == "/from/file");
    machine.write("rabbitmq.conf", "hot_backup.repository = /$(hot_backup.repository)\n");
    CHECK(machine.chosen() == "/var/backups/rabbitmq");
}

TEST_CASE("commands work in the configured repository, and say so") {
    const Machine machine;
    const auto repository = machine / "Sicherungen für uns";
    const auto id = make_backup(repository);
    machine.write("rabbitmq.conf", "hot_backup.repository = " + repository.string() + "\n");
    for (const std::vector<std::string>& command :
         std::vector<std::vector<std::string>>{{"list"},
                                               {"show"},
                                               {"verify"},
                                               {"restore", "--target-dir", machine / "node"},
                                               {"prune", "--keep-last", "1"}}) {
        CAPTURE(command);
        const auto result = machine.run(command);
        INFO(result.output);
        CHECK(result.exit_code == 0);
        CHECK(result.line("summary")["repository"] == repository.string());
    }

    // What is said explicitly counts more.
    const auto other = machine / "other";
    make_backup(other);
    const auto by_environment = machine.run({"list"}, {{"RABBITMQ_HOT_BACKUP_REPOSITORY", other}});
    CHECK(by_environment.line("repository")["path"] == other.string());
    const auto by_option =
        machine.run({"list", "-r", repository}, {{"RABBITMQ_HOT_BACKUP_REPOSITORY", other}});
    CHECK(by_option.line("repository")["path"] == repository.string());
    CHECK_FALSE(by_option.line("summary").contains("repository"));
}

TEST_CASE("a restore says when the node's last backup is elsewhere") {
    const Machine machine;
    const auto repository = machine / "configured";
    make_backup(repository);
    machine.write("rabbitmq.conf", "hot_backup.repository = " + repository.string() + "\n");
    const auto data = machine / "rabbit@broker";
    const auto restored = [&](const std::string& last) {
        harness::write_file(data.string() + "-backup_repositories",
                            "{<<\"" + last + "\">>,<<\"1f0d\">>}.\n{<<\"/older\">>,<<\"2a\">>}.\n");
        return machine.run_for_people({"restore", "--target-dir", data.string() + "/"})
            .error_output;
    };
    CHECK_THAT(restored("/set/while/it/ran"), Contains("--repository /set/while/it/ran"));
    CHECK_THAT(restored(repository), !Contains("WARNING: the node's last backup"));
}

TEST_CASE("where there is no repository, the error says what to do") {
    const Machine machine;
    const auto nothing = machine / "nothing";
    machine.write("rabbitmq.conf", "hot_backup.repository = " + nothing.string() + "\n");
    const auto missing = machine.run({"list"});
    CHECK(missing.exit_code == 10);
    CHECK_THAT(missing.line("error")["message"].get<std::string>(), Contains(nothing.string()));
    CHECK_THAT(missing.line("error")["hint"].get<std::string>(),
               Contains("rabbitmq-hot-backup create") && Contains("--repository"));

    // It may be configured in a way that only RabbitMQ understands.
    machine.write("conf.d/10.conf", "hot_backup.repository = $(<secret)\n");
    CHECK_THAT(
        machine.run({"list"}).line("error")["hint"].get<std::string>(),
        Contains((machine.configuration() / "conf.d/10.conf").string()) && Contains("$(<secret)"));
}

TEST_CASE("a user who may not read the configuration is told") {
    const Machine machine;
    machine.write("rabbitmq.conf", "hot_backup.repository = /main\ninclude site/*\n");
    fs::create_directory(machine.configuration() / "site");
    machine.write("site/local.conf", "");
    const auto open_to_all = fs::perms::all & ~fs::perms::others_write;
    fs::permissions(machine / "", open_to_all);
    for (const auto& entry : fs::recursive_directory_iterator(machine / "")) {
        fs::permissions(entry.path(), open_to_all);
    }
    REQUIRE(::setenv("SYS_PREFIX", (machine / "").parent_path().c_str(), 1) == 0);
    CHECK(configured_repository().path == "/main");

    const auto closed = GENERATE("rabbitmq.conf", "conf.d", "site", "site/local.conf", "");
    CAPTURE(closed);
    const auto path = *closed == '\0' ? machine.configuration() : machine.configuration() / closed;
    const auto self = ::geteuid();
    fs::permissions(path, fs::perms::none);
    REQUIRE(::seteuid(self == 0 ? 65534 : self) == 0);
    const auto configured = configured_repository();
    REQUIRE(::seteuid(self) == 0);
    fs::permissions(path, fs::perms::owner_all);
    CHECK(configured.unread == std::vector{path});
}

}  // namespace configured_repository_cases
