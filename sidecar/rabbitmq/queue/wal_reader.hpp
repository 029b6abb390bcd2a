// WAL reader: continues through a write-ahead log that Ra may still be appending to.
#pragma once

#include "sidecar/rabbitmq/queue/wal_scan.hpp"

#include <functional>
#include <map>
#include <string>

namespace hot_backup {

// The UIDs of the Ra servers, by their numbers in one log.
using WalWriters = std::map<std::uint64_t, std::string>;

enum class WalStop {
    end,       // no complete record follows
    declined,  // by the consumer
    torn,      // the last record is invalid, perhaps because it is being written
    corrupt,
    unknown_format,
};

// Returns false to stop before this record.
using ConsumeWalRecord = std::function<bool(const std::string& uid, const WalRecord& record)>;

// Reads from `offset` on, and advances it after each record. A new log begins at wal_magic.size(),
// without writers.
WalStop read_wal(DataDirectory& data, const DataFile& file, std::uint64_t& offset,
                 WalWriters& writers, const ConsumeWalRecord& consume);

inline std::string_view entry_of(DataDirectory& data, const DataFile& file,
                                 const WalRecord& record) {
    return data.read(file, record.entry_offset, record.end - record.entry_offset);
}

}  // namespace hot_backup
