#include "sidecar/definitions/definition_differences.hpp"

#include "sidecar/definitions/definition.hpp"
#include "sidecar/definitions/definitions.hpp"
#include "sidecar/definitions/stray_bindings.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

// What tells a definition from the others of its section and vhost. A binding is nothing but that.
std::string name_of(std::string_view section, const Json& definition) {
    if (section == "permissions") {
        return text_of(definition, "user");
    }
    if (section == "topic_permissions") {
        return text_of(definition, "user") + " on " + text_of(definition, "exchange");
    }
    if (section == "parameters") {
        return text_of(definition, "component") + " " + text_of(definition, "name");
    }
    if (section == "bindings") {
        const auto arguments = definition.value("arguments", Json::object());
        return binding_title(definition) + (arguments.empty() ? "" : " " + to_line(arguments));
    }
    return text_of(definition, "name");
}

struct Key {
    std::string section;
    std::string vhost;
    std::string name;
    auto operator<=>(const Key&) const = default;
};

Key key_of(std::string_view section, const Json& definition) {
    return {std::string(section), text_of(definition, "vhost"), name_of(section, definition)};
}

// Of both, the fields that are not the same.
std::pair<Json, Json> changed_fields(const Json& expected, const Json& found) {
    Json before = Json::object();
    Json after = Json::object();
    for (const auto& [key, value] : expected.items()) {
        if (!found.contains(key)) {
            before[key] = value;
        } else if (found.at(key) != value) {
            before[key] = value;
            after[key] = found.at(key);
        }
    }
    for (const auto& [key, value] : found.items()) {
        if (!expected.contains(key)) {
            after[key] = value;
        }
    }
    return {before, after};
}

Difference make_difference(const Key& key, Json expected, Json found) {
    return {std::string(singular_of(category_named(key.section))),
            key.vhost,
            key.name,
            "definition",
            std::move(expected),
            std::move(found)};
}

// All bindings to an exchange that is gone are.
bool is_stray(const Json& binding, const std::vector<StrayBinding>& strays) {
    return std::ranges::any_of(strays, [&](const StrayBinding& stray) {
        return stray.vhost == text_of(binding, "vhost") &&
               stray.exchange == text_of(binding, "source");
    });
}

// RabbitMQ declares its log exchange at each boot if the default virtual host exists by then. A
// node whose virtual host came from `load_definitions` does not have it until its second boot.
bool is_declared_at_boot(const Key& key) {
    return key.section == "exchanges" && key.name == "amq.rabbitmq.log";
}

}  // namespace

DefinitionCounts find_definition_differences(Snapshot& expected, Snapshot& found,
                                             const std::string& rabbitmq_version,
                                             const ReportDifference& report) {
    const DefinitionsHeader header{rabbitmq_version};
    const auto strays = find_stray_bindings(expected, rabbitmq_version);
    DefinitionCounts counts;
    std::map<Key, std::string> missing;
    for_each_definition(expected, header,
                        [&](std::string_view section, std::string_view text, const auto&) {
                            ++counts[std::string(section)];
                            missing.emplace(key_of(section, Json::parse(text)), text);
                        });
    for_each_definition(
        found, header, [&](std::string_view section, std::string_view text, const auto&) {
            auto definition = Json::parse(text);
            const auto key = key_of(section, definition);
            const auto known = missing.find(key);
            if (known == missing.end()) {
                if (!is_declared_at_boot(key)) {
                    report(make_difference(key, nullptr, std::move(definition)));
                }
                return;
            }
            if (known->second != text) {
                auto [before, after] = changed_fields(Json::parse(known->second), definition);
                if (!before.empty() || !after.empty()) {
                    report(make_difference(key, std::move(before), std::move(after)));
                }
            }
            missing.erase(known);
        });
    for (const auto& [key, text] : missing) {
        auto difference = make_difference(key, Json::parse(text), nullptr);
        if (key.section == "bindings" && is_stray(difference.expected, strays)) {
            difference.excuse = "its exchange no longer exists, so a restore skips it";
        }
        report(std::move(difference));
    }
    return counts;
}

}  // namespace hot_backup
