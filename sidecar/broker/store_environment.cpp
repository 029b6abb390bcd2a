#include "sidecar/broker/store_environment.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/repository/encryption/key_source.hpp"

#include <unistd.h>
#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// A user who has set a proxy gets none of the node's proxy variables, whose spelling may differ.
bool conflicts_with_own_proxy(std::string_view name) {
    constexpr std::array proxies{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"};
    const auto is_set = [](const char* variable) {
        return environment_value(variable).has_value();
    };
    return (name.ends_with("_PROXY") || name.ends_with("_proxy")) &&
           std::ranges::any_of(proxies, is_set);
}

void adopt_for(StoreRole role, const StoreVariables& variables, StoreConfig& config) {
    for (const auto& known : setting_table::store_variables) {
        const auto found = variables.find(variable_for(role, known.name));
        if (found == variables.end() || conflicts_with_own_proxy(known.name)) {
            continue;
        }
        const auto& [name, value] = *found;
        if (!known.is_path || value == "none" || ::access(value.c_str(), R_OK) == 0) {
            config.adopt(name, value);
        }
    }
}

}  // namespace

void adopt_store_variables(const StoreVariables& variables, StoreConfig& config) {
    adopt_for(StoreRole::repository, variables, config);
    if (const auto destination = variables.find(copy_destination_variable);
        destination != variables.end()) {
        config.adopt(destination->first, destination->second);
        if (config.for_location(destination->second).role() == StoreRole::copy) {
            adopt_for(StoreRole::copy, variables, config);
        }
    }
}

void adopt_copy_key(const StoreVariables& variables) {
    const auto key_file = variables.find(copy_key_variable);
    const auto destination = variables.find(copy_destination_variable);
    if (key_file != variables.end() && destination != variables.end()) {
        copy_key().destination = destination->second;
        copy_key().key_file = key_file->second;
    }
}

}  // namespace hot_backup
