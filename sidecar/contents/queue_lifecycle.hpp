// Queue lifecycle: tells a quorum queue or stream that was being declared or deleted from one whose
// files were lost. RabbitMQ stores a queue's record before it creates the files, and deletes it
// after them, so in both cases a backup has a record without files.
#pragma once

#include "sidecar/definitions/records.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/rabbitmq/queue/ra_tables.hpp"

#include <memory>
#include <set>

namespace hot_backup {

// In ascending precedence: a queue is in the highest state of its members.
enum class Lifecycle {
    absent,  // it has not started yet, or its deletion is complete
    lost,    // it had started, and its files are gone
    present,
    deleting,
};

// The states of the queue members on one node. Both functions throw like RaSystem::open().
class MemberLifecycles {
public:
    // `data` and `quorum_queues` outlive it.
    MemberLifecycles(DataDirectory& data, RaSystem& quorum_queues, std::string node)
        : data_(data), quorum_queues_(quorum_queues), node_(std::move(node)) {}

    Lifecycle of_quorum_queue(const QueueName& queue, const Placement& placement);
    Lifecycle of_stream(const Placement& placement);

private:
    const RaNames& names();
    RaProgress progress_of(const RaLog& log);
    const std::set<std::string>& deleted_streams();

    DataDirectory& data_;
    RaSystem& quorum_queues_;
    std::string node_;
    std::optional<RaNames> names_;
    std::optional<RaMeta> meta_;
    std::optional<std::set<std::string>> deleted_streams_;
};

// Returns an empty queue whose counts state why it is empty.
std::unique_ptr<QueueContents> unfinished_queue();

}  // namespace hot_backup
