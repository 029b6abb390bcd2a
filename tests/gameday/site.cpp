#include "tests/gameday/site.hpp"

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <iostream>
#include <sstream>

namespace gameday {

using namespace harness;
namespace fs = std::filesystem;

namespace {

std::string setting_line(const std::string& name, const std::string& value) {
    return "hot_backup." + name + " = " + value + "\n";
}

// A program that was just killed may still add a file.
void erase_directory(const fs::path& directory) {
    wait_for("the removal of " + directory.string(), time_limit, [&] {
        std::error_code error;
        fs::remove_all(directory, error);
        return !error;
    });
}

}  // namespace

void narrate(const std::string& text) {
    std::cout << hot_backup::to_text(hot_backup::now()) << ' ' << text << '\n' << std::flush;
}

Site::Site(Storage storage, LostMachines lost_machines) : lost_machines_(lost_machines) {
    BrokerOptions options{.cookie = "GAMEDAY", .await = false};
    auto common = setting_line("schedule.allow_missing", "true") +
                  setting_line("undo_log", "true") +
                  setting_line("retention.keep_last", std::to_string(kept_backups)) +
                  setting_line("copy_to.retention.keep_last", std::to_string(kept_backups));
    if (storage == Storage::per_node_encrypted) {
        const std::string key = offsite_ / "key";
        REQUIRE(run_cli({"key", "generate", "--key-file", key}).exit_code == 0);
        common += setting_line("encryption.key_file", key);
    } else if (storage == Storage::shared_bucket) {
        S3Server::skip_unless_installed(S3Product::minio);
        bucket_.emplace(S3Product::minio, fs::path(), &network_.host(all_nodes.size()));
        options.environment = bucket_->environment();
        options.repository = "s3://backups/production";
    }
    for (const Node node : all_nodes) {
        options.host = &network_.host(node);
        options.node = "rabbit@" + options.host->address();
        options.configuration = common + setting_line("copy_to", copies(node));
        nodes_.at(node).emplace(options);
    }
    at(node_c).await();
    for (const Node node : {node_b, node_a}) {
        at(node).await();
        join(at(node), at(node_c).node());
    }
    await(all_nodes);
    // Only now, so that no backup races with the joins. A replacement node finds it in its file.
    const std::string schedule = "* * * * *";
    run(node_a, "rabbitmqctl set_hot_backup schedule '" + schedule + "'");
    for (const Node node : all_nodes) {
        const auto file = at(node).directory() / "rabbitmq.conf";
        write_file(file, read_file(file) + setting_line("schedule", schedule));
    }
}

Nodes Site::running() {
    Nodes nodes = all_nodes;
    std::erase_if(nodes, [this](Node node) { return !at(node).running(); });
    return nodes;
}

std::string Site::repository_option(Node node, Location location) const {
    return location == Location::copies ? " --repository " + copies(node) : "";
}

tools::Names Site::offsite_names(Node first) const {
    const auto key = offsite_ / "key";
    return {{"/mnt/a", copies(first)},
            {"/mnt/b", copies(node_b)},
            {"/mnt/c", copies(node_c)},
            {" --key-file backup.key", fs::exists(key) ? " --key-file " + key.string() : ""}};
}

std::string Site::copies(Node node) const {
    return offsite_ / (shares_repository() ? "copies" : "copies" + std::to_string(node));
}

std::vector<Commands> Site::recipe(const std::string& heading, Node node, tools::Names names) {
    names.insert(names.end(), {{"rabbit@a", at(node_a).node()},
                               {"rabbit@b", at(node_b).node()},
                               {"rabbit@c", at(node_c).node()},
                               {"/var/lib/rabbitmq/mnesia", at(node).data_base()}});
    return tools::commands_below("restore.md", heading, names);
}

Result Site::attempt(Node node, const std::string& command) {
    Broker& broker = at(node);
    narrate(broker.node() + "$ " + command);
    if (command.starts_with("systemctl start")) {
        broker.start();
        return {};
    }
    if (command.starts_with("systemctl stop")) {
        return tools::run_command(broker, command);
    }
    auto result = broker.shell(command, time_limit);
    std::cout << result.output << result.error_output << std::flush;
    return result;
}

void Site::run(Node node, const std::string& command) {
    INFO(command);
    REQUIRE(attempt(node, command).exit_code == 0);
}

void Site::run_all(Node node, const Commands& commands) {
    for (const auto& command : commands) {
        run(node, command);
    }
}

std::vector<nlohmann::json> Site::query(Node node, const std::string& arguments,
                                        const std::string& type) {
    const auto result = at(node).shell("rabbitmq-hot-backup --json " + arguments, time_limit);
    INFO(at(node).node() << ": " << arguments << '\n' << result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    std::vector<nlohmann::json> lines;
    std::istringstream output(result.output);
    for (std::string text; std::getline(output, text);) {
        if (auto line = nlohmann::json::parse(text); line.at("message_type") == type) {
            lines.push_back(std::move(line));
        }
    }
    return lines;
}

void Site::await(const Nodes& nodes) {
    for (const Node node : nodes) {
        at(node).await();
    }
    for (const Node node : nodes) {
        wait_for("the members of " + at(node).node(), time_limit,
                 [&] { return running_members(at(node)) == nodes.size(); });
    }
}

void Site::lose_disk(Node node) {
    Broker& broker = at(node);
    narrate(broker.node() + " loses its data");
    broker.power_off();
    erase_directory(broker.data_base());
    fs::create_directories(broker.data_directory());
}

void Site::lose_machine(Node node) {
    if (lost_machines_ == LostMachines::time_out) {
        isolate(node);
    }
    lose_disk(node);
    if (!shares_repository()) {
        erase_directory(at(node).repository());
    }
}

void Site::isolate(Node node) {
    for (const Node other : all_nodes) {
        network_.block(node, other);
        network_.block(other, node);
    }
}

}  // namespace gameday
