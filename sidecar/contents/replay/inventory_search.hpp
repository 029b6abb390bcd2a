// Inventory search: finds the messages of a classic queue's inventory in the message log and the
// images.
//
// A queue reuses sequence numbers, but not while their messages are in it. So the search goes back
// in time, and the last message that got a number is the one. The result is proven if it has as
// many messages as the inventory, and the log has no gap since the oldest of them.
//
// Memory: 40 to 80 bytes for each message.
#pragma once

#include "sidecar/contents/queue_result.hpp"
#include "sidecar/contents/replay/backup_chain.hpp"
#include "sidecar/message_log/inventory.hpp"

namespace hot_backup {

struct InventoryRequest {
    QueueName queue;
    std::size_t backup = 0;  // in the chain; its slice has the inventory
    std::string run;
    Inventory inventory;
    // For a backlog, the result also has what was stored from this time to the end of the slice.
    Timestamp later_from = {};
    // For a backlog: a message that this backup lacks had left the queue by then.
    bool trusts_backup = false;
};

struct MessagePlace {
    static constexpr std::uint32_t in_image = UINT32_MAX;

    std::uint32_t backup = 0;
    std::uint32_t run = in_image;  // among LoggedBackup::logs_of()
    std::uint64_t position = 0;
};

struct FoundInventory {
    std::vector<MessagePlace> places;  // in queue order
    std::vector<ResultGap> gaps;       // none: it is proven
    std::size_t oldest_backup = 0;
};

// Corrupt and deleted backups become gaps.
FoundInventory search_inventory(BackupChain& chain, const InventoryRequest& request);

class PlacedMessages final : public MessageSource {
public:
    // The chain outlives it.
    PlacedMessages(BackupChain& chain, QueueName queue, std::vector<MessagePlace> places)
        : chain_(chain), queue_(std::move(queue)), places_(std::move(places)) {}

    // After an Error, the next call continues after the message that caused it.
    std::optional<Message> next() override;
    WorkDone work_done() const override { return WorkDone::messages(next_, places_.size()); }
    void rewind() noexcept { next_ = 0; }

private:
    BackupChain& chain_;
    QueueName queue_;
    std::vector<MessagePlace> places_;
    std::size_t next_ = 0;
    // Persistent messages from an image may alternate with transient ones from older slices.
    std::shared_ptr<LoggedBackup> with_image_;
    std::unique_ptr<BackupQueue> image_;
    std::shared_ptr<LoggedBackup> with_runs_;
    std::vector<LoggedBackup::Log> runs_;
    RabbitmqVersion version_;
};

}  // namespace hot_backup
