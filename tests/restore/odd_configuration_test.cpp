// A node that only rabbitmq-env.conf describes, that listens on an address of its own, and that
// loads its own exported definitions from a path with a variable.
#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace odd_configuration_cases {

using namespace harness;
using Catch::Contains;
namespace fs = std::filesystem;

namespace {

class OddNode {
public:
    OddNode() {
        wait_for("epmd", [&] { return accepts_connections(epmd_port_.number()); });
        for (const char* directory : {"etc", "tls", "stray"}) {
            fs::create_directory(site / directory);
        }
        write_file(site / "stray/.erlang.cookie", "STRAY");
        write_file(site / "tls/key.pem",
                   "-----BEGIN PRIVATE KEY-----\nSECRETAA\n-----END PRIVATE KEY-----\n");
        write_file(site / "etc/rabbitmq.conf",
                   "listeners.tcp = none\n"
                   "hot_backup.min_free_space = 0\n"
                   "load_definitions = $(SITE)/etc/definitions.json\n"
                   "ssl_options.keyfile = $(SITE)/tls/key.pem\n");
        write_file(site / "etc/definitions.json", R"({"vhosts": [{"name": "/"}]})");
        const auto port = std::to_string(epmd_port_.number());
        broker.emplace(
            BrokerOptions{.environment = {{"SITE", site.path()},
                                          {"ERL_EPMD_PORT", port},
                                          {"RABBITMQ_USE_LONGNAME", "true"},
                                          {"RABBITMQ_CONFIG_FILE", site / "etc/rabbitmq.conf"},
                                          {"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS",
                                           "-noinput -kernel inet_dist_use_interface {127,0,0,5}"}},
                          .node = "odd@127.0.0.5",
                          .await = false});
        write_file(site / "env",
                   "NODENAME=odd@127.0.0.5\nUSE_LONGNAME=true\nERL_EPMD_PORT=" + port +
                       "\nHOME=" + broker->cookie_file().parent_path().string());
        await_boot();
    }

    void await_boot() {
        wait_for("the boot", [&] {
            if (!broker->running()) {
                FAIL(broker->end_of_log());
            }
            return eval("rabbit:is_running().") == "{ok, true}";
        });
    }

    void await_keep_last(int count) const {
        const auto value = "[" + std::to_string(count) + "]";
        wait_for("keep_last = " + value, [&] {
            return eval(value + " =:= maps:values(rabbit_hot_backup_parameter:read()).") ==
                   "{ok, true}";
        });
    }

    // Broker::eval() connects only to 127.0.0.1.
    std::string eval(const std::string& expressions) const {
        return run("erl_call", {"-name", broker->node(), "-c", broker->cookie(), "-R", "-e"},
                   {.environment = {{"ERL_EPMD_PORT", std::to_string(epmd_port_.number())}},
                    .input = expressions + '\n'})
            .output;
    }

    std::string command(const std::vector<std::string>& arguments) const {
        const auto result =
            run_cli(arguments, {.environment = {{"HOME", site / "stray"},
                                                {"ERL_EPMD_PORT", std::nullopt},
                                                {"RABBITMQ_NODENAME", std::nullopt},
                                                {"RABBITMQ_CONF_ENV_FILE", site / "env"}}});
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output;
    }

    TempDir site;
    std::optional<Broker> broker;

private:
    Port epmd_port_;
    Process epmd_{"epmd", {"-port", std::to_string(epmd_port_.number()), "-address", "127.0.0.5"}};
};

void follow_lost_machine_recipe(OddNode& node) {
    node.broker->kill9();
    const std::string data = node.broker->data_directory();
    for (const auto& directory : {node.site / "etc", node.site / "tls", fs::path(data)}) {
        fs::remove_all(directory);
    }
    std::istringstream printed(node.command({"restore", "latest", "--force", "--target-dir", data,
                                             "--repository", node.broker->repository()}));
    fs::copy(data + "-configuration", node.site / "etc", fs::copy_options::recursive);
    CHECK(fs::exists(node.site / "etc/definitions.json"));
    for (std::string line; std::getline(printed, line);) {
        if (line.starts_with("    install ")) {
            CHECK(run("sh", {"-c", line}).exit_code == 0);
        }
    }
    CHECK(fs::exists(node.site / "tls/key.pem"));
    node.broker->start();
    node.await_boot();
}

}  // namespace

TEST_CASE("an unusually configured node is found, restored, and keeps its settings") {
    OddNode node;
    node.eval(R"(rabbit_hot_backup_configuration:change(#{<<"retention.keep_last">> => 50}).)");
    node.await_keep_last(50);

    // Only the node knows the repository and the value of SITE.
    node.command({"create"});
    CHECK_THAT(node.command({"show"}),
               Contains("not in the backup: " + (node.site / "tls/key.pem").string()) &&
                   !Contains("$(SITE)"));
    node.command({"prune", "--configured", "--dry-run"});
    node.command({"create", "--secrets"});

    follow_lost_machine_recipe(node);
    node.await_keep_last(50);
}

}  // namespace odd_configuration_cases
