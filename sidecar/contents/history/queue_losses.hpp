// Queue losses: the rule for "this queue lost messages" in `history` and in the management UI.
// docs/reference/undo-rules.md, "When a queue has lost messages".
//
// A queue lost messages between two backups if `undo` lists an event there. The depth decides only
// where no event can be looked for: if the backups cannot be searched, and since the last one.
#pragma once

#include "sidecar/contents/history/backup_sampler.hpp"
#include "sidecar/contents/replay/backup_chain.hpp"

namespace hot_backup {

struct DepthPoint {
    std::size_t backup = 0;  // in the series
    std::uint64_t messages = 0;
};

struct BacklogLoss {
    std::uint64_t messages = 0;
    bool is_exact = false;
    std::uint64_t left = 0;  // the depth in the later backup
};

// A backlog is lost if the live queue has fewer messages than this. 0: never.
struct LiveLimits {
    std::uint64_t without_consumers = 0;
    std::uint64_t with_consumers = 0;
};

// At least half of the messages are gone, and at least ten.
bool is_sharp_fall(DepthPoint before, DepthPoint after);
// For the backlog in the last of these backups, which are oldest first.
LiveLimits limits_after(const std::vector<DepthPoint>& depths);

class LossSearch {
public:
    // The queues to ask about, by the later of two backups, the newest first.
    using Suspects = std::map<std::size_t, std::set<QueueName>, std::greater<>>;

    explicit LossSearch(const BackupSeries& series);

    // Where the queues may have lost messages without a sharp fall, as far as that is quick to
    // search: before the newest backups, and where an undo log names them.
    Suspects suspects(const std::set<QueueName>& queues, const ReadDeadline& deadline);
    // The rule. Throws only Error interrupted.
    std::optional<BacklogLoss> find_loss(const QueueName& queue, DepthPoint before,
                                         DepthPoint after, const ReadDeadline& deadline);

private:
    const BackupSeries& series_;
    BackupChain chain_;
};

}  // namespace hot_backup
