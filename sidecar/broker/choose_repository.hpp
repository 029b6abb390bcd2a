// The repository of a command that was told none: the node's.
//
// A node that runs is asked, for it knows best: its configuration may have changed since its start,
// and a runtime parameter may hold in its place. One that does not run, or does not talk to this
// user, has its configuration files.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/broker/node_access.hpp"

#include <optional>
#include <string>

namespace hot_backup {

struct ChosenRepository {
    std::string path;
    std::string reason;  // "as rabbit@broker-1 is configured"
    // What to do when there is none at this path.
    std::string hint = {};
    bool sure = true;  // false: another one may be configured, where this user cannot read it
    std::string key_file = {};  // that backups of the node are encrypted with; empty: none
};

// What the node says; nothing when it does not.
std::optional<ChosenRepository> ask_for_repository(const erlang::NodeOptions& node);

// Asks the node only where it is on this machine, and not for long.
ChosenRepository choose_repository(const NodeCredentials& credentials, const std::string& node);

// The same without asking it.
ChosenRepository choose_configured_repository();

// Opens what is encrypted with the node's key, unless another one was given.
void use_key_of(const ChosenRepository& chosen);

}  // namespace hot_backup
