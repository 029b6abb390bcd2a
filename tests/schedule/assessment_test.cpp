// `status`, `check`, the page and the health check agree in every scenario.
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

namespace assessment_cases {

using namespace harness;
using namespace std::chrono_literals;
using nlohmann::json;

struct Scenario {
    const char* name;
    std::function<void()> change;  // applies to the previous scenario
    const char* problem;           // about the backups; empty: none
    bool is_healthy;
};

struct SharedRepository {
    Broker broker{{.configuration = "hot_backup.min_free_space = 0\n"}};
    json last_good;

    static CliResult run(const Broker& node, std::vector<std::string> words) {
        words.insert(words.end(), {"--json", "-n", node.node()});
        return run_cli(words, node.client_options());
    }

    static std::string back_up(const Broker& node) {
        return run(node, {"create"}).line("summary").at("backup");
    }

    std::string verify(const std::string& id) const {
        REQUIRE(run(broker, {"verify", id}).exit_code == 0);
        return id;
    }

    json page() const {
        return json::parse(broker
                               .eval("iolist_to_binary(rabbit_hot_backup_compat:encode_json(rabbit_"
                                     "hot_backup_protection:report())).")
                               .as<erlang::Binary>()
                               ->bytes);
    }

    void expect(const Scenario& scenario) const {
        const std::string problem = scenario.problem;
        const auto* verdict = problem.empty() ? "warning" : "unprotected";
        CHECK(run(broker, {"status"}).line("summary")["last_good"]["backup"] == last_good);
        const auto checked = run(broker, {"check", "--rabbitmq-home", rabbitmq_home()});
        CHECK(checked.line("summary")["verdict"] == verdict);
        CHECK_THAT(checked.output, Catch::Contains(problem));
        // The plugin notices changes to its repository asynchronously.
        wait_for("the page and the health check", 120s, [&] {
            auto report = page();
            UNSCOPED_INFO(report);
            return report["verdict"] == verdict && report["last_backup"]["id"] == last_good &&
                   (problem.empty() || report["problems"][0]["code"] == problem) &&
                   broker.eval("rabbit_hot_backup_health:last_verified(3600).").is_atom("ok") ==
                       scenario.is_healthy;
        });
    }
};

TEST_CASE_METHOD(SharedRepository, "all views give one assessment") {
    const Broker other({.repository = broker.repository()});
    const auto corrupt = [&] {
        const auto id = back_up(broker);
        write_file(broker.repository() / "manifests" / (id + ".manifest"), "corrupt");
        REQUIRE(run(broker, {"verify", id}).exit_code == 3);
    };
    const auto wipe = [&] {
        broker.stop();
        std::filesystem::remove_all(broker.data_directory());
        broker.start();
        last_good = nullptr;
    };
    const std::vector<Scenario> scenarios{
        {"only another broker's backup", [&] { verify(back_up(other)); }, "no_backup", false},
        {"an unverified backup", [&] { last_good = back_up(broker); }, "", false},
        {"a verified backup", [&] { verify(last_good); }, "", true},
        {"a newer backup of another broker", [&] { back_up(other); }, "", true},
        {"the newest is corrupt", corrupt, "backup_bad", false},
        {"a good backup follows", [&] { last_good = verify(back_up(broker)); }, "", true},
        {"the node was wiped", wipe, "identity_changed", false}};
    for (const auto& scenario : scenarios) {
        INFO(scenario.name);
        scenario.change();
        expect(scenario);
    }
}

}  // namespace assessment_cases
