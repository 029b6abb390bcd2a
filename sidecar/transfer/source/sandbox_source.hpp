// Sandbox source: consumes queues from brokers that were booted from a backup. It is the fallback
// for formats that the queue readers decline, and their independent oracle in a drill.
#pragma once

#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/sandbox/sandbox_brokers.hpp"
#include "sidecar/transfer/source/queue_consumer.hpp"
#include "sidecar/transfer/source/queue_source.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// A broker booted from the backup.
struct SourceNode {
    Broker& broker;
    std::uint16_t amqp_port = 0;
    Path streams;                   // the parent of its stream directories
    std::string login_prefix = {};  // as in Sandbox
};

// The booted brokers: none, a single node, or the nodes of a cluster. They are discarded after use,
// because reading adds a user to them and consumes their messages.
using SourceNodes = std::vector<SourceNode>;

// Both arguments must outlive the result.
SourceNodes source_of(BootedBackup& booted, SandboxBrokers& brokers);

// The contents of one queue in the booted brokers.
struct Contents {
    const SourceNode* node = nullptr;  // the node to read from
    AnyQueueType type = {};
    std::optional<std::uint64_t> messages = {};  // none for a stream
    std::string directory = {};                  // of a stream
    std::optional<std::uint64_t> last_offset = {};
    bool complete = true;  // streams: all replicas in the source are running
    // The queue's member nodes, if it cannot run because the source lacks too many of them.
    std::vector<std::string> out_of_reach = {};
    // At-least-once dead letters that wait for their target. They are not among `messages`, and no
    // consumer can get them.
    std::uint64_t dead_letters = 0;
};

// Keyed by the queue's name in the source.
using AllContents = std::map<QueueName, Contents>;

// Why the messages of a queue cannot be read, and what to do; nothing when they can.
std::optional<Error> find_obstacle(const Contents& contents);

// Creates a user, since a sandbox admits none of the backup's. On return, every node accepts the
// login. The caller sets the port.
AmqpAddress admit(const SourceNodes& source, const std::string& vhost);

// Each queue can be opened only once. An open queue needs the brokers, but not this object.
class SandboxSource final : public QueueSource {
public:
    explicit SandboxSource(SourceNodes nodes = {}) : nodes_(std::move(nodes)) {}

    // Waits until these queues are available, and updates contents(). A quorum queue needs a
    // leader, and a stream its replicas. A queue that does not start within two minutes has no
    // `node`.
    void await(const std::vector<QueueName>& queues);
    // The same for one queue. Error failed: it cannot be read.
    void await_readable(const QueueName& queue);
    const AllContents& contents() const noexcept { return contents_; }
    const SourceNodes& nodes() const noexcept { return nodes_; }
    void keep_alive() const;

    Kind kind() const override { return Kind::sandbox; }
    std::optional<std::uint64_t> count(const QueueName& queue) override {
        return contents_.at(queue).messages;
    }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) override;
    std::unique_ptr<MessageSource> open_on(const SourceNode& node, const QueueName& queue,
                                           const Poll& poll);
    void require_complete(const QueueName& queue) override;

private:
    SourceNodes nodes_;
    AllContents contents_;
    std::map<std::string, AmqpAddress> logins_;  // by vhost
};

// Connects to the brokers for the duration of `use`, and keeps their logs if it fails.
void with_sandbox_source(BootedBackup& booted, const Poll& poll,
                         const std::function<void(SandboxSource&)>& use);

}  // namespace hot_backup
