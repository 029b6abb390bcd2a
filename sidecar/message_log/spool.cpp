#include "sidecar/message_log/spool.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view cursor_magic = "RHMC\1";

}  // namespace

std::string encode_cursor(const SpoolCursor& cursor) {
    std::string out;
    append_log_time(out, cursor.instant);
    append_long_string(out, cursor.pattern);
    append_long_string(out, cursor.wal);
    for (const auto number : {cursor.wal_offset, cursor.audited_tap, cursor.stored_tap}) {
        append_big_endian(out, number, 8);
    }
    append_big_endian(out, cursor.writers.size(), 4);
    for (const auto& [writer, uid] : cursor.writers) {
        append_big_endian(out, writer, 8);
        append_long_string(out, uid);
    }
    append_big_endian(out, cursor.indexes.size(), 4);
    for (const auto& [uid, index] : cursor.indexes) {
        append_big_endian(out, index, 8);
        append_long_string(out, uid);
    }
    append_big_endian(out, cursor.runs.size(), 4);
    for (const auto& [number, run] : cursor.runs) {
        append_big_endian(out, number, 8);
        append_queue_name(out, run.queue);
        append_big_endian(out, run.count, 8);
        append_log_time(out, run.proven);
    }
    append_log_gaps(out, cursor.gaps);
    return std::string(cursor_magic) + to_big_endian(crc32_of(out), 4) + out;
}

std::optional<SpoolCursor> parse_cursor(std::string_view bytes) try {
    FieldReader reader(bytes);
    const auto magic = reader.take(cursor_magic.size());
    if (const auto crc = reader.number(4);
        magic != cursor_magic || crc != crc32_of(reader.rest())) {
        return std::nullopt;
    }
    SpoolCursor cursor{read_log_time(reader), std::string(reader.long_string()),
                       std::string(reader.long_string())};
    for (auto* number : {&cursor.wal_offset, &cursor.audited_tap, &cursor.stored_tap}) {
        *number = reader.number(8);
    }
    for (auto left = reader.number(4); left > 0; --left) {
        const auto writer = reader.number(8);
        cursor.writers[writer] = reader.long_string();
    }
    for (auto left = reader.number(4); left > 0; --left) {
        const auto index = reader.number(8);
        cursor.indexes[std::string(reader.long_string())] = index;
    }
    for (auto left = reader.number(4); left > 0; --left) {
        const auto number = reader.number(8);
        cursor.runs[number] = {read_queue_name(reader), reader.number(8), read_log_time(reader)};
    }
    cursor.gaps = read_log_gaps(reader);
    return cursor;
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace hot_backup
