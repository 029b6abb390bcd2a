// Backup sampler: lists the queues of as many of a broker's backups as a time budget allows, the
// most informative ones first.
//
// Listing a backup that is not cached takes several reads, which is too much for thousands of
// backups in object storage. The order is: the newest backups; those between which the manifests'
// totals of queues or messages dropped most; then ever finer samples of the rest.
#pragma once

#include "sidecar/base/work_done.hpp"
#include "sidecar/contents/history/backup_listing.hpp"
#include "sidecar/contents/message_counts.hpp"
#include "sidecar/repository/lineage/lineage.hpp"

#include <functional>
#include <mutex>

namespace hot_backup {

// The backups to read. The repositories and origins must outlive it and any derived result.
struct BackupSeries {
    const std::vector<Repository>& repositories;  // the first has the backups, others have parts
    std::vector<const BackupOrigin*> backups;     // of one lineage, oldest first
    std::optional<ReadBudget> budget;             // none: everything is read and counted
    std::optional<Path> cache = {};               // the directory of the local cache
    // Called in any thread, but never concurrently.
    std::function<void(const char* task, const WorkDone&)> progress = {};
    // Approximate sample size for the web UI, excluding backups read to locate a loss. 0: all.
    std::size_t samples = 0;

    // Whether a queue's own count at the flush is used without counting in its files.
    bool trusts_flush() const noexcept { return samples > 0 && backups.size() > 16; }
};

// The end of a time budget.
class ReadDeadline {
public:
    // Expires after half the budget's time: a history first lists queues, then counts messages.
    explicit ReadDeadline(const std::optional<ReadBudget>& budget);
    bool has_passed() const { return end_ && std::chrono::steady_clock::now() >= *end_; }
    const auto& end() const noexcept { return end_; }

private:
    std::optional<std::chrono::steady_clock::time_point> end_;
};

// Reads the listings of a series. Backups are identified by their index in it.
class BackupSampler {
public:
    // Gets the queues of each backup that could be read, and whether its last verification had
    // findings. Calls never overlap.
    using Consume =
        std::function<void(std::size_t index, const BackupListing& queues, bool damaged)>;

    BackupSampler(const BackupSeries& series, Consume consume);
    ~BackupSampler();

    // Reads backups in order() until the deadline. Always reads the newest readable one.
    void sample(const ReadDeadline& deadline);
    void read(std::size_t index);
    // Makes the counts of these queues of a backup exact, as count_messages() does. Returns whether
    // it found damage.
    bool count(std::size_t index, const std::vector<StoredQueue*>& queues) const;

    // The queues that a backup defines, but does not list because it has none of their nodes.
    std::set<QueueName> on_absent_nodes(std::size_t index) const;
    // Reports the progress of counting.
    void report_counted(std::size_t done, std::size_t total, const ReadDeadline& deadline) const;

    // The backup indexes in read order: each one once, or only those of the sample.
    const std::vector<std::size_t>& order() const noexcept { return order_; }
    // Returns the middle one of the untried backups between these two.
    std::optional<std::size_t> unread_between(std::size_t older, std::size_t newer) const;
    // The number of backups in order() that have not been tried.
    std::size_t unread() const;
    const std::vector<UnreadableBackup>& unreadable() const noexcept { return unreadable_; }

private:
    struct Sources;

    const BackupSeries& series_;
    std::unique_ptr<Sources> sources_;
    Consume consume_;
    std::vector<std::size_t> order_;
    std::mutex mutex_;  // guards the following members and calls of consume_
    std::vector<bool> tried_;
    std::vector<UnreadableBackup> unreadable_;
};

}  // namespace hot_backup
