// Reads Ra's segment files (ra_segment.hpp) past any damage, and writes new ones.
//
// A slot's checksum covers the entry, but nothing in the slot.
#pragma once

#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/rabbitmq/ra_segment.hpp"
#include "sidecar/rabbitmq/salvage/findings.hpp"
#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

namespace hot_backup {

struct ScannedSegment {
    std::vector<RaSlot> readable;
    // A crash can also leave unreadable slots. Their entries were then rewritten elsewhere.
    std::vector<RaSlot> unreadable;
    std::vector<FileDamage> damage;  // in the header and the slots; without `repair`
    bool unknown_format = false;
};

ScannedSegment scan_ra_segment(DataDirectory& data, const DataFile& file);

// Writes a log of consecutive entries as the segments of a server's directory.
class RaLogWriter {
public:
    // Without a snapshot, `first_index` is 0 and Ra's empty first entry is added.
    RaLogWriter(RepairedDirectory& data, std::string directory, std::uint64_t first_index,
                std::uint64_t term);

    // The entry is `before`, then the bytes of `range` if it has any, then `after`.
    void append(const std::string& before, const FileRange& range = {},
                const std::string& after = {});
    // Returns the last index.
    std::uint64_t finish();

private:
    RepairedDirectory& data_;
    std::string directory_;
    std::uint64_t next_index_;
    std::uint64_t term_;
    std::uint64_t segments_ = 0;
    std::vector<RaSlot> slots_;
    std::vector<FilePiece> pieces_;
};

}  // namespace hot_backup
