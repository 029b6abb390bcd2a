// Backup history: the backups that led to the chosen one, in its repository and in the off-site
// copy. Nothing is listed until a queue needs one of them.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/replay/period.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/transfer/source/queue_gaps.hpp"
#include "sidecar/transfer/source/queue_source.hpp"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// Returns no repository if there is no off-site copy, or it cannot be opened.
using OpenCopy = std::function<std::vector<Repository>()>;

struct OpenedBackup {
    // The repositories outlive it. Throws like find_backup_set() and BackupQueues().
    OpenedBackup(const std::vector<Repository>& all, const std::string& id, const Poll& poll);

    const std::vector<Repository>& repositories;
    BackupSet set;
    BackupQueues files;
    QueueGaps gaps;
};

// Why the backup's definitions cannot be read, if a part or a pack is missing.
std::optional<Error> find_missing_definitions(const std::vector<Repository>& repositories,
                                              const std::string& id);
// Whether a pack that the backup needs is not in its repository.
bool lacks_packs(const BackupSet& backup);

class BackupHistory {
public:
    // The repositories outlive it, and it outlives the backups that it returns.
    BackupHistory(const std::vector<Repository>& repositories, std::string chosen,
                  OpenCopy open_copy, Poll poll)
        : repositories_(repositories),
          chosen_(std::move(chosen)),
          open_copy_(std::move(open_copy)),
          poll_(std::move(poll)) {}

    // The newest backup that is acceptable and has the queue as `chosen` defines it. That may be
    // the copy of the chosen one. Null if there is none. A backup is skipped if `is_acceptable`
    // cannot read it.
    std::shared_ptr<OpenedBackup> find_last(
        const QueueName& queue, BackupQueues& chosen,
        const std::function<bool(OpenedBackup&)>& is_acceptable);
    // For a replay up to this time, which is after the chosen backup. None: no backup is later.
    std::optional<Period> period_at(Timestamp moment) const;
    // The last earlier backup in the same repository whose definitions can be read.
    std::optional<BackupOrigin> find_last_with_definitions();

private:
    struct Candidate {
        const std::vector<Repository>* repositories;
        BackupOrigin origin;
    };

    const std::vector<Candidate>& candidates();
    bool is_flawless(const Candidate& candidate);
    std::shared_ptr<OpenedBackup> open(std::size_t candidate);

    const std::vector<Repository>& repositories_;
    std::string chosen_;
    OpenCopy open_copy_;
    Poll poll_;
    std::vector<Repository> copy_;
    std::optional<std::vector<Candidate>> candidates_;  // the newest first
    std::map<const Repository*, std::set<std::string>> without_packs_;
    std::map<std::size_t, std::weak_ptr<OpenedBackup>> opened_;
    std::deque<std::shared_ptr<OpenedBackup>> recent_;  // the next queue probably needs the same
};

}  // namespace hot_backup
