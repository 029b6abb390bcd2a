// Backup chain: the successive backups of one broker, for readers that go back in time. The few
// that were used last stay open.
#pragma once

#include "sidecar/contents/replay/logged_backup.hpp"

#include <deque>

namespace hot_backup {

class BackupChain {
public:
    // `ids` are oldest first. The repositories outlive it, and it outlives the backups that it
    // opens.
    BackupChain(const std::vector<Repository>& repositories, std::vector<std::string> ids,
                BackupDirectory::BeforeRead before_read)
        : repositories_(repositories), ids_(std::move(ids)), before_read_(std::move(before_read)) {}
    BackupChain(const BackupChain&) = delete;
    BackupChain& operator=(const BackupChain&) = delete;

    const std::vector<std::string>& ids() const noexcept { return ids_; }
    // Throws like find_backup_set().
    std::shared_ptr<LoggedBackup> open(std::size_t index);
    // A node that misses a backup, or whose undo log does, keeps its records for its next one.
    // Returns that backup. Nothing: this one did not miss them, or no later one has them.
    std::optional<std::size_t> late_undo_log(std::size_t index, const std::string& node);
    // For a reader that visits the same backups for each of many queues.
    void keep_open(std::size_t backups) noexcept { most_open_ = backups; }
    // Also applies to the backups that are open. Returns the previous function.
    BackupDirectory::BeforeRead before_read(BackupDirectory::BeforeRead function) {
        return std::exchange(before_read_, std::move(function));
    }

private:
    std::optional<std::size_t> next_undo_log(std::size_t index, const std::string& node);

    const std::vector<Repository>& repositories_;
    std::vector<std::string> ids_;
    BackupDirectory::BeforeRead before_read_;
    SharedContents shared_;
    // An outage may span many backups, and each of the node's queues asks for its end.
    std::map<std::pair<std::size_t, std::string>, std::optional<std::size_t>> late_undo_logs_;
    std::size_t most_open_ = 3;
    std::deque<std::pair<std::size_t, std::shared_ptr<LoggedBackup>>> open_;  // the last used first
};

}  // namespace hot_backup
