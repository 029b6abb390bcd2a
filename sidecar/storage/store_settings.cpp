#include "sidecar/storage/store_settings.hpp"

#include "sidecar/base/environment.hpp"

#include <unistd.h>

#include <algorithm>
#include <map>

namespace hot_backup {
namespace {

std::map<std::string, std::string>& adopted_variables() {
    static std::map<std::string, std::string> variables;
    return variables;
}

bool has_copy_variables() {
    for (char** entry = ::environ; *entry != nullptr; ++entry) {
        if (std::string_view(*entry).starts_with(copy_variable_prefix)) {
            return true;
        }
    }
    return false;
}

}  // namespace

bool is_same_location(std::string_view one, std::string_view other) {
    return one.substr(0, one.find_last_not_of('/') + 1) ==
           other.substr(0, other.find_last_not_of('/') + 1);
}

StoreRole role_of(std::string_view location) {
    const auto destination = environment_value(copy_destination_variable);
    return destination && is_same_location(*destination, location) ? StoreRole::copy
                                                                   : StoreRole::repository;
}

std::string variable_for(StoreRole role, std::string_view name) {
    static constexpr std::string_view prefix = "HOT_BACKUP_";
    if (role == StoreRole::repository) {
        return std::string(name);
    }
    return std::string(copy_variable_prefix)
        .append(name.substr(name.starts_with(prefix) ? prefix.size() : 0));
}

std::optional<StoreSetting> store_setting(StoreRole role, std::string_view name) {
    return own_store_setting(role_that_sets(role, {name}), name);
}

StoreRole role_that_sets(StoreRole role, std::initializer_list<std::string_view> names) {
    const auto is_set = [role](std::string_view name) {
        return environment_value(variable_for(role, name).c_str()).has_value();
    };
    return std::ranges::any_of(names, is_set) ? role : StoreRole::repository;
}

std::optional<StoreSetting> own_store_setting(StoreRole role, std::string_view name) {
    const std::string variable = variable_for(role, name);
    const auto value = environment_value(variable.c_str());
    if (!value || *value == "none") {
        return std::nullopt;
    }
    return StoreSetting{variable, *value};
}

std::optional<std::string> store_value(StoreRole role, std::string_view name) {
    return own_store_value(role_that_sets(role, {name}), name);
}

std::optional<std::string> own_store_value(StoreRole role, std::string_view name) {
    const auto setting = own_store_setting(role, name);
    return setting ? std::optional(setting->value) : std::nullopt;
}

void propose_copy_destination(const std::string& location) {
    if (has_copy_variables() && !environment_value(copy_destination_variable)) {
        ::setenv(copy_destination_variable, location.c_str(), 1);
    }
}

void adopt_variable(const std::string& name, const std::string& value) {
    if (std::getenv(name.c_str()) == nullptr || is_adopted(name)) {
        ::setenv(name.c_str(), value.c_str(), 1);
        adopted_variables()[name] = value;
    }
}

bool is_adopted(const std::string& name) {
    const auto found = adopted_variables().find(name);
    return found != adopted_variables().end() && environment_value(name.c_str()) == found->second;
}

}  // namespace hot_backup
