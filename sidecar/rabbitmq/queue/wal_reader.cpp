#include "sidecar/rabbitmq/queue/wal_reader.hpp"

namespace hot_backup {

WalStop read_wal(DataDirectory& data, const DataFile& file, std::uint64_t& offset,
                 WalWriters& writers, const ConsumeWalRecord& consume) {
    if (!wal_magic.starts_with(data.read(file, 0, wal_magic.size()))) {
        return WalStop::unknown_format;
    }
    while (const auto record = wal_record_at(data, file, offset)) {
        const bool has_known_writer = record->uid_size || writers.contains(record->writer);
        if (!has_known_writer || !has_valid_checksum(data, file, *record)) {
            return wal_record_at(data, file, record->end) ? WalStop::corrupt : WalStop::torn;
        }
        auto& uid = writers[record->writer];
        if (record->uid_size) {
            uid = data.read(file, record->uid_offset, *record->uid_size);
        }
        // Some releases begin a log with an empty entry 0.
        if (record->index > 0 && !consume(uid, *record)) {
            return WalStop::declined;
        }
        offset = record->end;
    }
    return WalStop::end;
}

}  // namespace hot_backup
