// Separate disks: a restore to the node's original data directory also returns the files that the
// node kept elsewhere, because its configuration looks for them there.
//
//     DISK/.hot-backup-restore/
//       ROLE.restoring~/            the new files, until they are published
//       ROLE.before-restore-TIME/   the files that they replaced
//     TARGET/ROLE                   a symbolic link to DISK
//
// DISK is often a mount point, and may be shared. It is therefore never created or renamed, and
// only entries with the names that RabbitMQ uses are replaced. That also limits what a forged
// manifest can write outside the target.
#pragma once

#include "sidecar/restore/layout.hpp"
#include "sidecar/restore/ownership.hpp"

namespace hot_backup {

class SeparateDisks {
public:
    // Changes nothing. It is empty unless `target` is the node's original data directory.
    SeparateDisks(const Layout& layout, const Target& target, bool single_directory);
    // Removes the files that were staged and not published.
    ~SeparateDisks();
    SeparateDisks(const SeparateDisks&) = delete;
    SeparateDisks& operator=(const SeparateDisks&) = delete;

    // The parts on separate disks. In each, `from` equals `to`.
    const std::vector<MovedPart>& parts() const noexcept { return parts_; }
    bool has(const std::string& role) const;
    // The node's files that are on the disks now.
    std::vector<Path> occupied() const;
    // Throws if a directory is missing, is in use, or is occupied without `force`.
    void throw_unless_available(bool force) const;
    // Checks the free space on the disks and on the target's file system.
    void throw_unless_fits() const;

    // Afterwards, what is written to `staged_data`/ROLE is staged on the role's disk.
    void stage(const Path& staged_data, const Ownership& ownership);
    // Copies the feature flags, points the links at the disks and syncs the staged files. Returns
    // the paths that will not be restored because they are not this node's.
    std::vector<Path> finish(const Path& staged_data, const Path& staged_feature_flags,
                             const Ownership& ownership);
    // Returns the directories that have the replaced files.
    std::vector<Path> publish(Renames& renames, const std::string& time,
                              const Ownership& ownership) const;

private:
    bool owns(const MovedPart& part, const std::string& name) const;
    std::vector<Path> owned_entries(const MovedPart& part, const Path& directory) const;

    const Layout& layout_;
    const Target& target_;
    std::vector<MovedPart> parts_;
    std::vector<Path> staged_;
};

}  // namespace hot_backup
