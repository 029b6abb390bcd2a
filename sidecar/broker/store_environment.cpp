#include "sidecar/broker/store_environment.hpp"

#include "sidecar/broker/setting_table.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <unistd.h>

namespace hot_backup {
namespace {

void adopt_for(StoreRole role, const StoreVariables& variables) {
    for (const auto& known : setting_table::store_variables) {
        const auto found = variables.find(variable_for(role, known.name));
        if (found == variables.end()) {
            continue;
        }
        const auto& [name, value] = *found;
        if (!known.is_path || value == "none" || ::access(value.c_str(), R_OK) == 0) {
            adopt_variable(name, value);
        }
    }
}

}  // namespace

void complete_environment(const StoreVariables& variables) {
    adopt_for(StoreRole::repository, variables);
    if (const auto destination = variables.find(copy_destination_variable);
        destination != variables.end()) {
        adopt_variable(destination->first, destination->second);
        if (role_of(destination->second) == StoreRole::copy) {
            adopt_for(StoreRole::copy, variables);
        }
    }
}

}  // namespace hot_backup
