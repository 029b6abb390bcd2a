#include "sidecar/cli/arguments.hpp"

#include "sidecar/base/environment.hpp"

#include <unistd.h>
#include <array>

namespace hot_backup {

std::string default_node() {
    if (const auto node = environment_value("RABBITMQ_NODENAME")) {
        return *node;
    }
    std::array<char, 256> name{};
    if (::gethostname(name.data(), name.size() - 1) != 0) {
        return "rabbit@localhost";
    }
    const std::string host(name.data());
    return "rabbit@" + host.substr(0, host.find('.'));
}

std::string repository_from_environment() {
    return environment_value("RABBITMQ_HOT_BACKUP_REPOSITORY").value_or("");
}

}  // namespace hot_backup
