#include "sidecar/definitions/definition_differences.hpp"

#include "sidecar/base/secrets.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/definitions/definitions.hpp"
#include "sidecar/definitions/stray_bindings.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

// The name that is reported must identify the definition, so it replaces the qualifier.
DefinitionKey reported_key(Category category, const Json& text, const erlang::Term& record) {
    const auto key = as_exported(key_of(category, declaration_of(category, record)));
    return {category, key.vhost, reported_name(key, text)};
}

// Missing definitions are reported in alphabetical order.
struct BySectionName {
    bool operator()(const DefinitionKey& a, const DefinitionKey& b) const {
        return a.category == b.category ? a < b : name_of(a.category) < name_of(b.category);
    }
};

Difference make_difference(const DefinitionKey& key, Json expected, Json found) {
    return {std::string(singular_of(key.category)),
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
bool is_declared_at_boot(const DefinitionKey& key) {
    return key.category == Category::exchanges && key.name == "amq.rabbitmq.log";
}

}  // namespace

DefinitionCounts find_definition_differences(Snapshot& expected, Snapshot& found,
                                             const std::string& rabbitmq_version,
                                             const ReportDifference& report) {
    const DefinitionsHeader header{rabbitmq_version};
    const auto strays = find_stray_bindings(expected, rabbitmq_version);
    DefinitionCounts counts;
    std::map<DefinitionKey, std::string, BySectionName> missing;
    for_each_definition(expected, header,
                        [&](Category category, std::string_view text, const erlang::Term& record) {
                            ++counts[std::string(name_of(category))];
                            missing.emplace(reported_key(category, Json::parse(text), record),
                                            text);
                        });
    for_each_definition(
        found, header, [&](Category category, std::string_view text, const erlang::Term& record) {
            auto definition = Json::parse(text);
            const auto key = reported_key(category, definition, record);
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
        if (key.category == Category::bindings && is_stray(difference.expected, strays)) {
            difference.excuse = "its exchange no longer exists, so a restore skips it";
        }
        report(std::move(difference));
    }
    return counts;
}

Difference with_masked_secrets(Difference difference) {
    // Only changed fields are reported. A user's hash is one, but a parameter's secrets are nested.
    difference.found = difference.found.contains("password_hash")
                           ? mask_secrets(difference.found)
                           : mask_secrets(difference.found, difference.expected);
    difference.expected = mask_secrets(difference.expected);
    return difference;
}

}  // namespace hot_backup
