#include "sidecar/storage/store_settings.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/subprocess.hpp"

#include <unistd.h>

#include <algorithm>

namespace hot_backup {

bool is_same_location(std::string_view one, std::string_view other) {
    return one.substr(0, one.find_last_not_of('/') + 1) ==
           other.substr(0, other.find_last_not_of('/') + 1);
}

std::string variable_for(StoreRole role, std::string_view name) {
    static constexpr std::string_view prefix = "HOT_BACKUP_";
    if (role == StoreRole::repository) {
        return std::string(name);
    }
    return std::string(copy_variable_prefix)
        .append(name.substr(name.starts_with(prefix) ? prefix.size() : 0));
}

void StoreConfig::adopt(const std::string& name, const std::string& value) {
    if (std::getenv(name.c_str()) == nullptr) {
        adopted_[name] = value;
    }
}

void StoreConfig::bind(const std::string& location, std::map<std::string, std::string> variables) {
    bindings_[location] = std::move(variables);
}

void StoreConfig::propose_copy_destination(const std::string& location) {
    const auto is_for_copy = [](const std::string& entry) {
        return entry.starts_with(copy_variable_prefix);
    };
    if (!lookup(copy_destination_variable) && std::ranges::any_of(environment(), is_for_copy)) {
        proposed_destination_ = location;
    }
}

StoreConfig StoreConfig::for_role(StoreRole role) const {
    StoreConfig config = *this;
    config.role_ = role;
    return config;
}

StoreConfig StoreConfig::for_location(std::string_view location) const {
    for (const auto& [bound_location, variables] : bindings_) {
        if (is_same_location(bound_location, location)) {
            auto config = for_role(StoreRole::repository);
            config.bound_ = variables;
            return config;
        }
    }
    const auto destination = lookup(copy_destination_variable);
    const bool is_copy = destination && is_same_location(*destination, location);
    return for_role(is_copy ? StoreRole::copy : StoreRole::repository);
}

StoreConfig StoreConfig::owner_of(std::initializer_list<std::string_view> names) const {
    const auto is_set = [this](std::string_view name) { return sets(name); };
    return for_role(std::ranges::any_of(names, is_set) ? role_ : StoreRole::repository);
}

bool StoreConfig::sets(std::string_view name) const {
    return lookup(variable_for(role_, name)).has_value();
}

std::optional<StoreSetting> StoreConfig::setting(std::string_view name) const {
    return owner_of({name}).own_setting(name);
}

std::optional<std::string> StoreConfig::value(std::string_view name) const {
    return owner_of({name}).own_value(name);
}

std::optional<StoreSetting> StoreConfig::own_setting(std::string_view name) const {
    const auto found = own_value(name);
    return found ? std::optional(StoreSetting{variable_for(role_, name), *found}) : std::nullopt;
}

std::optional<std::string> StoreConfig::own_value(std::string_view name) const {
    const auto found = lookup(variable_for(role_, name));
    return found == "none" ? std::nullopt : found;
}

std::vector<std::string> StoreConfig::environment() const {
    auto entries = current_environment();
    for (const auto& [name, text] : adopted_) {
        entries.push_back(name + '=' + text);
    }
    return entries;
}

std::optional<std::string> StoreConfig::lookup(const std::string& variable) const {
    if (const auto bound = bound_.find(variable); bound != bound_.end()) {
        return bound->second.empty() ? std::nullopt : std::optional(bound->second);
    }
    if (proposed_destination_ && variable == copy_destination_variable) {
        return proposed_destination_;
    }
    const auto found = adopted_.find(variable);
    return found != adopted_.end() && !found->second.empty() ? found->second
                                                             : environment_value(variable.c_str());
}

StoreConfig& program_store_config() {
    static StoreConfig config;
    return config;
}

}  // namespace hot_backup
