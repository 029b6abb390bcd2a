// Queue watch: tells which classic queues have other files than in an earlier backup. It costs as
// much as the changes between the backups, however many queues it watches.
#pragma once

#include "sidecar/contents/backup_queues.hpp"

namespace hot_backup {

class QueueWatch {
public:
    // Watches the files that BackupQueues::fingerprint() covers. take_changed() has seen the backup
    // already, unless no queue is watched.
    void add(BackupQueues& backup, const QueueName& queue, bool with_shared_store);
    bool contains(const QueueName& queue) const { return watched_.contains(queue); }

    // Returns the queues whose files may differ in this backup, and no longer watches them. The
    // backup defines the queues as the previous one did.
    std::set<QueueName> take_changed(BackupQueues& backup);
    std::set<QueueName> take_all();

private:
    struct Node {
        FileTable files;
        // By the path of a file or a directory. It may have queues that are no longer watched.
        std::map<std::string, std::set<QueueName>, std::less<>> queues;
    };

    static std::set<QueueName> advance(Node& node, const FileTable& files);

    std::map<std::string, Node> nodes_;
    std::set<QueueName> watched_;
};

}  // namespace hot_backup
