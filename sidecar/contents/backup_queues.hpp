// Backup queues: opens the queues of a backup, of a node or a cluster, with the queue readers.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/contents/absent_members.hpp"
#include "sidecar/contents/backup_directory.hpp"
#include "sidecar/contents/backup_metadata.hpp"
#include "sidecar/contents/message_screen.hpp"
#include "sidecar/contents/queue_lifecycle.hpp"
#include "sidecar/contents/shared_contents.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <map>
#include <memory>
#include <set>

namespace hot_backup {

// The messages of one queue in a backup. Its BackupQueues must outlive it.
class BackupQueue final : public MessageSource {
public:
    // `stream`: the queue's name if it is a stream.
    BackupQueue(std::shared_ptr<QueueContents> contents, std::optional<std::string> stream,
                RabbitmqVersion version)
        : contents_(std::move(contents)),
          counts_(contents_->counts()),
          stream_(std::move(stream)),
          version_(version) {}

    const QueueCounts& counts() const noexcept { return counts_; }
    StreamTracking tracking(std::uint64_t from_offset = 0) {
        return contents_->tracking(from_offset);
    }
    // `position` counts from 0. Returns nothing past the end. Error damaged: names the file.
    std::optional<Message> read(std::uint64_t position);
    // `position` is below counts().messages.
    MessageLocation locate(std::uint64_t position) { return contents_->locate(position); }
    std::uint64_t key(std::uint64_t position) const { return contents_->key(position); }

    std::optional<Message> next() override { return read(position_++); }
    std::uint64_t skip(std::uint64_t count) override;
    WorkDone work_done() const override { return WorkDone::messages(position_, counts_.messages); }
    std::uint64_t skip_rejected(const MakeMessageTest& make_test) override;
    // As in MessageScreen. The test is the same in each call.
    bool rules_out(std::uint64_t position, const MakeMessageTest& make_test);

private:
    Message decode(std::string_view stored) const;

    std::shared_ptr<QueueContents> contents_;
    QueueCounts counts_;
    std::optional<std::string> stream_;
    RabbitmqVersion version_;
    std::uint64_t position_ = 0;
    std::unique_ptr<MessageScreen> screen_;
};

class BackupQueues {
public:
    // Scans the metadata. The backup outlives it, and so do `caches` and `shared`.
    BackupQueues(const BackupSet& backup, BackupDirectory::BeforeRead before_read,
                 NodeCaches* caches = nullptr, SharedContents* shared = nullptr);

    // The backup's metadata, without another scan. This object outlives the result.
    Snapshot metadata() { return metadata_.snapshot(); }
    Digest queues_digest() { return metadata_.queues_digest(); }

    // Makes open() accept a minority of a queue's members, with one warning for each such queue.
    void allow_minority(MinorityWarning warn) { warn_of_minority_ = std::move(warn); }
    // Whether not even a booted broker can read the queue, because of an unavailable part.
    bool lacks_part(const QueueName& queue);

    // Opening the last queue again costs nothing. Throws UnsupportedQueue: only a booted broker can
    // read it. MembersNeeded: too few of its nodes are available. Error failed: its files are lost,
    // or it is unsupported and the backup is not bootable. Error damaged: names the file.
    std::unique_ptr<BackupQueue> open(const QueueName& queue);
    // Like open(), without the transient messages, which a booted broker discards.
    std::unique_ptr<BackupQueue> open_recoverable(const QueueName& queue);
    // Like open(), but accepts a quorum queue of which only the order is unknown.
    std::unique_ptr<BackupQueue> open_in_any_order(const QueueName& queue);
    // Opens a queue that will be read later, and keeps it for that open() while all kept queues
    // fit into about 32 MiB. Throws like open().
    QueueCounts open_ahead(const QueueName& queue);
    // Announces the order in which open() will be called, instead of that of the names. The files
    // of the next queues are then fetched while one is read.
    void expect_order(const std::vector<QueueName>& queues);
    // Opens one node's replica of a quorum queue or stream, ignoring the other members. Throws like
    // open().
    std::unique_ptr<BackupQueue> open_member(const QueueName& queue, const std::string& node);
    // Returns one node per distinct log that can win the quorum queue's election, longest first.
    std::vector<std::string> electable_members(const QueueName& queue);
    // The UIDs of a quorum queue's members; none for any other name. Errors as above.
    std::set<std::string> member_uids(const QueueName& queue);
    // Opens the remaining Raft logs with these UIDs, even if their queue was deleted.
    std::vector<RaLog> open_logs(const std::set<std::string>& uids);
    // Opens only the newest of them.
    std::optional<RaLog> open_newest_log(const std::set<std::string>& uids);
    // Returns the first log of a quorum queue's MemberChoice; nothing for any other type.
    std::optional<RaLog> open_newest_log(const QueueName& queue);
    // The quorum queues of a node that the backup has.
    RaSystem& raft_system(const std::string& node);
    // The node of a classic queue.
    const std::string& home_of(const QueueName& queue) {
        return definition_of(queue).placement.leader;
    }
    const BackupMetadata::Definitions& definitions() { return metadata_.definitions(); }
    RabbitmqVersion version() const;
    // The data directories of all nodes, in the order of their names. This object outlives them.
    std::vector<DataDirectory*> directories();

    // Returns `present` for a classic queue, and whenever the files do not prove another state.
    Lifecycle lifecycle(const QueueName& queue);
    // The states of all queues that are not `present`.
    std::map<QueueName, Lifecycle> irregular_lifecycles();

    bool has_queue(const QueueName& queue) { return definitions().contains(queue); }
    bool is_durable(const QueueName& queue) {
        return has_queue(queue) && definition_of(queue).is_lasting;
    }
    // False if the backup defines the queue, but lacks its node or a majority of its members.
    bool has_members(const QueueName& queue);
    bool has_type(const QueueName& queue, QueueType type);
    bool is_stream(const QueueName& queue) { return has_type(queue, QueueType::stream); }
    // Equal in two backups only if the queue has the same messages in both. A classic queue that
    // has messages in the shared store needs `with_shared_store`: they arrive there and leave while
    // its index stays the same. Cheaper than open(), and throws like it.
    Digest fingerprint(const QueueName& queue, bool with_shared_store);
    // The files and directories that the fingerprint of a classic queue covers.
    std::vector<std::string> classic_paths(const QueueName& queue, bool with_shared_store);
    // Empty if the backup lacks the node.
    FileTable files_of(const std::string& node);

private:
    using Definition = BackupMetadata::Definition;
    struct Node {
        BackupDirectory directory;
        RaSystem quorum_queues;
        MemberLifecycles lifecycles;
        Node(const BackedUpNode& node, const BackupDirectory::BeforeRead& before_read,
             NodeCache* cache);
    };

    std::shared_ptr<BackupMetadata::Parsed>* carried_metadata();
    AbsentMembers absent_members(const QueueName& queue);
    const QueueName* queue_after(const QueueName& queue);
    void prefetch_after(const QueueName& queue);
    std::uint64_t prefetch(const QueueName& queue, std::uint64_t most_bytes);
    void plan_batch(const QueueName& first);
    bool expect_shared(const QueueName& queue, const Definition& definition);
    const Definition& definition_of(const QueueName& queue);
    std::unique_ptr<BackupQueue> messages_of(const QueueName& queue,
                                             std::shared_ptr<QueueContents> contents);
    Node& open_node(const BackedUpNode& node);
    std::vector<Node*> members_of(const Placement& placement);
    std::vector<RaSystem*> raft_systems_of(const QueueName& queue);
    std::unique_ptr<QueueContents> open_contents(const QueueName& queue,
                                                 const Definition& definition,
                                                 bool with_transient = true);
    std::unique_ptr<QueueContents> open_replicated(const QueueName& queue,
                                                   const Definition& definition);
    std::unique_ptr<QueueContents> open_minority(const QueueName& queue,
                                                 const Definition& definition,
                                                 const AbsentMembers& absent);

    const BackupSet& backup_;
    MinorityWarning warn_of_minority_;
    std::set<QueueName> read_from_minority_;
    BackupDirectory::BeforeRead before_read_;
    NodeCaches* caches_;
    SharedContents* shared_;
    std::map<std::string, Node> nodes_;  // opened on demand
    BackupMetadata metadata_;
    std::vector<QueueName> order_;
    std::map<QueueName, std::size_t> places_;  // in order_
    std::set<QueueName> batch_;
    std::pair<QueueName, std::shared_ptr<QueueContents>> last_;
    std::map<QueueName, std::shared_ptr<QueueContents>> kept_;
    std::uint64_t kept_entries_ = 0;
};

}  // namespace hot_backup
