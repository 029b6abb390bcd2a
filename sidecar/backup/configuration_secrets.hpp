// Secrets in configuration files: finds the values that base/secrets.hpp calls secret, to mask them
// for display or to omit them from a backup. Comments count too: they often keep an old password.
//
// `name` is the file's name in a backup, such as "rabbitmq-env.conf" or "conf.d/20-tls.conf".
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Replaces each secret with "(hidden)". A reference to a variable or a file stays.
std::string mask_configuration(std::string_view name, std::string_view text);

// Removes the cookie and the storage credentials, and keeps the file valid. `NAME=VALUE` becomes
// `NAME_OMITTED_FROM_BACKUP=true`, so a restored node never runs with a placeholder as its secret.
std::string omit_access_secrets(std::string_view name, std::string_view text);

// The names of the variables and flags that omit_access_secrets() would remove, or has removed.
std::vector<std::string> access_secrets_in(std::string_view name, std::string_view text);
std::vector<std::string> omitted_secrets_in(std::string_view name, std::string_view text);

}  // namespace hot_backup
