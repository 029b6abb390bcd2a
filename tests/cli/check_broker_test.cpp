// `check`, `status` and `create --tag` with a real broker, and with real object storage.
#include "tests/cli/check_items.hpp"
#include "tests/cli/on_terminal.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

namespace check_broker_cases {

using namespace harness;
using Catch::Contains;
using Catch::StartsWith;
using cli_test::check_item;

TEST_CASE("check follows a broker from its first backup to a restart that would fail") {
    const TempDir files;
    const auto hook = files / "hook";
    std::ofstream(hook) << "#!/bin/sh\n";
    std::filesystem::permissions(hook, std::filesystem::perms::owner_all);
    Broker broker({.configuration = "hot_backup.hook.before = " + hook.string() + "\n"});
    auto environment = broker.client_environment();
    environment.merge(
        Environment{{"RABBITMQ_NODENAME", broker.node()}, {"SYS_PREFIX", files.path()}});
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.emplace_back("--json");
        auto result = run_cli(arguments, {.environment = environment});
        UNSCOPED_INFO(result.output);
        return result;
    };
    const auto check = [&] { return run({"check", "--rabbitmq-home", rabbitmq_home()}); };

    const auto first = check();
    CHECK(first.exit_code == 1);
    CHECK(first.line("summary")["failed"] == 0);
    CHECK_THAT(check_item(first, "backup"), StartsWith("warning"));

    // Also asserts that only a single path or command exceeds the terminal's width.
    const auto shown = [&](const std::vector<std::string>& arguments) {
        auto result =
            cli_test::on_terminal(cli_test::shell_command(arguments), {.environment = environment});
        std::erase(result.output, '\r');
        std::istringstream lines(result.output);
        for (std::string line; std::getline(lines, line);) {
            if (line.size() > 80 && !line.starts_with("  rabbitmqctl ")) {
                CHECK_THAT(line, Catch::Matches(R"(.{0,21}(\S+|`[^`]+`\S*))"));
            }
        }
        return result;
    };
    const std::vector<std::string> check_words{"check", "--rabbitmq-home", rabbitmq_home()};
    for (const auto& words : {check_words, {"status"}}) {
        const auto text = shown(words).output;
        INFO(text);
        CHECK_THAT(text, StartsWith("Not protected. Backups are not set up.\n") &&
                             Contains(" setup --copy-to"));
        CHECK(std::ranges::count(text, '`') == 2);
    }
    CHECK(shown({"status"}).exit_code == run({"status"}).exit_code);
    broker.eval(
        "{ok, _} = rabbit_hot_backup:change_settings("
        R"(#{<<"schedule">> => <<"@yearly">>}, #{user => <<"guest">>}).)");

    const auto created = run({"create", "--tag", "nightly", "--tag", "audit"}).line("summary");
    CHECK(created["tags"] == std::vector<std::string>{"audit", "nightly"});
    CHECK(run({"list", "--tag", "audit"}).line("summary")["backup"] == created["backup"]);
    const auto good = check();
    CHECK(good.exit_code == 0);
    for (const char* name : {"node", "cookie", "plugin", "settings", "repository", "storage",
                             "hooks", "space", "backup"}) {
        INFO(name);
        CHECK_THAT(check_item(good, name), StartsWith("ok"));
    }
    const auto status = run({"status"}).line("summary");
    CHECK(status["node"]["reachable"] == true);
    CHECK(status["node"]["next_backup"].is_string());
    for (const auto& words : {check_words, {"status"}}) {
        CHECK_THAT(shown(words).output,
                   StartsWith("Needs attention. Backup ") &&
                       (Contains("\nverdict: warning\n") || Contains("\nverdict      warning\n")));
    }
    CHECK_THAT(run_cli({"status"}, {.environment = environment}).output,
               StartsWith("repository   ") && Catch::EndsWith("\nverdict      warning\n"));

    if (broker.version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        const auto requirement = Contains("the message log requires RabbitMQ 3.13 or later");
        const auto refused =
            broker.tool("rabbitmqctl", {"set_hot_backup", "message_log.queues", "^orders"},
                        {{"ERL_LIBS", built_path("plugins")}});
        CHECK(refused.exit_code != 0);
        CHECK_THAT(refused.error_output, requirement);
        // The same value in the node's configuration is reported in the log.
        broker.eval(R"(application:set_env(rabbitmq_hot_backup, message_log_queues, "^orders").)");
        wait_for("the error", std::chrono::seconds(30), [&] {
            return broker.log().find("not being logged: the message log requires") !=
                   std::string::npos;
        });
        broker.eval("application:set_env(rabbitmq_hot_backup, message_log_queues, none).");
    }

    std::ofstream(files / "cookie") << "wrong";
    const auto rejected =
        run({"check", "--cookie-file", files / "cookie", "-r", broker.repository()});
    CHECK_THAT(check_item(rejected, "node"), StartsWith("ok"));
    CHECK_THAT(check_item(rejected, "cookie"), StartsWith("failed"));

    std::ofstream(broker.directory() / "rabbitmq.conf", std::ios::app)
        << "hot_backup.retention.keep_within = 6M\nhot_backup.time_zone = Europe/Berlin\n";
    CHECK_THAT(check_item(check(), "settings"),
               StartsWith("failed") && Contains("retention.keep_within") && !Contains("time_zone"));

    std::filesystem::rename(broker.repository(), files / "unmounted");
    std::filesystem::permissions(hook, std::filesystem::perms::owner_read);
    std::ofstream(broker.directory() / "rabbitmq.conf", std::ios::app)
        << "hot_backup.shedule = @daily\n";
    const auto bad = check();
    CHECK(bad.exit_code == 1);
    CHECK_THAT(check_item(bad, "settings"), StartsWith("failed") && Contains("hot_backup.shedule"));
    CHECK_THAT(check_item(bad, "repository"), StartsWith("failed") && Contains("is missing"));
    CHECK_THAT(check_item(bad, "hooks"), StartsWith("failed"));

    broker.eval("application:stop(rabbitmq_hot_backup).");
    const std::vector<std::string> status_words{"status", "-r", files / "unmounted"};
    const auto disabled = shown(status_words);
    CHECK(disabled.exit_code == 0);
    CHECK_THAT(disabled.output, StartsWith("Not protected.\n") && Contains("plugins enable"));
    CHECK(run(status_words).line("summary")["node"]["protection"]["verdict"] == "unprotected");

    broker.stop();
    CHECK_THAT(shown(status_words).output, StartsWith("Status unknown."));
    std::ofstream(files / "rabbitmq.conf")
        << "hot_backup.repository = " << (files / "unmounted").string() << '\n';
    std::ofstream(files / "advanced.config") << "[{rabbit, []}\n";
    environment.merge(Environment{{"RABBITMQ_CONFIG_FILE", files / "rabbitmq.conf"},
                                  {"RABBITMQ_ADVANCED_CONFIG_FILE", files / "advanced.config"}});
    const auto down = check();
    CHECK_THAT(check_item(down, "node"), StartsWith("failed"));
    CHECK_THAT(check_item(down, "settings"), StartsWith("failed") && Contains("advanced.config"));
    CHECK_THAT(check_item(down, "backup"), StartsWith("ok"));
}

TEST_CASE("root checks the settings as the owner of the plugins") {
    const auto is_readable = [](const std::string& path) {
        return run("setpriv", {"--reuid=999", "--regid=999", "--clear-groups", "test", "-r", path})
                   .exit_code == 0;
    };
    if (::geteuid() != 0 || !is_readable(rabbitmq_home())) {
        skip("needs root, and a RabbitMQ that other users can read");
    }
    const Port unused_epmd;
    const TempDir plugins;
    REQUIRE(::chown(plugins.path().c_str(), 999, 999) == 0);
    const auto file = plugins / "rabbitmq.conf";
    const auto check = [&] {
        const Environment environment{{"RABBITMQ_NODENAME", "absent@localhost"},
                                      {"SYS_PREFIX", plugins.path()},
                                      {"ERL_EPMD_PORT", std::to_string(unused_epmd.number())},
                                      {"RABBITMQ_CONFIG_FILE", file},
                                      {"RABBITMQ_PLUGINS_DIR", plugins.path()}};
        return check_item(run_cli({"check", "--json", "--rabbitmq-home", rabbitmq_home(), "-r",
                                   plugins / "backups"},
                                  {environment}),
                          "settings");
    };
    write_file(file, "heartbeat = 10\n");
    CHECK_THAT(check(), StartsWith("ok"));
    write_file(file, "heartbeat = often\n");
    CHECK_THAT(check(), StartsWith("failed"));
    std::filesystem::permissions(file, std::filesystem::perms::owner_read);
    CHECK_THAT(check(), StartsWith("warning") && Contains("user 999"));
}

TEST_CASE("check probes object storage, which stays empty", "[any_release]") {
    S3Server::skip_unless_installed(S3Product::minio);
    const S3Server server(S3Product::minio);
    const TempDir files;
    auto environment = server.environment();
    environment["SYS_PREFIX"] = files.path();
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--json", "-r", "s3://backups/r"});
        return run_cli(arguments, {.environment = environment});
    };
    CHECK(check_item(run({"check", "--offline"}), "storage") ==
          "ok: write, read, list and delete work");
    CHECK(server.administer({"ls", "--recursive", "store/backups"}).empty());

    REQUIRE(run({"key", "create", "--key-file", files / "key"}).exit_code == 0);
    CHECK(run({"check", "--offline", "--key-file", files / "key"}).line("summary")["failed"] == 0);
    CHECK(run({"unlock"}).line("summary")["removed"] == 0);

    environment["AWS_SECRET_ACCESS_KEY"] = "wrong";
    CHECK(run({"check", "--offline"}).line("summary")["failed"] > 0);
}

}  // namespace check_broker_cases
