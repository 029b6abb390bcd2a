// The upgrade of a running cluster and its standby, node by node, with the schedule on and under
// traffic. tests/matrix/upgrade.sh runs it, and names the two installations.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/wait.hpp"
#include "tests/tools/traffic.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <deque>

namespace upgrade_cases {

using namespace harness;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

constexpr std::size_t node_count = 3;
constexpr std::size_t kept_backups = 4;

fs::path installation(const char* variable) {
    const char* path = std::getenv(variable);
    INFO(variable);
    REQUIRE(path != nullptr);
    return path;
}

std::string old_plugin() {
    return fs::directory_iterator(installation("HOT_BACKUP_TEST_FROM") / "lib/rabbitmq/plugins")
        ->path()
        .filename();
}

bool has_message_log() {
    return tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0};
}

// Three nodes, each with its own installation and one queue. The first runs the schedule.
class Site {
public:
    explicit Site(bool shares_repository) {
        write_file(files_ / "key", run_cli({"key", "generate"}).output);
        fs::permissions(files_ / "key", fs::perms::owner_read);
        for (std::size_t number = 0; number < node_count; ++number) {
            add_node("copy_to = " + copies().string(),
                     shares_repository ? files_ / "shared" : fs::path());
            if (number > 0) {
                join(node(number), node(0).node());
            }
        }
        for (std::size_t number = 0; number < node_count; ++number) {
            const auto type = queue_types().at(number);
            AmqpClient(node(number).amqp_port())
                .declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
        }
        if (has_message_log()) {
            set_hot_backup(node(0), "message_log.keep", "1min");
            set_hot_backup(node(0), "message_log.queues", ".");
        }
        if (shares_repository && has_message_log()) {
            add_node("standby.repository = " + node(0).repository().string(), {});
        }
        set_hot_backup(node(0), "retention.keep_last", std::to_string(kept_backups));
        set_hot_backup(node(0), "schedule.allow_missing", "true");
        set_hot_backup(node(0), "schedule", "@every 10s");
    }

    bool has_standby() const { return nodes_.size() > node_count; }
    Broker& node(std::size_t number) { return nodes_.at(number); }
    fs::path copies() const { return files_ / "copies"; }

    // This leaves the directory of the old plugin.
    void install(std::size_t number, const char* variable) {
        fs::remove_all(programs(number));
        fs::copy(installation(variable) / "lib", files_ / std::to_string(number),
                 fs::copy_options::recursive | fs::copy_options::skip_symlinks |
                     fs::copy_options::overwrite_existing);
    }

    void remove_old_plugin(std::size_t number) {
        REQUIRE(fs::remove_all(plugins(number) / old_plugin()) > 0);
    }

    // As in docs/upgrade.md.
    void restart_plugin(std::size_t number) {
        node(number).rabbitmq_plugins({"disable", "rabbitmq_hot_backup"});
        // As another node's call does. It fails if the old directory is gone.
        node(number).eval("code:ensure_loaded(rabbit_hot_backup_identity).");
        node(number).rabbitmq_plugins({"enable", "rabbitmq_hot_backup"});
        CHECK(erlang::to_string(
                  node(number).eval("[M || {M, File} <- code:all_loaded(), is_list(File), "
                                    "string:find(File, \"" +
                                    old_plugin() +
                                    "\") =/= nomatch, "
                                    "code:module_status(M) =/= loaded].")) == "[]");
    }

    CliResult run(std::vector<std::string> arguments, const fs::path& repository) {
        arguments.insert(arguments.end(), {"-r", repository, "--key-file", files_ / "key"});
        return run_cli(arguments, node(0).client_options(), 10min);
    }

    // Oldest first.
    std::vector<nlohmann::json> backups(const fs::path& repository) {
        auto lines = run({"list", "--json"}, repository).lines;
        std::erase_if(lines, [](const auto& line) { return line["message_type"] != "summary"; });
        return lines;
    }

    // The previous release cannot back up while the leader of Khepri is on an upgraded node.
    void lead_store_from(std::size_t number) {
        wait_for("the leader of the metadata store", [&] {
            return node(number)
                .eval(
                    "rabbit_hot_backup_compat:metadata_store() =:= mnesia orelse begin"
                    " Store = {rabbit_khepri:get_store_id(), node()},"
                    " ra:transfer_leadership(Store, Store) =:= already_leader end.")
                .is_atom("true");
        });
    }

    // While the versions differ, the two members that agree continue without the third.
    void expect_backup_without(std::size_t absent, const std::string& stage) {
        INFO(stage);
        publish(stage);
        const std::size_t coordinator = absent == 0 ? 1 : 0;
        const auto backup = await_backup(coordinator, node_count - 1);
        CHECK_THAT(backup.at("parts").dump(), !Catch::Contains(node(absent).node()));
        const auto printed = run({"messages", backup.at("backup"), "--queue", "quorum", "--json",
                                  "--with", node(coordinator + 1).repository()},
                                 node(coordinator).repository());
        INFO(printed.error_output);
        CHECK(bodies_in(printed) == ledger_);

        for (std::size_t number = 0; number < node_count; ++number) {
            CHECK_THAT(verdict_on(number), !Catch::Contains(R"("verdict":"protected")"));
        }
    }

    // Of that node's own plugin and program.
    std::string verdict_on(std::size_t number) {
        const auto json =
            node(number).eval("rabbit_json:encode(rabbit_hot_backup_protection:report()).", 2min);
        return json.as<erlang::Binary>()->bytes;
    }

    // Publishes more messages, and waits for a scheduled backup of all nodes that has exactly the
    // messages published so far. The backup is then protected. Returns its ID.
    std::string expect_backup(const std::string& stage) {
        INFO(stage);
        publish(stage);
        std::string id = await_backup().at("backup");
        for (std::size_t number = 0; number < node_count; ++number) {
            const auto& member = node(number);
            wait_for("the protection of " + id, 2min, [&] {
                return run({"protect", id, "--this-node"}, member.repository()).exit_code == 0;
            });
        }
        for (const auto& queue : queue_types()) {
            CHECK(bodies_in(read({"messages", id, "--queue", queue, "--json"})) == ledger_);
        }
        if (has_message_log()) {
            expect_replay(stage);
        }
        if (has_standby()) {
            wait_for("the standby", [&] {
                return AmqpClient(node(node_count).amqp_port()).queue_length("quorum") ==
                       ledger_.size();
            });
        }
        return id;
    }

    // Runs a command on the parts of all nodes.
    CliResult read(std::vector<std::string> arguments) {
        arguments.insert(arguments.end(),
                         {"--with", node(1).repository(), "--with", node(2).repository()});
        auto result = run(arguments, node(0).repository());
        INFO(result.output << result.error_output);
        CHECK(result.exit_code == 0);
        return result;
    }

    std::string logs() const {
        std::string all;
        for (const auto& member : nodes_) {
            all += member.log();
        }
        return all;
    }

    void expect_promotion() {
        const auto& standby = node(node_count);
        const auto promoted = standby.shell("rabbitmq-hot-backup standby promote", 5min);
        INFO(promoted.output << promoted.error_output);
        CHECK(promoted.exit_code == 0);
        AmqpClient client(standby.amqp_port());
        for (const auto* queue : {"classic", "quorum"}) {
            std::vector<std::string> bodies;
            while (const auto body = client.get(queue)) {
                bodies.push_back(*body);
            }
            CHECK(bodies == ledger_);
        }
        second_act(standby, {.quorum_queue = "quorum", .classic_queue = "classic"});
    }

private:
    static std::vector<std::string> bodies_in(const CliResult& printed) {
        std::vector<std::string> bodies;
        for (const auto& line : printed.lines) {
            if (line.contains("body")) {
                bodies.push_back(line["body"]);
            }
        }
        return bodies;
    }

    void publish(const std::string& stage) {
        AmqpClient client(node(0).amqp_port());
        for (int number = 0; number < 20; ++number) {
            ledger_.push_back(stage + " " + std::to_string(number));
            for (const auto& queue : queue_types()) {
                client.publish("", queue, ledger_.back());
            }
        }
    }

    void add_node(const std::string& setting, const fs::path& repository) {
        const auto number = nodes_.size();
        install(number, "HOT_BACKUP_TEST_FROM");
        nodes_.emplace_back(BrokerOptions{
            .engine = programs(number) / "rabbitmq-hot-backup",
            .configuration = "hot_backup.encryption.key_file = " + (files_ / "key").string() +
                             "\nhot_backup." + setting + "\n",
            .environment = {{"RABBITMQ_PLUGINS_DIR", plugins(number).string() + ":" +
                                                         (rabbitmq_home() / "plugins").string()}},
            .node = "upgrade" + std::to_string(number) + "@localhost",
            .epmd = epmd_,
            .cookie = "UPGRADE",
            .repository = repository});
    }

    // These messages are consumed at once, so only the message log has them.
    void expect_replay(const std::string& stage) {
        AmqpClient client(node(1).amqp_port());
        const std::vector<std::string> types{"classic", "quorum"};
        for (const auto& type : types) {
            client.declare_queue("busy-" + type, {.arguments = {{"x-queue-type", {type}}}});
        }
        await_backup();
        const auto since = hot_backup::to_text(hot_backup::now());
        for (const auto& type : types) {
            client.publish("", "busy-" + type, stage);
            REQUIRE(client.get("busy-" + type) == stage);
        }
        const auto until = hot_backup::to_text(hot_backup::now() + 1s);
        await_backup();
        for (const auto& type : types) {
            CHECK_THAT(
                read({"messages", "--queue", "busy-" + type, "--since", since, "--until", until})
                    .output,
                Catch::Contains(stage));
        }
    }

    fs::path programs(std::size_t number) const {
        return files_ / std::to_string(number) / "rabbitmq-hot-backup";
    }
    fs::path plugins(std::size_t number) const {
        return files_ / std::to_string(number) / "rabbitmq/plugins";
    }

    // The first run to end may have begun earlier, so this waits for the second.
    nlohmann::json await_backup(std::size_t coordinator = 0, std::size_t parts = node_count) {
        const auto last_run = [&] {
            return erlang::to_string(
                node(coordinator)
                    .eval("#{backup := Line} = rabbit_hot_backup_schedule:status(), maps:get(last, "
                          "Line, none)."));
        };
        for (int runs = 0; runs < 2; ++runs) {
            const auto before = last_run();
            wait_for("a scheduled run", 5min, [&] { return last_run() != before; });
        }
        INFO(logs());
        REQUIRE_THAT(last_run(), Catch::Contains("done"));
        auto listed = backups(node(coordinator).repository());
        // With Mnesia, a member of the other version backs itself up.
        std::erase_if(listed, [](const auto& backup) { return backup["parts"].size() == 1; });
        REQUIRE_FALSE(listed.empty());
        REQUIRE(listed.back()["parts"].size() == parts);
        return listed.back();
    }

    TempDir files_;
    std::shared_ptr<const Epmd> epmd_ = std::make_shared<const Epmd>();
    std::deque<Broker> nodes_;
    std::vector<std::string> ledger_;
};

// Omits stream replicas that failed to start, as they do when a node is stopped.
std::string crash_reports(const std::string& log) {
    std::string reports;
    for (auto at = log.find("crasher:"); at != std::string::npos;
         at = log.find("crasher:", at + 1)) {
        const auto report = log.substr(at, log.find("ancestors:", at) - at);
        if (report.find("initial call: osiris_replica:init/1") == std::string::npos ||
            (report.find("gen_server:init_it") == std::string::npos &&
             report.find("{badrpc,") == std::string::npos)) {
            reports += report + "\n";
        }
    }
    return reports;
}

}  // namespace

TEST_CASE("a cluster is backed up throughout its upgrade from a released version") {
    const bool shares_repository = GENERATE(false, true);
    CAPTURE(shares_repository);
    Site site(shares_repository);
    site.lead_store_from(0);
    tools::Traffic traffic(site.node(1).amqp_port(), {.queues = 2, .messages_per_second = 100});
    std::vector<std::string> stages{site.expect_backup("all nodes run the old version")};

    site.install(2, "HOT_BACKUP_TEST_INTO");
    site.restart_plugin(2);
    site.remove_old_plugin(2);
    site.expect_backup_without(2, "two nodes run the old version");

    // A package replaces the files while the old plugin runs, and then restarts it.
    site.install(1, "HOT_BACKUP_TEST_INTO");
    site.remove_old_plugin(1);
    CHECK_THAT(site.verdict_on(1), Catch::Contains("the program of another version"));
    site.restart_plugin(1);
    site.expect_backup_without(0, "two nodes run the new version");
    CHECK_THAT(site.verdict_on(1), Catch::Contains(site.node(0).node() + " counts as absent"));

    if (site.has_standby()) {
        site.install(node_count, "HOT_BACKUP_TEST_INTO");
        site.restart_plugin(node_count);
    }

    // A container is restarted.
    site.node(0).stop();
    site.install(0, "HOT_BACKUP_TEST_INTO");
    site.remove_old_plugin(0);
    site.node(0).start();
    // As the changelog says. Version 2.0.0 has stored this period as the ambiguous "1m".
    if (has_message_log()) {
        set_hot_backup(site.node(0), "message_log.keep", "1min");
    }
    stages.push_back(site.expect_backup("all nodes are upgraded"));
    traffic.stop();
    CHECK(traffic.failure().empty());
    CHECK(traffic.consumed() > 0);

    if (site.has_standby()) {
        site.expect_promotion();
    }

    // The upgrade starts no timeline, so retention still deletes the earlier backups. Those that
    // lack a node are retained separately.
    for (std::size_t number = 0; number < node_count; ++number) {
        std::vector<std::string> earlier;
        const auto is_pruned = [&] {
            earlier.clear();
            for (const auto& backup : site.backups(site.node(number).repository())) {
                if (backup["backup"] <= stages.back() && backup["parts"].size() == node_count) {
                    earlier.push_back(backup["backup"]);
                }
            }
            return earlier.size() <= stages.size();
        };
        CHECK_NOTHROW(wait_for("retention", 4min, is_pruned));
        CHECK(earlier == stages);
    }
    const auto checked = site.node(0).shell("rabbitmq-hot-backup check", 2min);
    INFO(checked.output << checked.error_output);
    CHECK(checked.exit_code == 0);

    set_hot_backup(site.node(0), "schedule", "none");
    CHECK(site.run({"verify", stages.back()}, site.copies()).exit_code == 0);
    site.read({"verify", stages.at(shares_repository ? 0 : 1), "--boot"});
    const auto crashes = crash_reports(site.logs());
    INFO(crashes);
    CHECK(crashes.empty());
}

}  // namespace upgrade_cases
