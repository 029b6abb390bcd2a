#include "sidecar/cli/restore/returning_settings.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/restore/stored_settings.hpp"

namespace hot_backup {
namespace {

std::optional<SettingValues> readable_runtime_settings(const Repository& repository,
                                                       const std::string& id, Output& output) {
    try {
        return read_runtime_settings(repository, choose_part(repository, id, ""));
    } catch (const Error& error) {
        throw_if_interrupted();
        output.line("The backup settings in " + id +
                    " cannot be read here: " + printable(error.what()) + '.');
        return std::nullopt;
    }
}

// Empty if no later live backup of the same data is among the recent ones.
std::string newest_successor(const Repository& repository, const BackupOrigin& restored) {
    std::string newest;
    const auto manifests = repository.list_manifests();
    auto highest = restored.sequence;
    for (const auto& [node, stamp] : restored.nodes) {
        visit_recent_backups(repository, manifests, node, [&](const BackupOrigin& origin) {
            const bool matches = !origin.offline &&
                                 (origin.identity.empty() || origin.identity == restored.identity);
            if (matches && origin.sequence > highest) {
                highest = origin.sequence;
                newest = origin.id;
            }
            return !matches;
        });
    }
    return newest;
}

}  // namespace

void report_returning_settings(const Repository& repository, const BackupOrigin& restored,
                               Output& output) {
    const auto returning = readable_runtime_settings(repository, restored.id, output);
    if (!returning) {
        return;
    }
    const auto newest_id = newest_successor(repository, restored);
    const auto newest =
        newest_id.empty() ? std::nullopt : readable_runtime_settings(repository, newest_id, output);
    auto all = newest.value_or(SettingValues());
    all.insert(returning->begin(), returning->end());
    if (all.empty()) {
        return;
    }
    output.line("backup settings that come back with the data:");
    std::vector<std::string> differing;
    for (const auto& entry : all) {
        const std::string& name = entry.first;
        const auto value_in = [&](const SettingValues& settings) {
            return settings.contains(name) ? settings.at(name) : "as in rabbitmq.conf";
        };
        std::string line = "  " + name + " = " + value_in(*returning);
        if (newest && value_in(*newest) != value_in(*returning)) {
            differing.push_back(name);
            line += "  (newest backup: " + value_in(*newest) + ')';
        }
        output.line(printable(line));
    }
    if (returning->contains("copy_to")) {
        output.line(
            "A node that never had this copy_to starts without it, because the original "
            "may still be running. A clone gets its own with `rabbitmq-hot-backup setup --copy-to "
            "DESTINATION`.");
    }
    OrderedJson json{
        {"message_type", "backup_settings"}, {"settings", *returning}, {"differing", differing}};
    if (newest) {
        json["newest"] = {{"backup", newest_id}, {"settings", *newest}};
    }
    output.message(json);
    if (!differing.empty()) {
        output.warning("these settings differ from those of the newest backup, " + newest_id +
                       ": " + joined(differing, ", ") +
                       ". Change them with `rabbitmqctl set_hot_backup` after the start");
    }
}

}  // namespace hot_backup
