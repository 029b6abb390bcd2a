#include "sidecar/diagnostics/check_applied.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_repository.hpp"

#include <array>
#include <sstream>

namespace hot_backup {
namespace {

// Names and values, in the same order. A value with $(VARIABLE) is known only at the next boot.
std::array<std::vector<std::string>, 2> written_plugin_settings(const std::string& conf) {
    std::vector<std::string> names;
    std::vector<std::string> values;
    std::istringstream lines(conf);
    for (std::string line; std::getline(lines, line);) {
        const std::string name(trimmed(std::string_view(line).substr(0, line.find('='))));
        const auto value = name.starts_with("hot_backup.") ? value_in_settings(conf, name) : "";
        if (!value.empty() && !value.contains("$(")) {
            names.push_back(name);
            values.push_back(value);
        }
    }
    return {names, values};
}

CheckResult describe_setting_difference(const SettingDifference& difference) {
    const auto& [name, kind, written, running, is_loaded] = difference;
    const auto subject = "hot_backup." + name;
    if (kind == "invalid") {
        return {CheckResult::warning, subject + " in the configuration file is invalid",
                "Correct it before you restart the node.", "settings_invalid"};
    }
    if (kind == "needs_restart") {
        return {CheckResult::warning, subject + " in the configuration file is not in effect",
                "Restart the node.", "settings_unapplied"};
    }
    const auto contrast = subject + " is " + written + " in the configuration file, but ";
    const auto apply = "`rabbitmqctl set_hot_backup " + name + ' ' + shell_word(written) + '`';
    if (kind == "overridden") {
        return {CheckResult::warning, contrast + "was set to " + running + " at runtime",
                "Update the file, or return to its value with " +
                    (is_loaded ? "`rabbitmqctl clear_hot_backup " + name + '`' : apply) +
                    ". If that is intended, accept this warning.",
                "settings_overridden"};
    }
    return {CheckResult::warning, contrast + "the node runs with " + running,
            "Restart the node, or apply it to all nodes with " + apply + '.', "settings_unapplied"};
}

}  // namespace

CheckResult check_applied_settings(const SettingsFiles& files, NodeInquiry& node) {
    std::string conf;
    for (const auto& file : files.conf) {
        for (const auto& section : read_conf_sections(file)) {
            if (!section.text) {
                return {CheckResult::skipped, "cannot read " + section.file.string()};
            }
            conf += *section.text + '\n';
        }
    }
    const auto [names, values] = written_plugin_settings(conf);
    const auto differences =
        node.compare_settings(names, values, {files.terms.begin(), files.terms.end()});
    CheckResult result;
    for (const auto& difference : differences) {
        result.add(describe_setting_difference(difference));
    }
    return result.findings.empty()
               ? CheckResult{CheckResult::ok, "the node runs with the settings in its files"}
               : result;
}

}  // namespace hot_backup
