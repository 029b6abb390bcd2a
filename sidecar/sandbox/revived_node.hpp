// Revived node: boots a copy of a stopped node's directory in a sandbox, so that it can be backed
// up: `create --from-directory`.
//
//     copy     into a scratch directory, with the repairs (directory_copy.hpp)
//     boot     as for a backup (sandbox.hpp): nothing expires, is delivered or forwarded
//     wait     until its queues serve, and have counted their messages
//
// The destructor stops the broker and deletes the copy.
#pragma once

#include "sidecar/contents/node/checked_node.hpp"
#include "sidecar/restore/node_directory.hpp"
#include "sidecar/sandbox/sandbox.hpp"
#include "sidecar/sandbox/sandbox_brokers.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct RevivedQueue {
    ServedQueue served;
    // The queue needs cluster nodes that are not in the sandbox.
    bool out_of_reach = false;
    // A quorum queue that also had members on other nodes, and is read from this node's member.
    bool alone = false;
};

class RevivedNode {
public:
    // `rabbitmq_version` is the node's. With `salvage`, queues that the metadata lacks are declared
    // from their files. Error damaged: RabbitMQ does not start on the copy. Also throws like
    // copy_node_directory().
    RevivedNode(const NodeDirectory& directory, CheckedNode& checked,
                const std::string& rabbitmq_version, bool salvage, const SandboxOptions& options,
                const BootCallbacks& callbacks);

    // The node's queues, in no particular order.
    const std::vector<RevivedQueue>& queues() const noexcept { return queues_; }
    // The queues that have files but were missing from the metadata.
    const std::set<QueueName>& undeclared() const noexcept { return undeclared_; }
    // Calls `use` with a broker session, and keeps the broker's log if it fails.
    void use(const std::function<void(Broker&)>& use);

private:
    void boot(const NodeDirectory& directory, bool salvage, const SandboxOptions& options,
              const std::function<void()>& interrupt);
    void look_at_queues(Broker& broker);

    ScratchDirectory scratch_;
    ResourceGuard guard_;
    std::vector<RestoredNode> nodes_;
    std::optional<Sandbox> sandbox_;
    std::optional<SandboxBrokers> brokers_;
    std::vector<RevivedQueue> queues_;
    std::set<QueueName> undeclared_;
};

}  // namespace hot_backup
