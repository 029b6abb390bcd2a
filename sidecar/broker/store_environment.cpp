#include "sidecar/broker/store_environment.hpp"

#include "sidecar/broker/setting_table.hpp"

#include <unistd.h>

namespace hot_backup {
namespace {

void adopt_for(StoreRole role, const StoreVariables& variables, StoreConfig& config) {
    for (const auto& known : setting_table::store_variables) {
        const auto found = variables.find(variable_for(role, known.name));
        if (found == variables.end()) {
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

}  // namespace hot_backup
