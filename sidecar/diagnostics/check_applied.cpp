#include "sidecar/diagnostics/check_applied.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/fields.hpp"

#include <sstream>

namespace hot_backup {
namespace {

// Names and values, in the same order. A value with $(VARIABLE) is known only at the next boot.
std::vector<erlang::Term> written_plugin_settings(const std::string& conf) {
    std::vector<std::string> names;
    std::vector<std::string> values;
    std::istringstream lines(conf);
    for (std::string line; std::getline(lines, line);) {
        const std::string name(trimmed(std::string_view(line).substr(0, line.find('='))));
        const auto value = name.starts_with("hot_backup.") ? value_in_settings(conf, name) : "";
        if (!value.empty() && value.find("$(") == std::string::npos) {
            names.push_back(name);
            values.push_back(value);
        }
    }
    return {binaries(names), binaries(values)};
}

CheckResult describe_setting_difference(const MapFields& difference) {
    const auto name = difference.text("name");
    const auto kind = difference.atom("kind");
    const auto subject = "hot_backup." + name;
    if (kind == "invalid") {
        return {CheckResult::warning, subject + " in the configuration file is invalid",
                "Correct it before you restart the node.", "settings_invalid"};
    }
    if (kind == "needs_restart") {
        return {CheckResult::warning, subject + " in the configuration file is not in effect",
                "Restart the node.", "settings_unapplied"};
    }
    const auto written = difference.text("written");
    const auto contrast = subject + " is " + written + " in the configuration file, but ";
    const auto apply = "`rabbitmqctl set_hot_backup " + name + ' ' + shell_word(written) + '`';
    if (kind == "overridden") {
        return {CheckResult::warning,
                contrast + "was set to " + difference.text("running") + " at runtime",
                "Update the file, or return to its value with " +
                    (difference.atom("is_loaded") == "true"
                         ? "`rabbitmqctl clear_hot_backup " + name + '`'
                         : apply) +
                    '.',
                "settings_overridden"};
    }
    return {CheckResult::warning, contrast + "the node runs with " + difference.text("running"),
            "Restart the node, or apply it to all nodes with " + apply + '.', "settings_unapplied"};
}

}  // namespace

CheckResult check_applied_settings(const SettingsFiles& files, const erlang::NodeOptions& node) {
    std::string conf;
    for (const auto& file : files.conf) {
        for (const auto& section : read_conf_sections(file)) {
            if (!section.text) {
                return {CheckResult::skipped, "cannot read " + section.file.string()};
            }
            conf += *section.text + '\n';
        }
    }
    auto arguments = written_plugin_settings(conf);
    arguments.push_back(binaries({files.terms.begin(), files.terms.end()}));
    const auto answer = erlang::NodeConnection(node).rpc(
        "rabbit_hot_backup_file_settings", "compare", std::move(arguments), node.timeout);
    const auto* map = answer.as<erlang::Map>();
    if (map == nullptr) {
        return CheckResult::needs("plugin 1.1.0 or later");
    }
    CheckResult result;
    for (const auto& difference : MapFields("settings", *map).maps("differences")) {
        result.add(describe_setting_difference(difference));
    }
    return result.findings.empty()
               ? CheckResult{CheckResult::ok, "the node runs with the settings in its files"}
               : result;
}

}  // namespace hot_backup
