#include "sidecar/cli/restore/returning_settings.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/repository/stored_parameter.hpp"

namespace hot_backup {
namespace {

using RuntimeSettings = std::map<std::string, std::string>;

std::string setting_text(const erlang::Term& term) {
    const auto* text = term.as<erlang::Binary>();
    return replace_invalid_utf8(text != nullptr ? text->bytes : erlang::to_string(term));
}

// RabbitMQ stores a JSON object as a map or as a list of pairs.
RuntimeSettings settings_in(const erlang::Term& parameter) {
    RuntimeSettings settings;
    if (const auto* map = parameter.as<erlang::Map>()) {
        for (const auto& [name, value] : map->pairs) {
            settings[setting_text(name)] = setting_text(value);
        }
    } else if (const auto* list = parameter.as<erlang::List>()) {
        for (const erlang::Term& element : list->elements) {
            if (const auto* pair = element.as<erlang::Tuple>();
                pair != nullptr && pair->elements.size() == 2) {
                settings[setting_text(pair->elements[0])] = setting_text(pair->elements[1]);
            }
        }
    }
    return settings;
}

std::optional<RuntimeSettings> read_runtime_settings(const Repository& repository,
                                                     const std::string& id, Output& output) {
    try {
        const auto parameter =
            read_global_parameter(repository, choose_part(repository, id, ""), "hot_backup");
        return parameter ? settings_in(*parameter) : RuntimeSettings();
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
    const auto returning = read_runtime_settings(repository, restored.id, output);
    if (!returning) {
        return;
    }
    const auto newest_id = newest_successor(repository, restored);
    const auto newest =
        newest_id.empty() ? std::nullopt : read_runtime_settings(repository, newest_id, output);
    auto all = newest.value_or(RuntimeSettings());
    all.insert(returning->begin(), returning->end());
    if (all.empty()) {
        return;
    }
    output.line("backup settings that come back with the data:");
    std::vector<std::string> differing;
    for (const auto& entry : all) {
        const std::string& name = entry.first;
        const auto value_in = [&](const RuntimeSettings& settings) {
            return settings.contains(name) ? settings.at(name) : "as in rabbitmq.conf";
        };
        std::string line = "  " + name + " = " + value_in(*returning);
        if (newest && value_in(*newest) != value_in(*returning)) {
            differing.push_back(name);
            line += "  (newest backup: " + value_in(*newest) + ')';
        }
        output.line(printable(line));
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
