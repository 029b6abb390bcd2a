// Shared extents: lets the parts of a cluster backup store equal bytes once.
// docs/internals/format.md, "Shared packs".
//
// Each part hashes its own bytes, and claims them. The first one stores them; the others get an
// extent without a pack, which no manifest accepts. A part offers its extents only when they are
// durable, and the others then fill in the places. To store bytes that another part has claimed is
// always safe.
#pragma once

#include "sidecar/repository/write/backup_writer.hpp"
#include "sidecar/repository/write/extent_index.hpp"

#include <mutex>
#include <span>

namespace hot_backup {

class SharedExtents {
public:
    struct Peers {
        // Returns those keys that were claimed before.
        std::function<std::vector<std::uint64_t>(std::vector<std::uint64_t>)> claim;
        // What the other members have stored in earlier backups. Called at most once.
        std::function<ExtentIndex()> read_earlier;
    };

    // After `writer.begin_shared()`. No peers: it has the repository to itself.
    SharedExtents(BackupWriter& writer, std::optional<Peers> peers)
        : writer_(writer), peers_(std::move(peers)) {}

    // Thread-safe. `may_be_old`: another member may have had these bytes in an earlier backup.
    std::vector<Extent> store(std::span<const std::string_view> chunks, bool may_be_old);

    // After the last store(). Passes its offers to `post`; each has at most 256 KiB.
    void offer(const std::function<void(std::string)>& post,
               const std::function<void()>& after_sync);

    // Takes an offer from any part in this repository, including this one. Throws BadField.
    void accept(std::string_view offer);

    // False: an offer is still missing.
    bool resolve(FileEntry& file) const;

private:
    BackupWriter& writer_;
    const std::optional<Peers> peers_;
    std::mutex mutex_;  // guards the next two
    std::optional<ExtentIndex> earlier_;
    std::vector<Extent> claimed_;
    ExtentIndex offered_;
};

}  // namespace hot_backup
