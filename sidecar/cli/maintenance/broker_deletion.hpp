// `delete --everywhere`: deletes backups from all repositories of the running broker.
#pragma once

#include "sidecar/broker/broker_repositories.hpp"
#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

class BrokerDeletion {
public:
    // The command that deletes a backup from one repository.
    using Command = std::function<PeerCommand(const std::string& id, bool dry_run)>;

    // Finds the backups, and throws unless every repository can delete them. `own` must be the
    // local node's repository or destination. It and `output` must outlive this object.
    BrokerDeletion(const Repository& own, NodeArguments node, std::set<std::string> ids,
                   Command command, Output& output);

    void report_plan() const;
    std::string question() const;
    // The copies come last, so that no node copies the backup again.
    void run() const;

private:
    std::vector<BrokerRepository> holders_of(const std::string& id) const;
    void delete_from(const BrokerRepository& repository, const std::string& id, bool dry_run) const;
    void report(const std::string& id, bool is_deleted) const;

    const Repository& own_;
    NodeArguments node_;
    std::set<std::string> ids_;
    Command command_;
    Output& output_;
    BrokerRepositories broker_;
    std::vector<BrokerRepository> repositories_;
};

}  // namespace hot_backup
