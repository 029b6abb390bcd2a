// Commands that are told no repository work in that of the node, whether it runs or not.
#include "tests/cli/on_terminal.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace node_repository_cases {

using namespace harness;

namespace {

// As an operator on the node's machine, whose RabbitMQ has its configuration elsewhere.
Environment environment_beside(const Broker& broker) {
    auto environment = broker.client_environment();
    environment.merge(
        Environment{{"RABBITMQ_NODENAME", broker.node()},
                    {"RABBITMQ_HOT_BACKUP_REPOSITORY", std::nullopt},
                    {"SYS_PREFIX", broker.directory()},
                    {"RABBITMQ_CONFIG_FILE", broker.directory() / "rabbitmq.conf"},
                    {"RABBITMQ_ADVANCED_CONFIG_FILE", broker.directory() / "advanced.config"}});
    return environment;
}

CliResult run_beside(const Broker& broker, std::vector<std::string> arguments, int exit_code = 0) {
    const auto environment = environment_beside(broker);
    arguments.emplace_back("--json");
    auto result = run_cli(arguments, {.environment = environment}, std::chrono::minutes(10));
    INFO(arguments.front() << ": " << result.output);
    REQUIRE(result.exit_code == exit_code);
    return result;
}

void check_commands(const Broker& broker, const std::filesystem::path& repository) {
    const TempDir files;
    CHECK(run_beside(broker, {"list"}).line("repository")["path"] == repository.string());
    for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
             {"show"}, {"restore", "--target-dir", files / "node"}}) {
        CHECK(run_beside(broker, command).line("summary")["repository"] == repository.string());
    }
}

void check_long_commands_on_terminal(const Broker& broker) {
    const TempDir files;
    const auto shown = [&](const std::vector<std::string>& words, const std::string& ending = "") {
        const auto result =
            cli_test::on_terminal(cli_test::shell_command(words) + ending,
                                  {environment_beside(broker), files.path(), "y\n"});
        INFO(result.output);
        CHECK(result.exit_code == 0);
        return result.output;
    };
    const std::string message = R"({"body":"x","properties":{"delivery_mode":2}})";
    std::ofstream(files / "in") << message << '\n' << message << '\n';
    for (const std::string queue : {"a", "b"}) {
        broker.eval(R"(rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<")" + queue +
                    R"(">>), true, false, [], none, <<"test">>), ok.)");
        CHECK_THAT(shown({"import", "--queue", queue, "in"}), Catch::Contains("of 92 B"));
    }
    run_beside(broker, {"create"});
    CHECK_THAT(shown({"messages", "--queue", "a"}, " > out"), Catch::Contains("2 of 2 messages"));
    CHECK_THAT(shown({"messages", "--queue", "a"}, " | cat"), !Catch::Contains("export"));
    CHECK_THAT(shown({"search", "x"}), Catch::Contains("search: 1 of 2 backups"));
    CHECK_THAT(shown({"restore", "--vhost", "/", "--append"}),
               Catch::Contains("deliver to 2 queues: 4 of 4 messages"));
    CHECK(run_beside(broker, {"restore", "-n", broker.node(), "--all", "--dry-run"})
              .line("summary")["node"] == broker.node());
    CHECK(run_cli({"complete-names", "queues"},
                  {.environment = broker.client_environment(), .input = "--node=" + broker.node()})
              .output == "a\nb\n");
}

void check_configured_prune(const Broker& broker) {
    const TempDir files;
    const std::string tagged =
        run_beside(broker, {"create", "--tag", "keep"}).line("summary")["backup"];
    run_beside(broker, {"create"});
    run_beside(broker, {"copy", "--to", files / "copy"});
    run_beside(broker, {"prune", "--configured"}, 1);
    set_hot_backup(broker, "retention.keep_tag", "keep");
    set_hot_backup(broker, "retention.keep_last", "1");
    run_beside(broker, {"prune", "--configured", "--keep-last", "9"}, 2);
    run_beside(broker, {"prune", "--configured", "-r", files / "copy"}, 2);
    broker.eval("application:set_env(rabbitmq_hot_backup, time_zone, 42).");
    run_beside(broker, {"prune", "--configured"}, 1);
    broker.eval("application:set_env(rabbitmq_hot_backup, time_zone, local).");
    CHECK_THAT(run_cli({"prune", "--configured", "--dry-run"}, {environment_beside(broker)}).output,
               Catch::Contains("UTC+0900") && Catch::Contains("2 backups would be removed"));
    CHECK(run_beside(broker, {"prune", "--configured"}).line("summary")["removed"].size() == 2);
    CHECK(run_beside(broker, {"list"}).line("summary")["backup"] == tagged);
}

// A backup that the plugin makes, and its verification after it.
bool plugin_backs_up(const Broker& broker) {
    return broker
        .eval(
            "{ok, _} = rabbit_hot_backup:start_backup(#{}), "
            "Wait = fun Again() -> "
            "case [State || #{kind := verify, state := State} <- rabbit_hot_backup:history()] of "
            "[State | _] -> State; [] -> timer:sleep(50), Again() end end, Wait().",
            std::chrono::minutes(2))
        .is_atom("done");
}

}  // namespace

TEST_CASE("a node that is told a key makes encrypted backups, and the commands find it") {
    const TempDir files;
    const auto key = files / "key";
    Broker broker({.configuration = "hot_backup.encryption.key_file = " + key.string() + "\n"});
    const auto refused = run_cli(
        {"create", "--json", "--node", broker.node(), "--cookie-file", broker.cookie_file()},
        {.environment = broker.client_environment()}, std::chrono::minutes(2));
    CHECK(refused.exit_code == 1);
    CHECK_THAT(refused.line("error")["message"].get<std::string>(),
               Catch::Contains("cannot use the key file"));
    CHECK_FALSE(std::filesystem::exists(broker.repository() / "repository.json"));

    const auto status_says = [&](const std::string& encrypted) {
        return broker
            .eval(
                "#{repository := #{encrypted := Said}} = rabbit_hot_backup_overview:status(), "
                "Said.")
            .is_atom(encrypted);
    };
    CHECK(status_says("null"));

    run_beside(broker, {"key", "create"});
    CHECK(std::filesystem::exists(key));
    CHECK(status_says("true"));
    CHECK_THAT(broker.rabbitmqctl({"hot_backup_status"}),
               Catch::Contains(broker.repository().string() + ", encrypted"));
    // The command line, the port program, and the commands that the plugin runs.
    const std::string first = run_beside(broker, {"create"}).line("summary")["backup"];
    CHECK(plugin_backs_up(broker));
    CHECK(run_beside(broker, {"verify"}).line("summary")["backup"] != first);
    check_commands(broker, broker.repository());
    run_beside(broker, {"verify", "--all"});
    run_beside(broker, {"verify", "--boot"});
    run_beside(broker, {"copy", "--to", files / "copies"});
    run_beside(broker, {"show", "--repository", files / "copies"});
    run_beside(broker, {"delete", first});
    run_beside(broker, {"prune", "--keep-last", "1"});

    // The node notices when all of the repository is rolled back, even if it is rotated again.
    std::filesystem::copy(broker.repository(), files / "old",
                          std::filesystem::copy_options::recursive);
    run_beside(broker, {"key", "rotate"});
    run_beside(broker, {"create"});
    std::filesystem::remove_all(broker.repository());
    std::filesystem::copy(files / "old", broker.repository(),
                          std::filesystem::copy_options::recursive);
    run_beside(broker, {"key", "rotate"});
    CHECK_THAT(run_cli({"create", "--json", "--node", broker.node(), "--cookie-file",
                        broker.cookie_file()},
                       {.environment = broker.client_environment()}, std::chrono::minutes(2))
                   .line("error")["message"]
                   .get<std::string>(),
               Catch::Contains("lacks the master key"));
    run_beside(broker, {"create", "--new-repository"});
    run_beside(broker, {"create"});

    for (const auto& place : {broker.repository(), files / "copies"}) {
        for (const auto& entry : std::filesystem::recursive_directory_iterator(place)) {
            if (entry.is_regular_file()) {
                CHECK_THAT(read_file(entry.path()), !Catch::Contains(broker.node()));
            }
        }
    }

    broker.stop();
    check_commands(broker, broker.repository());
}

TEST_CASE("create, list, show and restore use the node's repository, running and stopped") {
    Broker broker({.environment = {{"TZ", "JST-9"}}});
    const auto created = run_beside(broker, {"create"}).line("summary");
    CHECK(created["repository"] == broker.repository().string());
    check_commands(broker, broker.repository());

    check_long_commands_on_terminal(broker);
    check_configured_prune(broker);

    // What the node goes by may be another one than its files name.
    const TempDir files;
    const auto other = files / "other";
    broker.eval("application:set_env(rabbitmq_hot_backup, repository, \"" + other.string() +
                "\").");
    CHECK(run_beside(broker, {"create"}).line("summary")["repository"] == other.string());
    check_commands(broker, other);

    broker.stop();
    run_beside(broker, {"prune", "--configured"}, 12);
    check_commands(broker, broker.repository());
}

}  // namespace node_repository_cases
