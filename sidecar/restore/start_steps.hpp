// Start steps: the commands that start exactly the restored node on this machine, rather than the
// empty node that the service would create under this machine's name.
#pragma once

#include "sidecar/restore/restore.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace hot_backup {

struct StartSteps {
    std::vector<std::string> before;   // commands, to be run once, as root
    std::vector<std::string> command;  // one, in lines
    std::string environment;           // before a command of rabbitmqctl that is to find the node
};

// What leads a node to the restored directory, whatever it is configured for.
std::vector<std::pair<std::string, std::string>> environment_of(const RestoredNode& node);

// Looks at this machine: its name, how it resolves the node's host, and for which node RabbitMQ's
// service is configured.
StartSteps start_steps(const RestoredNode& node);

// Whom the files of a node shall belong to that is made in a directory of root's: the user of
// RabbitMQ's packages, which run it as that one. Nothing where the place itself says more.
std::optional<std::string> service_owner(const Path& target);

// The command that lets the started node continue without the `lost` members of its cluster. Only
// it can decide what to force: a restore does not know which parts are restored on other machines.
std::string recovery_command(const RestoredNode& node, const std::vector<std::string>& lost);

}  // namespace hot_backup
