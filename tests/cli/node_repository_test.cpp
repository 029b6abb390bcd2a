// Commands that are told no repository work in that of the node, whether it runs or not.
#include "tests/harness/broker.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace node_repository_cases {

using namespace harness;

namespace {

// As an operator on the node's machine, whose RabbitMQ has its configuration elsewhere.
CliResult run_beside(const Broker& broker, std::vector<std::string> arguments) {
    auto environment = broker.client_environment();
    environment.merge(
        Environment{{"RABBITMQ_NODENAME", broker.node()},
                    {"RABBITMQ_HOT_BACKUP_REPOSITORY", std::nullopt},
                    {"SYS_PREFIX", broker.directory()},
                    {"RABBITMQ_CONFIG_FILE", broker.directory() / "rabbitmq.conf"},
                    {"RABBITMQ_ADVANCED_CONFIG_FILE", broker.directory() / "advanced.config"}});
    arguments.emplace_back("--json");
    auto result = run_cli(arguments, {.environment = environment}, std::chrono::minutes(10));
    INFO(arguments.front() << ": " << result.output);
    REQUIRE(result.exit_code == 0);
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
    Broker broker;
    const auto created = run_beside(broker, {"create"}).line("summary");
    CHECK(created["repository"] == broker.repository().string());
    check_commands(broker, broker.repository());

    // What the node goes by may be another one than its files name.
    const TempDir files;
    const auto other = files / "other";
    broker.eval("application:set_env(rabbitmq_hot_backup, repository, \"" + other.string() +
                "\").");
    CHECK(run_beside(broker, {"create"}).line("summary")["repository"] == other.string());
    check_commands(broker, other);

    broker.stop();
    check_commands(broker, broker.repository());
}

}  // namespace node_repository_cases
