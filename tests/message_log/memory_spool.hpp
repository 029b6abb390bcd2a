// A spool in memory and its slices, for the tests and the fuzzer of the message log.
#pragma once

#include "sidecar/base/big_endian.hpp"
#include "sidecar/message_log/slice_reader.hpp"
#include "sidecar/message_log/tap_slicer.hpp"
#include "sidecar/message_log/wal_slicer.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

namespace spool_files {

using namespace hot_backup;

inline Timestamp second(std::int64_t number) {
    return Timestamp(std::chrono::seconds(number));
}

inline std::string framed(std::string_view body) {
    return (to_big_endian(body.size(), 4) + to_big_endian(crc32_of(body), 4)).append(body);
}

struct MemorySpool {
    harness::MemoryDirectory directory;
    SealedSpool spool;

    // Of the last backup.
    harness::MemoryDirectory stored;
    SliceTable table;
    std::vector<LogGap> faults;

    MemorySpool() { spool.pattern = "q"; }

    // The seal is five seconds after the instant. The table and the cursor pass through their
    // files.
    void back_up(decltype(&slice_taps) slicer, std::int64_t instant, bool releases = true) {
        spool.instant = second(instant);
        spool.sealed = second(instant + 5);
        stored.files.clear();
        SliceBuilder slice([&](std::size_t log, std::string_view bytes) {
            stored.files[slice_log_path(log)] += bytes;
        });
        SpoolRelease release{{}, {}, {spool.instant, spool.pattern}};
        slicer(directory, spool, slice, release);
        slice.flush();
        table = parse_slice_table(encode_slice_table(slice.table));
        faults = slice.faults;
        if (!releases) {
            return;
        }
        spool.cursor = parse_cursor(encode_cursor(release.cursor)).value_or(SpoolCursor());
        for (const auto& path : release.files) {
            directory.files.erase(path);
            std::erase_if(spool.taps, [&](const auto& tap) { return tap.second == path; });
            std::erase_if(spool.wals, [&](const auto& wal) { return wal.path == path; });
        }
        for (const auto& uid : release.deleted_members) {
            spool.members.erase(uid);
        }
    }

    void for_each_entry(const std::function<void(std::string_view)>& consume) {
        for (std::size_t number = 0; number < table.logs.size(); ++number) {
            const SliceReader log(stored, table, number);
            for (auto index = log.index_after(0); index != UINT64_MAX;
                 index = log.index_after(index)) {
                consume(log.read(index));
            }
        }
    }
};

// Each as "[QUEUE FROM-TO]", in seconds.
inline std::string gaps_text(const std::vector<LogGap>& gaps) {
    std::string text;
    for (const auto& gap : gaps) {
        text += '[' + (gap.queue.empty() ? "*" : gap.queue) + ' ' +
                std::to_string(to_raft_time(gap.from) / 1000) + '-' +
                std::to_string(to_raft_time(gap.to) / 1000) + ']';
    }
    return text;
}

}  // namespace spool_files
