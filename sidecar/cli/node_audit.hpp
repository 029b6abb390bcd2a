// Node audit: tells the local node what a command has changed in its repository or its copies.
//
// The node writes its audit log, and refreshes its status. What the plugin runs, it audits itself.
#pragma once

#include "sidecar/broker/broker_repositories.hpp"
#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"

#include <map>

namespace hot_backup {

class NodeAudit {
public:
    // The keys and actions are those of rabbit_hot_backup_audit.
    using Subject = std::map<std::string_view, std::string>;

    NodeAudit(const Path& location, const NodeArguments& node, Output& output);
    NodeAudit(const NodeAudit&) = delete;
    NodeAudit& operator=(const NodeAudit&) = delete;
    // Sends the entries, also if the command fails later. Declare it before the repository's lock.
    ~NodeAudit();

    void add(const char* action, Subject subject = {});
    // For a command that has also changed the node's copies, wherever they are.
    void include_copies() { includes_copies_ = true; }

private:
    void send();

    std::optional<BrokerRepositories> broker_;
    std::optional<BrokerRepository> repository_;  // nothing if it is not the node's
    Output& output_;
    std::vector<std::pair<const char*, Subject>> entries_;
    bool includes_copies_ = false;
};

}  // namespace hot_backup
