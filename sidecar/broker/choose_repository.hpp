// Default repository: finds the node's repository for a command without --repository.
//
// A running node is asked, because its files may have changed since it started, and a runtime
// parameter may override them. If it is down or rejects this user, its configuration files are
// read.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/broker/node_access.hpp"

#include <optional>
#include <string>

namespace hot_backup {

class NodeInquiry;

struct ChosenRepository {
    std::string path;
    std::string reason;  // "as rabbit@broker-1 is configured"
    // The hint for the error that there is no repository at this path.
    std::string hint = {};
    bool sure = true;  // false: another one may be configured, where this user cannot read it
    std::string key_file = {};        // the node's encryption key; empty: none
    bool may_be_unencrypted = false;  // the setting `unencrypted` of a running node
};

// The repository that a running node reports.
ChosenRepository ask_for_repository(NodeInquiry& inquiry);

// Asks a local node, with a short timeout, and falls back to the configuration files.
ChosenRepository choose_repository(const NodeCredentials& credentials, const std::string& node);

// Takes the storage settings of the node, with its proxy, its CA and the key of its copies, if it
// copies to that location.
void adopt_settings_for_copies(NodeInquiry& node, const std::string& location);
// The same for the copies or the repository of a local node, if it runs.
void adopt_settings_of_node(const NodeCredentials& credentials, const std::string& node,
                            const std::string& location);

// Reads only the configuration files.
ChosenRepository choose_configured_repository();

// Whether the location is the node's repository.
bool backs_up_into(NodeInquiry& node, const std::string& location);

// Uses the node's key for encrypted repositories, unless another one was given, and its choice to
// do without one.
void use_key_of(const ChosenRepository& chosen);

}  // namespace hot_backup
