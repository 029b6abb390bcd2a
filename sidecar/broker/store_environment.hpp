// Object storage environment: the variables that a command needs besides s3://BUCKET/PREFIX to
// locate the endpoint and the credentials file.
#pragma once

#include "sidecar/storage/store_settings.hpp"

#include <map>
#include <string>

namespace hot_backup {

using StoreVariables = std::map<std::string, std::string>;

// Adds the variables of the node, or of its configuration files, to `config`. Ignores variables
// that are not in the settings table, files that this user cannot read, and the variables of the
// copy destination if the user has named another one.
void adopt_store_variables(const StoreVariables& variables, StoreConfig& config);

// Sets copy_key() from such variables, if they have one. Unlike other files, it is taken even if
// this user cannot read it, because the copies would otherwise be written without it.
void adopt_copy_key(const StoreVariables& variables);

}  // namespace hot_backup
