// The production soak: three nodes with every feature on go through a rolling upgrade, on a small
// shared disk and near their memory watermarks, while the read-only commands run in a loop.
#include "sidecar/base/crypto.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/integration/support.hpp"
#include "tests/production/retry_loop.hpp"
#include "tests/production/small_disk.hpp"

#include <deque>
#include <iostream>
#include <map>
#include <regex>
#include <set>

namespace upgrade_cases {

using namespace harness;
using namespace std::chrono_literals;
using Arguments = std::vector<std::string>;
using Incidents = std::set<std::string>;

namespace {

constexpr std::uint64_t megabyte = 1'000'000;

// The kinds of alarms and crashes in a log.
Incidents incidents_in(const std::string& log) {
    const std::regex incident(
        R"(\w+ resource limit alarm set|initial call: [\w:]+|Error in process|Restarting crashed queue)");
    Incidents found;
    for (std::sregex_iterator match(log.begin(), log.end(), incident), end; match != end; ++match) {
        found.insert(match->str());
    }
    return found;
}

class Site {
public:
    explicit Site(bool with_plugin) : with_plugin_(with_plugin) {
        REQUIRE(run_cli({"key", "generate", "--key-file", files_ / "key"}).exit_code == 0);
        const auto epmd = std::make_shared<const Epmd>();
        for (const std::string name : {"a", "b", "c"}) {
            nodes_.emplace_back(BrokerOptions{
                .hot_backup = with_plugin,
                .configuration = "disk_free_limit.absolute = 100MB\nraft.wal_max_size_bytes = "
                                 "16000000\ncollect_statistics = coarse\n" +
                                 (with_plugin ? features() : ""),
                .environment = {{"TMPDIR", disk_.path().string()}},
                .data = disk_.path() / name,
                .epmd = epmd,
                .cookie = "UPGRADE" + std::to_string(::getpid()),
                .await = false,
                .release = "3.13.7",
                .repository = repository()});
        }
        for (auto& node : nodes_) {
            node.await();
            if (&node != &nodes_.front()) {
                join(node, nodes_.front().node());
            }
        }
        if (with_plugin) {
            set_hot_backup(nodes_.front(), "schedule", "@every 3s");
        }
        if (with_plugin && is_soak()) {
            set_hot_backup(nodes_.front(), "drill.schedule", "@every 2m");
            standby_.emplace(BrokerOptions{
                .configuration = key_setting() +
                                 "hot_backup.standby.repository = " + repository().string() + '\n',
                .data = disk_.path() / "standby"});
        }
    }

    Incidents upgrade() {
        for (std::size_t number = 0; number < nodes_.size(); ++number) {
            if (number > 0 || is_soak()) {
                serve(nodes_.at(number > 0 ? number - 1 : 0), nodes_.back());
            }
            nodes_.at(number).upgrade("4.2.5");
            nodes_.at(number).await();
        }
        serve(nodes_.back(), nodes_.front());
        Incidents incidents;
        for (const auto& node : nodes_) {
            incidents.merge(incidents_in(node.log()));
        }
        return incidents;
    }

private:
    std::filesystem::path repository() const { return disk_.path() / "backups"; }

    std::string key_setting() const {
        return "hot_backup.encryption.key_file = " + (files_ / "key").string() + '\n';
    }

    std::string features() const {
        return key_setting() + "hot_backup.copy_to = " + (disk_.path() / "copies").string() + R"(
hot_backup.transient_messages = true
hot_backup.message_log.queues = ^phase
hot_backup.undo_log = true
hot_backup.retention.keep_within = 1min
hot_backup.hook.before = /bin/true
hot_backup.hook.after = /bin/true
)";
    }

    // The processes of all queues and Raft members, which only a crash changes.
    std::vector<std::uint64_t> processes() const {
        std::vector<std::uint64_t> hashes;
        hashes.reserve(nodes_.size());
        for (const auto& node : nodes_) {
            hashes.push_back(node.eval(R"(erlang:phash2(lists:sort(
                [case amqqueue:get_pid(Q) of {Name, _} -> whereis(Name); P -> P end || Q <- rabbit_amqqueue:list()])).)")
                                 .as_unsigned()
                                 .value());
        }
        return hashes;
    }

    // The queues are led by `leader`, which is upgraded before the others, and the commands go to
    // `other`.
    void serve(const Broker& leader, const Broker& other) {
        const auto prefix = "phase" + std::to_string(++phase_) + '.';
        production::RetryLoop loop(leader, other,
                                   {.name = prefix + "loop", .work_type = "quorum", .rate = 10});
        AmqpClient client(leader.amqp_port());
        std::map<std::string, std::string> types_by_queue;
        for (const auto& type : queue_types()) {
            types_by_queue[prefix + type] = type;
        }
        // The message log's pattern leaves these to the undo log.
        for (const std::string type : {"classic", "quorum"}) {
            types_by_queue["undo." + prefix + type] = type;
        }
        for (const auto& [queue, type] : types_by_queue) {
            client.declare_queue(queue, {.arguments = {{"x-queue-type", {type}},
                                                       {"x-max-length-bytes", {100'000'000}}}});
        }
        const auto publish = [&](std::size_t size = 10'000) {
            AmqpClient unconfirmed(leader.amqp_port());
            unconfirmed.disable_confirms();
            for (const auto& [queue, type] : types_by_queue) {
                unconfirmed.send("", queue, "transient", {.persistent = false});
                client.publish("", queue, hot_backup::random_bytes(size));
            }
        };
        publish();
        disk_.leave_free((is_soak() ? 900 : 500) * megabyte);
        for (const auto& node : nodes_) {
            node.eval(
                "vm_memory_monitor:set_vm_memory_high_watermark({absolute, "
                "vm_memory_monitor:get_process_memory() + 100000000}).");
        }
        await_backup_of(prefix + "stream", other);
        const auto before = processes();
        const auto end = std::chrono::steady_clock::now() + (is_soak() ? 90s : 0s);
        for (auto next = std::chrono::steady_clock::time_point(); next < end;) {
            std::this_thread::sleep_until(next);
            next = std::chrono::steady_clock::now() + 1s;
            publish();
            run_read_only_commands(prefix, other);
        }
        if (with_plugin_ && &leader == &nodes_.back()) {
            purge_and_undo("undo." + prefix + "classic", client, other);
            fill_disk([&] { publish(100'000); });
        }
        CHECK(processes() == before);
        loop.finish();
    }

    // Exit status 0 shows that the undo log has been at work.
    void purge_and_undo(const std::string& queue, AmqpClient& client, const Broker& node) const {
        client.publish("", queue, "after the last backup");
        const auto length = client.queue_length(queue);
        client.purge_queue(queue);
        const auto result = run({"undo", queue, "--node", node.node()}, node);
        INFO(result.output << result.error_output);
        CHECK(result.exit_code == 0);
        CHECK(client.queue_length(queue) == length);
    }

    // Lets the schedule run into the reserve.
    void fill_disk(const std::function<void()>& publish) const {
        disk_.leave_free(255 * megabyte);
        wait_for("a refused backup", [&] {
            // If the next round is late, these messages must not raise the disk alarm themselves.
            if (std::filesystem::space(disk_.path()).available > 190 * megabyte) {
                publish();
            }
            return std::ranges::any_of(nodes_, [](const Broker& node) {
                return node.log().find("must remain free") != std::string::npos;
            });
        });
    }

    CliResult run(Arguments arguments, const Broker& node) const {
        arguments.insert(arguments.end(),
                         {"--repository", repository(), "--key-file", files_ / "key"});
        auto options = node.client_options();
        options.environment["RABBITMQ_NODENAME"] = node.node();
        return run_cli(arguments, options);
    }

    void await_backup_of(const std::string& queue, const Broker& node) const {
        wait_for("a scheduled backup of " + queue, 3min, [&] {
            return !with_plugin_ ||
                   !run({"messages", "latest", "--queue", queue}, node).output.empty();
        });
    }

    void run_read_only_commands(const std::string& prefix, const Broker& node) const {
        if (!with_plugin_) {
            return;
        }
        std::vector<Arguments> commands{{"list"},
                                        {"show", "latest"},
                                        {"diff", "latest", "latest"},
                                        {"definitions", "latest"},
                                        {"verify", "latest"},
                                        {"status"},
                                        {"archive", "latest", "--output", "/dev/null"},
                                        {"prune", "--keep-last", "1", "--dry-run"}};
        for (const auto& type : queue_types()) {
            const auto queue = prefix + type;
            commands.push_back({"history", "--queue", queue});
            commands.push_back({"messages", "latest", "--queue", queue});
            for (const char* mode : {"--missing", "--json"}) {
                commands.push_back({"restore", "latest", "--into", node.node(), "--queue", queue,
                                    mode, "--dry-run"});
            }
        }
        for (const auto& command : commands) {
            const auto result = run(command, node);
            INFO(prefix << Catch::Detail::stringify(command) << ": " << result.error_output);
            CHECK(result.exit_code == 0);
        }
        // Their exit statuses depend on the backups that failed while a node was down.
        CHECK_THAT(run({"search", "transient"}, node).output, Catch::Contains(prefix));
        CHECK_THAT(run({"check"}, node).output, Catch::Contains("is running"));
        CHECK_THAT(
            run({"messages", "--since", "10 minutes ago", "--queue", prefix + "classic"}, node)
                .output,
            Catch::Contains("transient"));
    }

    bool with_plugin_;
    int phase_ = 0;
    production::SmallDisk disk_;
    TempDir files_;
    std::deque<Broker> nodes_;
    std::optional<Broker> standby_;
};

}  // namespace

TEST_CASE(
    "a rolling upgrade has no alarm, crash or queue restart that it lacks without the plugin") {
    if (rabbitmq_of_mirrored_queues() != "3.13.7" ||
        tested_version() != hot_backup::RabbitmqVersion{4, 2, 5}) {
        skip("the upgrade is from RabbitMQ 3.13.7 to 4.2.5");
    }
    auto incidents = Site(true).upgrade();
    std::cout << "with the plugin: " << Catch::Detail::stringify(incidents) << '\n';
    for (const auto& ordinary : incidents.empty() ? Incidents() : Site(false).upgrade()) {
        incidents.erase(ordinary);
    }
    CHECK(incidents == Incidents());
}

}  // namespace upgrade_cases
