// Reads one of Ra's write-ahead logs (wal_record.hpp) past any corruption, and rewrites it.
//
// The checksum covers neither a record's writer nor its size.
#pragma once

#include "sidecar/rabbitmq/salvage/findings.hpp"
#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

#include <deque>

namespace hot_backup {

struct ScannedWal {
    struct Record {
        std::uint64_t index = 0;
        std::uint64_t term = 0;
        std::uint64_t begin = 0;
        std::uint64_t entry_offset = 0;
        std::uint32_t size = 0;  // of the entry
        std::uint32_t adler32 = 0;
        bool header_is_intact = true;
        std::uint64_t end() const { return entry_offset + size; }
    };
    struct Writer {
        std::uint64_t id = 0;
        std::string uid = {};          // empty: the record that names it is lost
        bool uid_is_restored = false;  // the file has none, or a wrong one
        std::deque<Record> records = {};
        // The offset of the last unreadable record that is known to belong to this writer.
        std::uint64_t last_damage = 0;
    };

    DataFile file;
    std::deque<Writer> writers = {};
    std::vector<FileDamage> damage = {};
    // The offset of the last unreadable bytes that may have held records of any writer.
    std::optional<std::uint64_t> last_damage = {};
    std::optional<std::uint64_t> torn_at = {};  // a torn last record, which is not corruption
    bool unknown_format = false;
};

ScannedWal scan_wal(DataDirectory& data, const DataFile& file);

// A log with the readable records of all writers that have a UID, except those in `left_out`.
std::vector<FilePiece> repaired_wal(const ScannedWal& wal, const std::set<std::string>& left_out);

}  // namespace hot_backup
