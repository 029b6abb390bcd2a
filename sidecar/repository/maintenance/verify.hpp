// Verification: proves that a backup is readable. Rereads every byte, bypassing the page cache
// where the system allows, compares it with its digest, and decompresses compressed extents.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>
#include <set>

namespace hot_backup {

// One thing that is not as it was written.
struct Finding {
    enum class What { manifest, pack, file };
    What what = What::file;
    std::string
        name;  // a file: its path in the backup; a manifest or pack: its path in the repository
    std::string pack;           // a file: where its first damaged extent lies
    std::uint64_t offset = 0;   // a file: and the extent's offset there
    std::uint64_t extents = 0;  // a file: how many of its extents are damaged
    std::string reason;
    std::string node = {};  // in a cluster backup: whose part it is in
};

struct VerifyReport {
    std::string backup_id;
    std::uint64_t files = 0;  // read, damaged ones included
    std::uint64_t bytes = 0;  // stored bytes read and compared
    std::vector<Finding> findings;
    bool partial = false;           // extents were trusted, and not read
    bool skipped_contents = false;  // so were all of the metadata and the statistics
    // Packs whose damage record, or its absence, disagrees with what was read: check_pack() settles
    // it.
    std::set<std::string> disputed_packs;

    bool whole() const noexcept { return findings.empty(); }
};

struct VerifyCallbacks {
    // Called a few times per second's worth of reading; both in stored bytes.
    std::function<void(std::uint64_t done, std::uint64_t total)> progress;
    // Called as often; throws to end the verification.
    std::function<void()> interrupt;
};

// What is known from the backup of a node that was verified last.
struct LastVerified {
    // Fingerprints of the extents that were whole, apart from those in `files`.
    std::vector<Digest> extents;
    // Only in a series, and only if the backup was intact.
    FileTable files;
    // By path, the last metadata and statistics that were parsed successfully.
    std::map<std::string_view, std::vector<Extent>> parsed;
};
using JustRead = std::map<Path, LastVerified>;  // by the repository's path and the node's name

// What is not read again.
struct TrustedExtents {
    // What the node's last verified backup shares, if that was found intact since then. Never a
    // pack with a damage record, and nothing of a backup that was found damaged.
    std::optional<Timestamp> since = {};
    // For several backups in a row: what they share is read once, and counted for each.
    JustRead* just_read = nullptr;
    // With `just_read` and without `since`: a backup costs only as much as its changed files.
    bool is_series = false;
    // Each extent has its turn once in such a period, and is read if that has come since the check
    // that is trusted. So a series of checks reads all shared bytes once in each period.
    std::optional<std::chrono::milliseconds> period = {};
    // The manifests of each repository. Copies share them, so a series of checks lists them once.
    using Listings = std::map<Path, std::vector<std::string>>;
    std::shared_ptr<Listings> listings = std::make_shared<Listings>();
};

// For `verify --new`. Without a period: 30 days in object storage, and on a disk everything is read
// by the first check of each hour.
TrustedExtents trust_for_new(const Repository& repository,
                             std::optional<std::chrono::milliseconds> period);

// Damage is a finding, and the verification goes on to the end. Throws Error where it cannot tell:
// no such backup (not_found, also when it is deleted meanwhile), one of a newer version, no
// permission to read. Memory: a Decompressor and one file's line; with `just_read` 32 bytes an
// extent; in a series, the list of each node's files.
VerifyReport verify_backup(const Repository& repository, const std::string& backup_id,
                           const VerifyCallbacks& callbacks = {}, TrustedExtents trusted = {});

}  // namespace hot_backup
