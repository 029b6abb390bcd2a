#include "tests/ordinary/replacement.hpp"

#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/wait.hpp"
#include "tests/tools/document.hpp"

#include <catch2/catch.hpp>

#include <set>
#include <sstream>

namespace ordinary {
namespace {

using nlohmann::json;

// Of a command that may have failed.
json summary_in(const harness::Result& result) {
    std::istringstream output(result.output);
    for (std::string text; std::getline(output, text);) {
        if (auto line = json::parse(text); line.at("message_type") == "summary") {
            return line;
        }
    }
    throw hot_backup::Error(hot_backup::ErrorCode::failed,
                            "no summary in:\n" + result.output + result.error_output);
}

std::string last_backup_with(const std::string& node, const std::vector<json>& backups) {
    std::string id;
    for (const auto& backup : backups) {
        for (const auto& part : backup.value("parts", json())) {
            if (part.at("node") == node && part.at("state") == "here") {
                id = backup.at("backup");
            }
        }
    }
    return id;
}

// Reads the whole queue or stream, up to a marker that it appends.
Fingerprints read_to_end(const harness::Broker& broker, const std::string& vhost,
                         const std::string& queue, bool is_stream) {
    harness::AmqpClient(broker.amqp_port(), vhost).publish("", queue, "end");
    // The marker may overtake messages with another priority.
    const auto count = is_stream ? 0 : harness::depth_of(broker, queue, vhost).value();
    harness::ConsumeOptions options;
    if (is_stream) {
        options.arguments.push_back({"x-stream-offset", {std::string("first")}});
    }
    harness::AmqpClient client(broker.amqp_port(), vhost);
    client.consume(queue, 1000, options);
    Fingerprints found;
    for (bool has_marker = false; !has_marker || found.size() < count;) {
        const auto delivery = *harness::wait_for(
            "a message of " + queue, [&] { return client.next_delivery(std::chrono::seconds(1)); });
        has_marker = has_marker || delivery.body == "end";
        found.insert(Ledger::fingerprint_of(delivery.body));
        client.acknowledge(delivery.tag);
    }
    return found;
}

}  // namespace

Replacement::Replacement(Site& site, Recipe recipe) : site_(site), recipe_(recipe) {
    for (std::size_t number = 0; number < site.nodes().size(); ++number) {
        const auto& node = site.nodes().at(number);
        for (const auto* application : site.applications()) {
            if (application->lives_on(node)) {
                classic_queues_[node.node()].push_back(application->address());
            }
        }
    }
}

std::size_t Replacement::check_recovery(const std::string& copy, const Holdings& expected,
                                        const Holdings& unprocessed) {
    const auto& restored = recover_from(copy);
    std::size_t compared = 0;
    for (const auto& [queue, messages] : expected) {
        std::vector<std::size_t> lost_or_duplicated;
        for (const auto& message : messages) {
            if (!unprocessed.at(queue).contains(message)) {
                continue;
            }
            ++compared;
            if (restored.at(queue).count(message) != 1) {
                lost_or_duplicated.push_back(message.first);
            }
        }
        INFO(queue << '\n' << site_.history().of(queue));
        CHECK(lost_or_duplicated == std::vector<std::size_t>());
    }
    return compared;
}

const Holdings& Replacement::recover_from(const std::string& copy) {
    const auto selection = select(copy);
    if (restored_.contains(selection)) {
        // The exit status is 1 if the part of another node is absent.
        const auto is_intact = [&](const std::string& id) -> bool {
            return summary_in(type_command(broker_, "verify " + id + " --json -r " + copy))
                .at("whole");
        };
        CHECK(is_intact(selection.latest));
        for (const auto& older : selection.of_missing_nodes) {
            CHECK(is_intact(older.second));
        }
    } else {
        restore(copy, selection);
        restored_[selection] = consume_all();
        broker_.eval(
            R"([ok = rabbit_vhost:delete(V, <<"test">>) || V <- rabbit_vhost:list_names()].)",
            harness::default_deadline);
        harness::add_vhost(broker_, "/");
    }
    return restored_.at(selection);
}

// A rehearsal, because the old broker lives on.
std::string Replacement::recipe(const std::string& copy) const {
    const std::string options = " --rehearse --json";
    if (recipe_ == Recipe::of_setup) {
        auto command = site_.nodes().recovery_command();
        const std::string original = site_.nodes().offsite() / "copies";
        return command.replace(command.find(original), original.size(), copy) + options;
    }
    const tools::Names names{
        {" --key-file backup.key", ""}, {" --with /mnt/b --with /mnt/c", ""}, {"/mnt/a", copy}};
    return tools::commands_below("restore.md", "Everything is lost", names).at(1).at(0) + options;
}

Replacement::Selection Replacement::select(const std::string& copy) const {
    Selection selection;
    const auto dry_run = "restore latest --everything --dry-run --json -r " + copy;
    selection.latest = summary_in(type_command(broker_, dry_run)).at("backup");
    const auto backups = lines_of_command(broker_, "list -r " + copy, "summary");
    for (const auto& backup : backups) {
        if (backup.at("backup") != selection.latest) {
            continue;
        }
        for (const auto& node : backup.value("absent_parts", std::vector<std::string>())) {
            selection.of_missing_nodes[node] = last_backup_with(node, backups);
        }
        for (const auto& missing : backup.value("missing", json())) {
            const std::string node = missing.at("node");
            selection.of_missing_nodes[node] = last_backup_with(node, backups);
        }
    }
    return selection;
}

void Replacement::restore(const std::string& copy, const Selection& selection) {
    const auto result = run_in_shell(broker_, recipe(copy));
    CAPTURE(result.output, result.error_output);
    REQUIRE(summary_in(result).at("backup") == selection.latest);
    if (selection.of_missing_nodes.empty()) {
        CHECK(result.exit_code == 0);
    }
    for (const auto& [node, backup] : selection.of_missing_nodes) {
        // The same command has taken these queues from an older backup.
        if (!classic_queues_[node].empty()) {
            CHECK(result.exit_code == 1);
        }
    }
}

Holdings Replacement::consume_all() const {
    Holdings holdings{{"//events", read_to_end(broker_, "/", "events", true)}};
    for (const auto* application : site_.applications()) {
        const auto& profile = application->profile();
        holdings[application->address()] =
            read_to_end(broker_, profile.vhost, profile.queue, false);
    }
    return holdings;
}

}  // namespace ordinary
