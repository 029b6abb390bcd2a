// Object storage environment: the variables that a command needs besides s3://BUCKET/PREFIX to
// locate the endpoint and the credentials file.
#pragma once

#include <map>
#include <string>

namespace hot_backup {

using StoreVariables = std::map<std::string, std::string>;

// Sets those that this program's environment does not have. The node says them, or RabbitMQ's
// configuration: so whoever may use both needs to set none. Any other variable is left out, and
// so is a file that this user cannot read. Those of the copy destination are left out when the
// user has named another one.
void complete_environment(const StoreVariables& variables);

}  // namespace hot_backup
