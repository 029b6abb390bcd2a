// Checked node: a stopped node's directory, checked for damage, with its queues read in place.
#pragma once

#include "sidecar/contents/node/stopped_directory.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/rabbitmq/salvage/findings.hpp"
#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

#include <memory>

namespace hot_backup {

class CheckedNode {
public:
    // Reads every file. `interrupt` is called often, and may throw. Error failed: as for
    // StoppedDirectory.
    CheckedNode(const std::filesystem::path& directory, std::string node,
                std::function<void()> interrupt);

    RepairedDirectory& files() noexcept { return files_; }
    const Findings& findings() const noexcept { return findings_; }

    // This object outlives the result. Throws UnsupportedQueue, and Error damaged.
    std::unique_ptr<QueueContents> open(const FoundQueue& queue);
    // Returns nothing if open() would throw either error.
    std::optional<QueueCounts> counts(const FoundQueue& queue);
    // For use without a broker: rebuilds the quorum queues that the reader declines from the
    // messages in their logs, and updates their `loss`.
    void rebuild_declined_queues();

private:
    std::string node_;
    StoppedDirectory original_;
    RepairedDirectory files_;
    Findings findings_;
    std::optional<RaSystem> quorum_queues_;
};

}  // namespace hot_backup
