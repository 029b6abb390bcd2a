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
    std::vector<std::string> command;  // a single command, split into lines
    std::string environment;           // prefix that lets rabbitmqctl find the node
    bool has_unknown_service = false;  // it is in its usual place, but systemd does not start it
};

// The environment that points a node at the restored directory, overriding its configuration.
std::vector<std::pair<std::string, std::string>> environment_of(const RestoredNode& node);

// Inspects this machine: its name, how it resolves the node's host, and for which node RabbitMQ's
// service is configured.
StartSteps start_steps(const RestoredNode& node);

// The owner for a new `target` that root creates in a root-owned directory: the service user of
// RabbitMQ's packages. Nothing otherwise, such as when the target already exists.
std::optional<std::string> service_owner(const Path& target);

// The command that lets the started node continue without the `lost` members of its cluster. Only
// it can decide what to force: a restore does not know which parts are restored on other machines.
std::string recovery_command(const RestoredNode& node, const std::vector<std::string>& lost);

}  // namespace hot_backup
