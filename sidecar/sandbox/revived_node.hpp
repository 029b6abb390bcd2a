// A node that does not run any more, started in a sandbox from a copy of its directory, so that it
// can be backed up: `create --from-directory`.
//
//     copy     into a scratch directory, with the repairs (directory_copy.hpp)
//     boot     as of a backup (sandbox.hpp): nothing expires, is delivered or forwarded
//     wait     until its queues serve, and have counted their messages
//
// The broker and the copy are gone with the object.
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
    // It needs nodes of its cluster that are not here.
    bool out_of_reach = false;
    // A quorum queue that had members on other nodes, too, and is read from this one's.
    bool alone = false;
};

class RevivedNode {
public:
    // `rabbitmq_version` is the node's. With `salvage`, queues that the metadata lacks are declared
    // from their files. Error damaged: RabbitMQ does not start on the copy. Others as of
    // copy_node_directory().
    RevivedNode(const NodeDirectory& directory, CheckedNode& checked,
                const std::string& rabbitmq_version, bool salvage, const SandboxOptions& options,
                const BootCallbacks& callbacks);

    // In no order.
    const std::vector<RevivedQueue>& queues() const noexcept { return queues_; }
    // Those that have files, and were not in the metadata.
    const std::set<QueueName>& undeclared() const noexcept { return undeclared_; }
    // Runs `use` with a session with the broker; keeps the broker's log when that fails.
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
