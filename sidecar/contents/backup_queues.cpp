#include "sidecar/contents/backup_queues.hpp"

#include "sidecar/base/cache_size.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/queue/member_choice.hpp"
#include "sidecar/rabbitmq/queue/queue_members.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/rabbitmq/queue/stream_queue.hpp"
#include "sidecar/rabbitmq/queue/transient_export.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t most_kept_entries = std::uint64_t{1} << 20;

// An empty queue takes memory too.
std::uint64_t kept_entries_of(const QueueContents& contents) {
    return contents.index_size() + 256;
}

void add_transient_fingerprint(Checksum& sum, DataDirectory& data, const QueueName& queue,
                               bool with_shared_store) {
    if (const auto exported = data.find(transient_export_path(queue.vhost, queue.name))) {
        for (const auto& block : data.blocks(*exported)) {
            sum.update(block.digest.hex());
        }
        if (with_shared_store) {
            add_fingerprint(sum, data, transient_store_directory(queue.vhost));
        }
    }
}

bool is_about_files(const Error& error) {
    return error.code() == ErrorCode::failed || error.code() == ErrorCode::damaged;
}

// A lost queue must not fall back to a booted broker, which would recreate it empty.
std::unique_ptr<QueueContents> without_files(Lifecycle state) {
    if (state == Lifecycle::lost) {
        throw Error(ErrorCode::failed,
                    "its files were missing on the node when the backup was created",
                    "Restore it from an earlier backup.");
    }
    return unfinished_queue();
}

}  // namespace

std::optional<Message> BackupQueue::read(std::uint64_t position) {
    if (position >= counts_.messages) {
        return std::nullopt;
    }
    const auto stored = contents_->read(position);
    auto message = decode(stored.bytes);
    message.state = stored.state;
    message.expires = stored.expires;
    message.in_stream = stored.in_stream;
    return message;
}

Message BackupQueue::decode(std::string_view stored) const {
    return stream_ ? message_of_record(stored, *stream_, version_)
                   : message_of_term(stored, version_);
}

bool BackupQueue::rules_out(std::uint64_t position, const MakeMessageTest& make_test) {
    if (!screen_) {
        screen_ = std::make_unique<MessageScreen>(
            *contents_, [this](std::string_view stored) { return decode(stored); }, make_test);
    }
    return screen_->rules_out(position);
}

// Skips a limited number of messages per call, so that the caller can poll in between.
std::uint64_t BackupQueue::skip_rejected(const MakeMessageTest& make_test) {
    constexpr std::uint64_t max_skipped = 1024;
    const auto first = position_;
    while (position_ < std::min(counts_.messages, first + max_skipped) &&
           rules_out(position_, make_test)) {
        ++position_;
    }
    return position_ - first;
}

std::uint64_t BackupQueue::skip(std::uint64_t count) {
    count = std::min(count, counts_.messages - std::min(position_, counts_.messages));
    position_ += count;
    return count;
}

BackupQueues::Node::Node(const BackedUpNode& node, const BackupDirectory::BeforeRead& before_read,
                         NodeCache* cache)
    : directory(*node.repository, node.backup, before_read, cache),
      quorum_queues(directory, node.summary.node),
      lifecycles(directory, quorum_queues, node.summary.node) {}

BackupQueues::BackupQueues(const BackupSet& backup, BackupDirectory::BeforeRead before_read,
                           NodeCaches* caches, SharedContents* shared)
    : backup_(backup),
      before_read_(std::move(before_read)),
      caches_(caches),
      shared_(shared),
      metadata_(*backup.with_metadata().repository, backup.with_metadata().backup,
                open_node(backup.with_metadata()).directory.table(), carried_metadata()) {}

std::shared_ptr<BackupMetadata::Parsed>* BackupQueues::carried_metadata() {
    if (caches_ != nullptr) {
        return &(*caches_)[backup_.with_metadata().summary.node].metadata;
    }
    return shared_ != nullptr ? &shared_->metadata : nullptr;
}

std::unique_ptr<BackupQueue> BackupQueues::open(const QueueName& queue) {
    const auto& definition = definition_of(queue);
    if (last_.first != queue) {
        last_.second.reset();
        prefetch_after(queue);
        plan_batch(queue);
    }
    if (auto kept = kept_.extract(queue)) {
        kept_entries_ -= kept_entries_of(*kept.mapped());
        last_ = {queue, std::move(kept.mapped())};
    } else if (!last_.second) {
        last_ = {queue, open_contents(queue, definition)};
    }
    return messages_of(queue, last_.second);
}

std::unique_ptr<BackupQueue> BackupQueues::open_recoverable(const QueueName& queue) {
    auto all = open(queue);
    return all->counts().transient == 0
               ? std::move(all)
               : messages_of(queue, open_contents(queue, definition_of(queue), false));
}

std::unique_ptr<BackupQueue> BackupQueues::open_in_any_order(const QueueName& queue) try {
    return open(queue);
} catch (const UnsupportedQueue&) {
    if (!has_type(queue, QueueType::quorum)) {
        throw;
    }
    return messages_of(queue, open_quorum_queue(raft_systems_of(queue), queue.vhost, queue.name,
                                                QuorumOrder::any));
}

std::unique_ptr<BackupQueue> BackupQueues::open_member(const QueueName& queue,
                                                       const std::string& node) {
    auto definition = definition_of(queue);
    definition.placement.members = {node};
    return messages_of(queue, open_contents(queue, definition));
}

// A member never votes for a log that is behind its own. A member without a log votes for any.
std::vector<std::string> BackupQueues::electable_members(const QueueName& queue) {
    const auto& members = definition_of(queue).placement.members;
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::vector<std::string>> by_last_entry;
    std::size_t votes = 0;
    for (const auto& member : members) {
        for (auto* node : members_of({member, {member}, {}})) {
            if (const auto log =
                    node->quorum_queues.open(queue.vhost, queue.name, RaSystem::Part::end)) {
                by_last_entry[log->last()].push_back(member);
            } else {
                ++votes;
            }
        }
    }
    std::vector<std::string> electable;
    for (const auto& [last, nodes] : by_last_entry) {
        votes += nodes.size();
        if (is_majority(votes, members.size())) {
            electable.insert(electable.begin(), nodes.front());
        }
    }
    return electable;
}

std::unique_ptr<BackupQueue> BackupQueues::messages_of(const QueueName& queue,
                                                       std::shared_ptr<QueueContents> contents) {
    return std::make_unique<BackupQueue>(
        std::move(contents),
        definition_of(queue).type == QueueType::stream ? std::optional(queue.name) : std::nullopt,
        version());
}

RabbitmqVersion BackupQueues::version() const {
    return RabbitmqVersion::of(backup_.rabbitmq_version).value_or(RabbitmqVersion{});
}

std::set<std::string> BackupQueues::member_uids(const QueueName& queue) {
    std::set<std::string> uids;
    if (has_type(queue, QueueType::quorum)) {
        for (auto* member : members_of(definition_of(queue).placement)) {
            if (auto uid = member->quorum_queues.uid_of(queue.vhost, queue.name)) {
                uids.insert(std::move(*uid));
            }
        }
    }
    return uids;
}

std::vector<RaLog> BackupQueues::open_logs(const std::set<std::string>& uids) {
    std::vector<RaLog> logs;
    for (const auto& node : backup_.nodes) {
        for (const auto& uid : uids) {
            if (auto log = open_node(node).quorum_queues.open_server(uid); log.last().second > 0) {
                logs.push_back(std::move(log));
            }
        }
    }
    return logs;
}

std::vector<RaSystem*> BackupQueues::raft_systems_of(const QueueName& queue) {
    std::vector<RaSystem*> nodes;
    if (has_type(queue, QueueType::quorum)) {
        for (auto* member : members_of(definition_of(queue).placement)) {
            nodes.push_back(&member->quorum_queues);
        }
    }
    return nodes;
}

std::optional<RaLog> BackupQueues::open_newest_log(const QueueName& queue) {
    const auto nodes = raft_systems_of(queue);
    return MemberChoice(nodes, queue.vhost, queue.name).next();
}

std::optional<RaLog> BackupQueues::open_newest_log(const std::set<std::string>& uids) {
    std::pair<std::uint64_t, std::uint64_t> newest;
    std::pair<RaSystem*, std::string> holder;
    for (const auto& node : backup_.nodes) {
        auto& system = open_node(node).quorum_queues;
        for (const auto& uid : uids) {
            if (const auto last = system.open_server(uid, RaSystem::Part::end).last();
                last > newest) {
                newest = last;
                holder = {&system, uid};
            }
        }
    }
    if (holder.first == nullptr) {
        return std::nullopt;
    }
    return holder.first->open_server(holder.second);
}

RaSystem& BackupQueues::raft_system(const std::string& node) {
    return members_of({node, {node}, {}}).at(0)->quorum_queues;
}

QueueCounts BackupQueues::open_ahead(const QueueName& queue) {
    const auto counts = open(queue)->counts();
    if (const auto total = kept_entries_ + kept_entries_of(*last_.second);
        total <= most_kept_entries) {
        kept_.insert(last_);
        kept_entries_ = total;
    }
    return counts;
}

Lifecycle BackupQueues::lifecycle(const QueueName& queue) try {
    const auto& definition = definition_of(queue);
    const auto& placement = definition.placement;
    // The records of a backup that is not bootable were derived from its files.
    if (!definition.type.is_replicated() || backup_.with_metadata().summary.not_bootable) {
        return Lifecycle::present;
    }
    const auto members = members_of(placement);
    auto state = is_majority(members.size(), placement.members.size()) ? Lifecycle::absent
                                                                       : Lifecycle::present;
    for (auto* member : members) {
        state = std::max(state, definition.type == QueueType::quorum
                                    ? member->lifecycles.of_quorum_queue(queue, placement)
                                    : member->lifecycles.of_stream(placement));
    }
    return state;
} catch (const Error& error) {
    if (!is_about_files(error)) {
        throw;
    }
    return Lifecycle::present;
}

std::map<QueueName, Lifecycle> BackupQueues::irregular_lifecycles() {
    std::map<QueueName, Lifecycle> irregular;
    for (const auto& [queue, definition] : definitions()) {
        if (const auto state = lifecycle(queue); state != Lifecycle::present) {
            irregular.emplace(queue, state);
        }
    }
    return irregular;
}

AbsentMembers BackupQueues::absent_members(const QueueName& queue) {
    const auto& [type, placement, max_priority, is_lasting, end] = definition_of(queue);
    return {backup_,
            type == QueueType::classic ? std::vector{placement.leader} : placement.members};
}

bool BackupQueues::lacks_part(const QueueName& queue) {
    if (backup_.unavailable.empty() || !has_queue(queue)) {
        return false;
    }
    const auto absent = absent_members(queue);
    return absent.have_unavailable_part() && !absent.leave_majority();
}

bool BackupQueues::has_members(const QueueName& queue) {
    return !has_queue(queue) || absent_members(queue).leave_majority();
}

bool BackupQueues::has_type(const QueueName& queue, QueueType type) {
    const auto definition = definitions().find(queue);
    return definition != definitions().end() && definition->second.type == type;
}

Digest BackupQueues::fingerprint(const QueueName& queue, bool with_shared_store) {
    const auto& [type, placement, max_priority, is_lasting, end] = definition_of(queue);
    Checksum sum;
    sum.update(type.name());
    const auto members =
        members_of(type == QueueType::classic ? Placement{placement.leader, {placement.leader}, {}}
                                              : placement);
    for (auto* member : members) {
        sum.update("\n");
        if (type == QueueType::quorum) {
            member->quorum_queues.add_fingerprint(sum, queue.vhost, queue.name);
        } else if (type == QueueType::stream) {
            add_fingerprint(sum, member->directory, "stream/" + placement.directory);
        } else {
            for (const auto& directory :
                 classic_queue_directories(queue.vhost, queue.name, max_priority)) {
                add_fingerprint(sum, member->directory, directory);
            }
            if (with_shared_store) {
                add_fingerprint(sum, member->directory, shared_store_directory(queue.vhost));
            }
            add_transient_fingerprint(sum, member->directory, queue, with_shared_store);
        }
    }
    return sum.digest();
}

std::vector<std::string> BackupQueues::classic_paths(const QueueName& queue,
                                                     bool with_shared_store) {
    auto paths =
        classic_queue_directories(queue.vhost, queue.name, definition_of(queue).max_priority);
    paths.push_back(transient_export_path(queue.vhost, queue.name));
    if (with_shared_store) {
        paths.push_back(shared_store_directory(queue.vhost));
        paths.push_back(transient_store_directory(queue.vhost));
    }
    return paths;
}

FileTable BackupQueues::files_of(const std::string& node) {
    const auto found = members_of({node, {node}, {}});
    return found.empty() ? FileTable() : found.front()->directory.table();
}

void BackupQueues::expect_order(const std::vector<QueueName>& queues) {
    order_.clear();
    places_.clear();
    batch_.clear();
    for (const auto& queue : queues) {
        if (has_queue(queue) && places_.emplace(queue, order_.size()).second) {
            order_.push_back(queue);
        }
    }
}

// Null after the last one.
const QueueName* BackupQueues::queue_after(const QueueName& queue) {
    if (const auto place = places_.find(queue); place != places_.end()) {
        return place->second + 1 < order_.size() ? &order_[place->second + 1] : nullptr;
    }
    const auto next = definitions().upper_bound(queue);
    return next != definitions().end() ? &next->first : nullptr;
}

void BackupQueues::prefetch_after(const QueueName& queue) {
    constexpr std::size_t queues_ahead = 4;
    const auto place = places_.find(queue);
    if (place == places_.end()) {
        return;
    }
    const auto end = std::min(place->second + 1 + queues_ahead, order_.size());
    // Half of the storage's cache, which also holds what has just been read.
    auto room = cache_size(std::uint64_t{24} << 20);
    for (auto next = place->second; next < end; ++next) {
        room -= prefetch(order_[next], room);
    }
}

// A quorum queue is usually read from its first member. Opening a stream reads little of its files.
std::uint64_t BackupQueues::prefetch(const QueueName& queue, std::uint64_t most_bytes) try {
    const auto& [type, placement, max_priority, is_lasting, end] = definition_of(queue);
    if (type == QueueType::classic) {
        if (const auto homes = members_of({placement.leader, {placement.leader}, {}});
            !homes.empty()) {
            return homes.front()->directory.prefetch(
                classic_queue_directories(queue.vhost, queue.name, max_priority), most_bytes);
        }
    } else if (type == QueueType::quorum) {
        for (auto* member : members_of(placement)) {
            auto& system = member->quorum_queues;
            if (const auto uid = system.uid_of(queue.vhost, queue.name)) {
                return member->directory.prefetch({system.directory() + '/' + *uid}, most_bytes);
            }
        }
    }
    return 0;
} catch (const Error& error) {
    // Such errors are reported if the queue is opened.
    if (!is_about_files(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return 0;
}

// Queues that share a write-ahead log or a message store may each need a little of every extent.
// If the scratch cache has no room for those, one pass over the extents serves this queue and as
// many of the following ones as fit into memory.
void BackupQueues::plan_batch(const QueueName& first) {
    if (batch_.contains(first) ||
        std::ranges::none_of(nodes_, [](auto& node) { return node.second.directory.rereads(); })) {
        return;
    }
    for (auto& [name, node] : nodes_) {
        node.directory.forget_expected();
    }
    batch_ = {first};
    for (const auto* queue = &first;
         queue != nullptr && expect_shared(*queue, definition_of(*queue));
         queue = queue_after(*queue)) {
        batch_.insert(*queue);
    }
}

// False: not all of the queue's bytes in shared files fit.
bool BackupQueues::expect_shared(const QueueName& queue, const Definition& definition) try {
    bool fits = true;
    const auto expect = [&](const MessageLocation& place) {
        fits = fits && dynamic_cast<BackupDirectory&>(*place.data)
                           .expect(*place.file, place.offset, place.size);
    };
    if (definition.type == QueueType::quorum) {
        if (const auto log = open_newest_log(queue)) {
            for (const auto& entry : log->entries().all()) {
                expect(log->locate(entry.index));
            }
        }
    } else if (definition.type == QueueType::classic) {
        const auto contents = open_contents(queue, definition);
        const auto counts = contents->counts();
        for (std::uint64_t at = 0; fits && counts.in_shared_store > 0 && at < counts.messages;
             ++at) {
            expect(contents->locate(at));
        }
    }
    return fits;
} catch (const Error& error) {
    if (!is_about_files(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return true;  // reported if the queue is opened
}

const BackupQueues::Definition& BackupQueues::definition_of(const QueueName& queue) {
    const auto definition = definitions().find(queue);
    if (definition == definitions().end()) {
        throw UnsupportedQueue("its definition cannot be interpreted");
    }
    return definition->second;
}

std::vector<BackupQueues::Node*> BackupQueues::members_of(const Placement& placement) {
    std::vector<Node*> members;
    for (const auto& node : backup_.nodes) {
        const auto& name = node.summary.node;
        if (std::ranges::contains(placement.members, name)) {
            members.push_back(&open_node(node));
        }
    }
    return members;
}

std::vector<DataDirectory*> BackupQueues::directories() {
    std::vector<DataDirectory*> all;
    for (const auto& node : backup_.nodes) {
        all.push_back(&open_node(node).directory);
    }
    return all;
}

BackupQueues::Node& BackupQueues::open_node(const BackedUpNode& node) {
    const auto& name = node.summary.node;
    auto* cache = caches_ != nullptr ? &(*caches_)[name] : nullptr;
    auto& opened = nodes_.try_emplace(name, node, before_read_, cache).first->second;
    if (shared_ != nullptr) {
        opened.quorum_queues.share(shared_->logs[name]);
    }
    return opened;
}

std::unique_ptr<QueueContents> BackupQueues::open_contents(const QueueName& queue,
                                                           const Definition& definition,
                                                           bool with_transient) try {
    const auto& [type, placement, max_priority, is_lasting, end] = definition;
    if (placement.leader.empty() && (type == QueueType::classic || placement.members.empty())) {
        throw UnsupportedQueue("its definition does not name its node");
    }
    if (type == QueueType::classic) {
        const auto leader = members_of({placement.leader, {placement.leader}, {}});
        if (!leader.empty()) {
            return open_classic_queue(leader.front()->directory, queue.vhost, queue.name,
                                      max_priority, with_transient);
        }
        const AbsentMembers absent(backup_, {placement.leader});
        if (placement.members.size() > 1 && !absent.have_unavailable_part()) {
            throw UnsupportedQueue("the backup may have a mirror of it, but not its leader");
        }
        throw absent.refusal();
    }
    if (!type.supported()) {
        throw UnsupportedQueue("its type " + type.name() + " is unknown");
    }
    const AbsentMembers absent(backup_, placement.members);
    return absent.leave_majority() ? open_replicated(queue, definition)
                                   : open_minority(queue, definition, absent);
} catch (const UnsupportedQueue& unsupported) {
    if (!backup_.with_metadata().summary.not_bootable) {
        throw;
    }
    throw Error(ErrorCode::failed,
                std::string(unsupported.what()) +
                    "; only a booted broker could read it, and the backup is not bootable",
                "Use another backup, or run `create --from-directory` on the node's directory "
                "where its version of RabbitMQ is installed.");
}

std::unique_ptr<QueueContents> BackupQueues::open_minority(const QueueName& queue,
                                                           const Definition& definition,
                                                           const AbsentMembers& absent) try {
    if (absent.are_all() || !warn_of_minority_) {
        throw absent.refusal();
    }
    auto contents = open_replicated(queue, definition);
    if (read_from_minority_.insert(queue).second) {
        warn_of_minority_(absent.minority_warning(queue, definition.type == QueueType::stream));
    }
    return contents;
} catch (const UnsupportedQueue& unsupported) {
    throw Error(
        ErrorCode::failed,
        std::string(unsupported.what()) + ", and a booted broker needs a majority of its members",
        "Use another backup, or add the parts of its other members with --with.");
}

std::unique_ptr<QueueContents> BackupQueues::open_replicated(const QueueName& queue,
                                                             const Definition& definition) {
    const auto& placement = definition.placement;
    std::vector<RaSystem*> logs;
    std::vector<DataDirectory*> replicas;
    for (auto* member : members_of(placement)) {
        logs.push_back(&member->quorum_queues);
        replicas.push_back(&member->directory);
    }
    const bool is_quorum = definition.type == QueueType::quorum;
    std::unique_ptr<QueueContents> contents;
    try {
        contents = is_quorum ? open_quorum_queue(logs, queue.vhost, queue.name)
                             : open_stream(replicas, placement.directory);
    } catch (const Error& error) {
        const auto state = is_about_files(error) ? lifecycle(queue) : Lifecycle::present;
        if (state == Lifecycle::present) {
            throw;
        }
        return without_files(state);
    }
    const bool is_blank =
        is_quorum ? contents->index_size() == 0 : std::ranges::all_of(replicas, [&](auto* replica) {
            return replica->list("stream/" + placement.directory).empty();
        });
    const auto state = is_blank ? lifecycle(queue) : Lifecycle::present;
    return state == Lifecycle::present ? std::move(contents) : without_files(state);
}

}  // namespace hot_backup
