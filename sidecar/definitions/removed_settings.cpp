#include "sidecar/definitions/removed_settings.hpp"

#include "sidecar/base/json.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// Mirroring was removed in 4.0. From 4.3 on, the master locator is denied by default, and classic
// queue version 1 is an error.
bool is_removed_setting(Category category, const std::string& key, const OrderedJson& value) {
    if (category == Category::queues) {
        return key == "x-queue-master-locator" || (key == "x-queue-version" && value == 1);
    }
    return key.starts_with("ha-") || key == "queue-master-locator";
}

// A quick test that avoids parsing nearly all definitions.
bool may_have_removed_setting(std::string_view definition) {
    constexpr std::array traces{"\"ha-", "queue-master-locator\"", "\"x-queue-version\""};
    return std::ranges::any_of(traces,
                               [&](const char* trace) { return definition.contains(trace); });
}

}  // namespace

std::optional<CleanedDefinition> without_removed_settings(Category category,
                                                          std::string_view definition) {
    const bool is_queue = category == Category::queues;
    const bool is_policy = category == Category::policies;
    if ((!is_queue && !is_policy && category != Category::parameters) ||
        !may_have_removed_setting(definition)) {
        return std::nullopt;
    }
    auto json = OrderedJson::parse(definition);
    const OrderedJson::json_pointer place(is_queue    ? "/arguments"
                                          : is_policy ? "/definition"
                                                      : "/value/definition");
    if (!json.contains(place) || !json[place].is_object() ||
        json.value("component", "operator_policy") != "operator_policy") {
        return std::nullopt;
    }
    RemovedSettings removed{is_queue    ? "queue"
                            : is_policy ? "policy"
                                        : "operator policy",
                            json["vhost"],
                            json["name"],
                            {}};
    auto& settings = json[place];
    for (const auto& [key, value] : settings.items()) {
        if (is_removed_setting(category, key, value)) {
            removed.keys.push_back(key);
        }
    }
    if (removed.keys.empty()) {
        return std::nullopt;
    }
    for (const auto& key : removed.keys) {
        settings.erase(key);
    }
    removed.is_all = !is_queue && settings.empty();
    auto text = removed.is_all ? std::string() : to_line(json);
    return CleanedDefinition{std::move(removed), std::move(text)};
}

}  // namespace hot_backup
