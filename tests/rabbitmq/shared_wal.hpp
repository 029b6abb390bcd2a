// Builds a write-ahead log that several servers share, and knows where their entries are.
#pragma once

#include "sidecar/rabbitmq/queue/wal_scan.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

namespace ra_files {

struct SharedWal {
    using Offsets = std::vector<std::uint64_t>;

    harness::MemoryDirectory directory;
    std::string& bytes = directory.files[wal_path] = "RAWA\1";
    std::map<std::string, Offsets> entries;  // by UID
    std::map<std::string, std::uint64_t> writers;

    // About 10 MB of the server "busy", with "rare" at the start, in the middle and at the end.
    explicit SharedWal(char filler = 'a') {
        for (int number = 0; number <= 100; ++number) {
            append(number % 50 == 0 ? "rare" : "busy", std::string(100'000, filler));
        }
    }

    void append(const std::string& uid, const std::string& entry) {
        const auto [writer, is_new] = writers.try_emplace(uid, writers.size());
        const auto checked =
            to_big_endian(entries[uid].size() + 1, 8) + to_big_endian(1, 8) + entry;
        bytes += to_big_endian(writer->second + (is_new ? 0 : 0x400000), 3);
        bytes += is_new ? to_big_endian(uid.size(), 2) + uid : "";
        bytes += to_big_endian(hot_backup::adler32_of(checked), 4) +
                 to_big_endian(entry.size(), 4) + checked;
        entries[uid].push_back(bytes.size() - entry.size());
    }

    hot_backup::DataFile file() const { return {wal_path, bytes.size()}; }
    std::string& index() { return directory.files[hot_backup::wal_index_path(wal_path)]; }

    void update_index(std::uint64_t max_bytes = UINT64_MAX) {
        directory.bytes_read = 0;
        index() = hot_backup::WalScan::build_index(
            directory, file(), index(), [&](std::uint64_t scanned) { return scanned < max_bytes; });
    }

    Offsets scan(const std::string& uid) {
        Offsets found;
        directory.bytes_read = 0;
        hot_backup::WalScan::of(directory, file())
            ->for_each(directory, file(), uid,
                       [&](const auto& record) { found.push_back(record.offset); });
        return found;
    }
};

}  // namespace ra_files
