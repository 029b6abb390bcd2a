#include "sidecar/cli/arguments.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/broker/configured_node.hpp"
#include "sidecar/broker/configured_repository.hpp"

namespace hot_backup {

std::string default_node() {
    return configured_node(environment_script());
}

std::string repository_from_environment() {
    return environment_value("RABBITMQ_HOT_BACKUP_REPOSITORY").value_or("");
}

}  // namespace hot_backup
