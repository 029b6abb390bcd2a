#include "tests/production/reading_scene.hpp"

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <cstring>
#include <random>
#include <sstream>

namespace reading {
namespace {

constexpr const char* vhost = "shop";
constexpr const char* needle = "an end of its half";
constexpr std::size_t needles = 4;  // in each queue
// The exit status of an undo that includes a classic queue without a log. These brokers collect no
// statistics, so the counters prove its purge only if it was awake during both backups.
constexpr int unproven = 1;

class Scene {
public:
    Scene(const harness::Broker& source, const harness::Broker& standby, Traffic traffic,
          Meter meter);

    void publish_and_follow();
    void inspect();
    void replay();
    void restore_node();
    void undo_purges();
    void lose_vhost();

private:
    nlohmann::json run(const std::string& name, Words arguments, int worst_status = 0);
    void publish_half();
    std::string back_up();
    void follow(const std::string& name, std::size_t messages);
    void check_depths() const;
    void delete_vhost(const std::string& name) const;

    const harness::Broker& source_;
    const harness::Broker& standby_;
    Traffic traffic_;
    Meter meter_;
    Words queues_;
    std::vector<nlohmann::json> lines_;  // of the last command
    std::mt19937_64 random_;
    std::string start_;        // a time before the first message
    std::string half_time_;    // between the two halves of the messages
    std::string full_backup_;  // it has all messages
};

Scene::Scene(const harness::Broker& source, const harness::Broker& standby, Traffic traffic,
             Meter meter)
    : source_(source),
      standby_(standby),
      traffic_(traffic),
      meter_(std::move(meter)),
      random_(traffic.bytes()) {
    harness::await_undo_log(source_, "#{problem := none}");
    harness::await_message_log(source_, "#{problem := none}");
    // The log may have the messages of an earlier scene.
    source_.eval("ra_log_wal:force_roll_over(ra_log_wal).");
    harness::add_vhost(source_, vhost);
    harness::AmqpClient client(source_.amqp_port(), vhost);
    for (std::size_t group = 0; group < traffic_.groups; ++group) {
        for (const std::string log : {"plain.", "undo.", "logged."}) {
            for (const std::string type : {"classic", "quorum"}) {
                queues_.push_back(log + type + '.' + std::to_string(group));
                client.declare_queue(queues_.back(), {.arguments = {{"x-queue-type", {type}}}});
            }
        }
    }
    back_up();
    start_ = hot_backup::to_text(hot_backup::now());
}

void Scene::publish_and_follow() {
    publish_half();
    back_up();
    follow("standby, first round", traffic_.all_messages() / 2);
    half_time_ = hot_backup::to_text(hot_backup::now());
    publish_half();
    full_backup_ = back_up();
    follow("standby, next round", traffic_.all_messages());
    run("standby, comparison", {"standby", "--once", "--check-interval", "0s"});
    run("standby promote --dry-run", {"standby", "promote", "--dry-run"});
}

void Scene::inspect() {
    run("verify", {"verify", full_backup_});
    run("show", {"show", full_backup_, "--exact"});
    CHECK(run("search", {"search", needle, "--since", start_})["messages"] ==
          needles * queues_.size());
    for (const std::string type : {"classic", "quorum"}) {
        const auto queue = "shop/plain." + type + ".0";
        run("history, " + type, {"history", queue, "--since", start_, "--exact"});
        CHECK(run("messages, " + type, {"messages", full_backup_, "--queue", queue, "--grep",
                                        needle})["messages"] == needles);
    }
    CHECK(run("restore --missing", {"restore", full_backup_, "--all",
                                    "--missing"})["already_present"] == traffic_.all_messages());
}

// The filter reads every message, and spares the broker their delivery.
void Scene::replay() {
    const auto restore = [&](const std::string& name, Words arguments) -> nlohmann::json {
        arguments.insert(arguments.begin(),
                         {"restore", "--vhost", vhost, "--grep", needle, "--to-vhost", "replayed"});
        const auto messages = run(name, std::move(arguments))["messages"];
        // The next restore would skip what this one has delivered.
        delete_vhost("replayed");
        return messages;
    };
    CHECK(restore("restore --since", {"--since", start_, "--queue", "plain.*"}) ==
          2 * needles * traffic_.groups);
    CHECK(restore("restore --since, message log", {"--since", start_, "--queue", "logged.*"}) ==
          2 * needles * traffic_.groups);
    CHECK(restore("restore --consumed", {"--since", start_, "--queue", "plain.quorum.*",
                                         "--consumed"}) == needles * traffic_.groups);
    CHECK(restore("restore --as-of", {"--as-of", half_time_, "--queue", "plain.quorum.*"}) ==
          needles / 2 * traffic_.groups);
}

void Scene::restore_node() {
    const harness::TempDir files;
    run("copy", {"copy", full_backup_, "--to", files / "copy"});
    run("restore --target-dir",
        {"restore", full_backup_, "--target-dir", files / source_.node(), "--beside-cluster"});
    run("drill", {"verify", full_backup_, "--boot", "--rabbitmq-home", harness::rabbitmq_home()});
}

void Scene::undo_purges() {
    harness::AmqpClient client(source_.amqp_port(), vhost);
    for (const auto& queue : queues_) {
        client.purge_queue(queue);
    }
    back_up();
    CHECK(run("undo, list", {"undo", "--no-backup", "--since", start_})["events"] >=
          queues_.size());
    Words all_events{"undo", "--no-backup", "--yes"};
    for (const auto& line : lines_) {
        if (line.at("message_type") == "event" && line.at("vhost") == vhost) {
            all_events.insert(all_events.end(), {"--event", line.at("event").get<std::string>()});
        }
    }
    run("undo, one queue", {"undo", "--no-backup", "shop/plain.quorum.0"});
    run("undo, all events", all_events, unproven);
    check_depths();
}

void Scene::lose_vhost() {
    back_up();
    delete_vhost(vhost);
    back_up();
    run("undo --vhost", {"undo", "--no-backup", "--vhost", vhost, "--yes"}, unproven);
    check_depths();
    delete_vhost(vhost);
    run("restore --everything",
        {"restore", full_backup_, "--everything", "--into", source_.node()});
    check_depths();
    delete_vhost(vhost);
}

// Returns the summary.
nlohmann::json Scene::run(const std::string& name, Words arguments, int worst_status) {
    const bool is_standby = arguments.front() == "standby";
    if (is_standby) {
        arguments.insert(arguments.end(), {"--into", standby_.node()});
    }
    arguments.insert(arguments.end(), {"--repository", source_.repository(), "--json"});
    const auto& broker = is_standby ? standby_ : source_;
    auto options = broker.client_options();
    options.environment["RABBITMQ_NODENAME"] = broker.node();
    const auto result = meter_(name, arguments, options);
    nlohmann::json summary;
    lines_.clear();
    std::istringstream output(result.output);
    for (std::string text; std::getline(output, text);) {
        lines_.push_back(nlohmann::json::parse(text));
        if (lines_.back().at("message_type") == "summary") {
            summary = lines_.back();
        }
    }
    INFO(name << '\n' << (lines_.empty() ? result.error_output : lines_.back().dump()));
    CHECK((result.exit_code == 0 || result.exit_code == worst_status));
    return summary;
}

void Scene::publish_half() {
    const std::uint64_t mask = traffic_.compresses ? 0x4f4f4f4f4f4f4f4f : UINT64_MAX;
    harness::AmqpClient client(source_.amqp_port(), vhost);
    client.use_transactions();
    std::string body(traffic_.body_size, ' ');
    for (std::size_t turn = 0; turn < traffic_.messages / 2; ++turn) {
        const bool is_end = turn == 0 || turn + 1 == traffic_.messages / 2;
        for (const auto& queue : queues_) {
            for (std::size_t at = 0; at + sizeof mask <= body.size(); at += sizeof mask) {
                const std::uint64_t bytes = random_() & mask;
                std::memcpy(&body[at], &bytes, sizeof bytes);
            }
            client.send("", queue, is_end ? needle + body : body);
        }
        client.commit();
    }
}

std::string Scene::back_up() {
    return run("create", {"create"}).at("backup");
}

void Scene::follow(const std::string& name, std::size_t messages) {
    CHECK(run(name, {"standby", "--once"})["messages"] == messages);
}

void Scene::check_depths() const {
    for (const auto& queue : queues_) {
        INFO(queue);
        CHECK(harness::depth_of(source_, queue, vhost) == traffic_.messages);
    }
}

void Scene::delete_vhost(const std::string& name) const {
    source_.eval("ok = rabbit_vhost:delete(<<\"" + name + "\">>, <<\"guest\">>).",
                 std::chrono::minutes(5));
    harness::await_metadata_replication(source_);
}

}  // namespace

std::string scene_configuration() {
    return "hot_backup.max_pause = 5s\n"
           "hot_backup.undo_log = true\n"
           "hot_backup.undo_log.exclude = ^plain\n"
           "hot_backup.message_log.queues = ^logged\n";
}

void skip_without_logs() {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the message log and the undo log need RabbitMQ 3.13");
    }
}

void play_scene(const harness::Broker& source, const harness::Broker& standby, Traffic traffic,
                Meter meter) {
    Scene scene(source, standby, traffic, std::move(meter));
    scene.publish_and_follow();
    scene.inspect();
    scene.replay();
    scene.restore_node();
    scene.undo_purges();
    scene.lose_vhost();
}

}  // namespace reading
