// Backup feed: keeps a local copy current. Every node's follower runs one, also while another
// node's applies the backups, so that any node can promote the standby.
#pragma once

#include "sidecar/standby/local_copy.hpp"
#include "sidecar/standby/source_backups.hpp"

namespace hot_backup {

class BackupFeed {
public:
    // Both outlive the object.
    BackupFeed(const std::vector<Repository>& sources, LocalCopy& copy)
        : sources_(sources), copy_(copy), backups_(sources) {}

    // Fetches the due backup and the last applied one. Returns how the due backup was chosen.
    SourceChoice fetch_due(const StandbyState& state);
    // After fetch_due(): deletes what is no longer needed. With a delay, it also fetches the newest
    // backup, which a promotion takes.
    void finish(const StandbyState& state);

    bool can_pin() const noexcept { return can_pin_; }

private:
    void fetch_pinned(const std::string& backup);

    const std::vector<Repository>& sources_;
    LocalCopy& copy_;
    SourceBackups backups_;
    std::string due_;
    bool can_pin_ = true;
};

}  // namespace hot_backup
