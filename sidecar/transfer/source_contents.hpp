// What the queues of a source hold, from which of its nodes each is read, and the way in.
#pragma once

#include "sidecar/sandbox/sandbox_brokers.hpp"
#include "sidecar/transfer/queue_reader.hpp"
#include "sidecar/transfer/transfer.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// Both outlive the result.
TransferSource source_of(BootedBackup& booted, SandboxBrokers& brokers);

// What a queue of the source holds.
struct Contents {
    const SourceNode* node = nullptr;  // to be read from
    std::string type = {};
    std::optional<std::uint64_t> messages = {};  // none for a stream
    std::string directory = {};                  // of a stream
    std::optional<std::uint64_t> last_offset = {};
    bool complete = true;  // of a stream: all replicas run that the source has
    // Where it is, if it cannot run because the source lacks too many of these nodes.
    std::vector<std::string> out_of_reach = {};
    // At-least-once dead letters that wait for their target. They are not among `messages`, and no
    // consumer can get them.
    std::uint64_t dead_letters = 0;
};

// By the name in the source.
using AllContents = std::map<QueueName, Contents>;

// Waits until these queues serve: a quorum queue needs a while after the boot until it has a
// leader, a stream until it has its replicas. The source outlives the result. A queue that
// does not start within two minutes has no `node`.
AllContents list_contents(const std::vector<QueueName>& queues, const TransferSource& source);
// Of the plan's queues and the copies of its delayed messages.
AllContents list_contents(const TransferPlan& plan, const TransferSource& source);

// Why the messages of a queue cannot be read, and what to do; nothing when they can.
std::optional<Error> find_obstacle(const Contents& contents);

// Error failed: the queue has dead letters, which no consumer of a booted broker can get.
void throw_if_dead_letters_stay(const QueueName& queue, std::uint64_t dead_letters);

// Creates a user, since the passwords of the source's own are unknown. On return every node accepts
// it. The caller sets the port.
AmqpAddress admit(const TransferSource& source, const std::set<std::string>& vhosts);

struct BootedQueue {
    std::unique_ptr<QueueReader> reader;
    std::uint64_t dead_letters = 0;  // as in Contents
};
// Error failed: it does not come up, or cannot be read. What `while_waiting` throws
// ends the wait.
BootedQueue open_queue(const TransferSource& source, const QueueName& queue,
                       const std::function<void()>& while_waiting);

}  // namespace hot_backup
