// Peer repositories: applies a command to the other repositories of a cluster backup, through their
// nodes. A failure on one node does not stop the others: failures are collected, and thrown
// together.
#pragma once

#include "sidecar/broker/peer_command.hpp"
#include "sidecar/cli/invocation.hpp"
#include "sidecar/repository/repository.hpp"

#include <map>

namespace hot_backup {

// The parts that were created in one repository. Never empty.
using PeerParts = std::vector<ClusterPart>;

// For a command that runs on behalf of another node; otherwise it does nothing. Waits briefly for
// backups that are being published. Error not_found: the node now has another repository.
void prepare_as_peer(const Repository& repository, const PeerArguments& arguments,
                     const std::vector<std::string>& ids);

// Prints the outcome, and adds the nodes to "other_nodes" of the summary.
void report_peer(const PeerParts& parts, const PeerResult& result, OrderedJson& summary,
                 Output& output);

class PeerRepositories {
public:
    // All arguments must outlive this object.
    PeerRepositories(const Repository& repository, const PeerArguments& arguments, Output& output)
        : repository_(repository), arguments_(arguments), output_(output) {}

    // The other repositories of a backup. It is a failure if they cannot be determined.
    std::vector<PeerParts> of(const std::string& id);
    // Runs the command on the first node that answers. A non-empty `phase` is shown as progress.
    PeerResult run(const PeerParts& parts, const PeerCommand& command,
                   const std::string& phase = {});
    // Records a failure, or warns if --allow-missing covers it.
    void fail(const std::string& id, const PeerParts& parts, const Error& error);
    // run(), and fail() if there is an error.
    PeerResult apply(const std::string& id, const PeerParts& parts, const PeerCommand& command);
    // Repeats a change of annotations where the backup has parts that this repository lacks. A
    // change in a copy never reaches the originals.
    void annotate(const std::string& id, const PeerCommand& command, OrderedJson& summary);

    // Both report all failures so far, after `what`, such as "not protected on all nodes".
    void warn_if_failed(const std::string& what) const;
    void throw_if_failed(const std::string& what) const;

private:
    std::optional<Error> failure(const std::string& what) const;
    erlang::NodeOptions entry_node() const;

    const Repository& repository_;
    const PeerArguments& arguments_;
    Output& output_;
    std::string own_node_;                      // that wrote to this repository
    std::map<std::string, Error> unreachable_;  // by node: each is waited for only once
    std::vector<Error> failures_;
};

}  // namespace hot_backup
