// Replica sharing: connects a part's SharedExtents with those of the other parts, through the
// coordinator's board. docs/internals/protocol.md, "Backups of a cluster".
//
// Only the thread that creates it talks to the plugin. It makes the claims of the others for them.
#pragma once

#include "sidecar/backup/pacer.hpp"
#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/repository/write/shared_extents.hpp"
#include "sidecar/storage/node_file.hpp"

#include <future>
#include <mutex>
#include <thread>

namespace hot_backup {

class ReplicaSharing {
public:
    // Waits until all parts have their locks. All references outlive it.
    ReplicaSharing(Broker& broker, const PartOrder& order, const Repository& repository,
                   const Lock& lock, BackupWriter& writer, const ParentBackup& parent, bool full);

    // Null if this part stores its replicas like other files.
    SharedExtents* extents() { return extents_ ? &*extents_ : nullptr; }
    ReplicaStore replica_store(Pacer& pacer);

    // Offers what this part has stored, and waits for the offers that its files need.
    void resolve(std::vector<FileEntry>& files);

private:
    using Keys = std::vector<std::uint64_t>;

    erlang::Map ask_board(Broker::Pairs arguments);
    void post(const std::string& text);
    std::string await_post();
    bool meet(const Repository& repository);
    std::uint64_t storage();
    Keys claim(Keys keys);
    Keys claim_now(const Keys& keys);
    void serve();

    Broker& broker_;
    const PartOrder& order_;
    const Lock& lock_;
    const std::thread::id thread_ = std::this_thread::get_id();
    std::vector<std::string> peers_;  // the nodes whose repository has this one's UUID
    std::optional<std::uint64_t> storage_;
    std::uint64_t posts_read_ = 0;
    Descriptor requested_;
    std::mutex mutex_;  // guards the next one
    std::vector<std::pair<Keys, std::promise<Keys>>> requests_;
    std::optional<SharedExtents> extents_;
};

}  // namespace hot_backup
