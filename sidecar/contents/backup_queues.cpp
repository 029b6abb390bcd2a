#include "sidecar/contents/backup_queues.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/rabbitmq/queue/stream_queue.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::optional<std::int64_t> max_priority_of(const Queue& queue) {
    for (const auto& argument : table_of(*queue.arguments)) {
        if (const auto* value = argument.value->as<std::int64_t>();
            value != nullptr && argument.name == "x-max-priority") {
            return *value;
        }
    }
    return std::nullopt;
}

[[noreturn]] void throw_out_of_reach(const Placement& placement) {
    auto nodes = placement.members;
    std::ranges::sort(nodes);
    throw Error(ErrorCode::failed,
                "too few of its nodes are in the backup (" + joined(nodes, ", ") + ")",
                "Use a backup that has them.");
}

}  // namespace

std::optional<Message> BackupQueue::read(std::uint64_t position) {
    if (position >= counts_.messages) {
        return std::nullopt;
    }
    const auto stored = contents_->read(position);
    auto message = stream_ ? message_of_record(stored.bytes, *stream_, version_)
                           : message_of_term(stored.bytes, version_);
    message.state = stored.state;
    return message;
}

std::uint64_t BackupQueue::skip(std::uint64_t count) {
    count = std::min(count, counts_.messages - std::min(position_, counts_.messages));
    position_ += count;
    return count;
}

BackupQueues::Node::Node(const BackedUpNode& node, const BackupDirectory::BeforeRead& before_read)
    : directory(*node.repository, node.backup, before_read),
      quorum_queues(directory, node.summary.node) {}

BackupQueues::BackupQueues(const BackupSet& backup, BackupDirectory::BeforeRead before_read)
    : backup_(backup), before_read_(std::move(before_read)) {
    const auto& metadata = backup.with_metadata();
    StoredSnapshot stored(*metadata.repository, metadata.backup);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    snapshot.for_each(Category::queues, [&](const erlang::Term& record) {
        const auto queue = queue_of(record);
        definitions_.insert_or_assign(
            QueueName{std::string(queue.resource.vhost), std::string(queue.resource.name)},
            Definition{std::string(queue.type), placement_of(record), max_priority_of(queue)});
    });
}

std::unique_ptr<BackupQueue> BackupQueues::open(const QueueName& queue) {
    const auto definition = definitions_.find(queue);
    if (definition == definitions_.end()) {
        throw UnsupportedQueue("its definition cannot be interpreted");
    }
    if (!last_.second || last_.first != queue) {
        last_.second.reset();
        last_ = {queue, open_contents(queue, definition->second)};
    }
    return std::make_unique<BackupQueue>(
        last_.second,
        definition->second.type == "stream" ? std::optional(queue.name) : std::nullopt,
        RabbitmqVersion::of(backup_.rabbitmq_version).value_or(RabbitmqVersion{}));
}

std::vector<BackupQueues::Node*> BackupQueues::members_of(const Placement& placement) {
    std::vector<Node*> members;
    for (const auto& node : backup_.nodes) {
        const auto& name = node.summary.node;
        if (std::ranges::find(placement.members, name) != placement.members.end()) {
            members.push_back(&nodes_.try_emplace(name, node, before_read_).first->second);
        }
    }
    return members;
}

// Only a majority of the members is certain to have every confirmed message.
std::unique_ptr<QueueContents> BackupQueues::open_contents(const QueueName& queue,
                                                           const Definition& definition) {
    const auto& [type, placement, max_priority] = definition;
    if (placement.leader.empty() && (type == "classic" || placement.members.empty())) {
        throw UnsupportedQueue("its definition does not name its node");
    }
    if (type == "classic") {
        const auto leader = members_of({placement.leader, {placement.leader}, {}});
        if (!leader.empty()) {
            return open_classic_queue(leader.front()->directory, queue.vhost, queue.name,
                                      max_priority);
        }
        if (placement.members.size() > 1) {
            throw UnsupportedQueue("the backup may have a mirror of it, but not its leader");
        }
        throw_out_of_reach(placement);
    }
    if (type != "quorum" && type != "stream") {
        throw UnsupportedQueue("its type " + type + " is unknown");
    }
    std::vector<RaSystem*> logs;
    std::vector<DataDirectory*> replicas;
    for (auto* member : members_of(placement)) {
        logs.push_back(&member->quorum_queues);
        replicas.push_back(&member->directory);
    }
    if (2 * logs.size() <= placement.members.size()) {
        throw_out_of_reach(placement);
    }
    return type == "quorum" ? open_quorum_queue(logs, queue.vhost, queue.name)
                            : open_stream(replicas, placement.directory);
}

}  // namespace hot_backup
