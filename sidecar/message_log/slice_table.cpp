#include "sidecar/message_log/slice_table.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::string_view slice_table_magic = "RHML\1";
constexpr std::int64_t latest_log_second = 253'402'300'799;  // the end of the year 9999

void require_valid_table(bool condition) {
    if (!condition) {
        throw Error(ErrorCode::failed, "invalid table");
    }
}

void append_sliced_log(std::string& out, const SlicedLog& log) {
    append_long_string(out, log.id);
    append_queue_name(out, log.queue);
    for (const bool flag : {log.is_quorum, log.is_open, log.continues, log.rejects}) {
        out += static_cast<char>(flag);
    }
    append_big_endian(out, log.members, 2);
    append_big_endian(out, log.committed, 8);
    for (const auto time : {log.opened, log.empty_at, log.first_message, log.last_message}) {
        append_log_time(out, time);
    }
    append_long_string(out, log.config);
    append_big_endian(out, log.blocks.size(), 4);
    for (const auto& block : log.blocks) {
        for (const auto number : {block.first, block.last, block.term, block.offset}) {
            append_big_endian(out, number, 8);
        }
    }
}

SlicedLog read_sliced_log(FieldReader& reader) {
    SlicedLog log{std::string(reader.long_string()), read_queue_name(reader)};
    for (auto* flag : {&log.is_quorum, &log.is_open, &log.continues, &log.rejects}) {
        *flag = reader.number(1) != 0;
    }
    log.members = reader.number(2);
    log.committed = reader.number(8);
    for (auto* time : {&log.opened, &log.empty_at, &log.first_message, &log.last_message}) {
        *time = read_log_time(reader);
    }
    log.config = reader.long_string();
    std::uint64_t previous = 0;
    for (auto left = reader.number(4); left > 0; --left) {
        const SliceBlock block{reader.number(8), reader.number(8), reader.number(8),
                               reader.number(8)};
        require_valid_table(previous < block.first && block.first <= block.last &&
                            block.last <= INT64_MAX &&
                            block.last - block.first < SliceBlock::max_entries);
        previous = block.last;
        log.blocks.push_back(block);
    }
    return log;
}

}  // namespace

std::string slice_log_path(std::size_t number) {
    return std::string(message_log_kind) + "/log-" + std::to_string(number);
}

void SlicedLog::note_message(Timestamp time) {
    first_message = first_message == Timestamp() ? time : std::min(first_message, time);
    last_message = std::max(last_message, time);
}

std::string encode_slice_table(const SliceTable& table) {
    std::string out(slice_table_magic);
    append_big_endian(out, table.logs.size(), 4);
    for (const auto& log : table.logs) {
        append_sliced_log(out, log);
    }
    append_log_gaps(out, table.gaps);
    append_big_endian(out, table.restorers.size(), 4);
    for (const auto& restorer : table.restorers) {
        append_long_string(out, restorer);
    }
    // Version 1.1.0 ignores the rest.
    for (std::size_t number = 0; number < table.logs.size(); ++number) {
        if (const auto& log = table.logs[number]; log.has_inventories) {
            append_big_endian(out, number, 4);
            append_long_string(out, log.backlog);
            append_big_endian(out, log.removals.size(), 4);
            for (const auto& removal : log.removals) {
                append_long_string(out, removal);
            }
        }
    }
    return out;
}

SliceTable parse_slice_table(std::string_view bytes) try {
    FieldReader reader(bytes);
    require_valid_table(reader.take(slice_table_magic.size()) == slice_table_magic);
    SliceTable table;
    for (auto left = reader.number(4); left > 0; --left) {
        table.logs.push_back(read_sliced_log(reader));
    }
    table.gaps = read_log_gaps(reader);
    for (auto left = reader.number(4); left > 0; --left) {
        table.restorers.emplace_back(reader.long_string());
    }
    while (!reader.at_end()) {
        const auto number = reader.number(4);
        require_valid_table(number < table.logs.size());
        auto& log = table.logs[number];
        log.has_inventories = true;
        log.backlog = reader.long_string();
        for (auto left = reader.number(4); left > 0; --left) {
            log.removals.emplace_back(reader.long_string());
        }
    }
    return table;
} catch (const Error&) {
    throw Error(ErrorCode::failed, std::string(slice_table_path) + " has an unknown format",
                "Use the version of this program that created the backup.");
}

void append_log_time(std::string& out, Timestamp time) {
    append_big_endian(out, static_cast<std::uint64_t>(time.time_since_epoch().count()), 8);
}

Timestamp read_log_time(FieldReader& reader) {
    return Timestamp(std::chrono::microseconds(
        std::min<std::uint64_t>(reader.number(8), latest_log_second * 1'000'000)));
}

void append_queue_name(std::string& out, const QueueName& queue) {
    append_long_string(out, queue.vhost);
    append_long_string(out, queue.name);
}

QueueName read_queue_name(FieldReader& reader) {
    return {std::string(reader.long_string()), std::string(reader.long_string())};
}

void append_log_gaps(std::string& out, const std::vector<LogGap>& gaps) {
    append_big_endian(out, gaps.size(), 4);
    for (const auto& gap : gaps) {
        append_queue_name(out, {gap.vhost, gap.queue});
        append_log_time(out, gap.from);
        append_log_time(out, gap.to);
        append_long_string(out, gap.cause);
    }
}

std::vector<LogGap> read_log_gaps(FieldReader& reader) {
    std::vector<LogGap> gaps;
    for (auto left = reader.number(4); left > 0; --left) {
        const auto queue = read_queue_name(reader);
        gaps.push_back({"", queue.vhost, queue.name, read_log_time(reader), read_log_time(reader),
                        std::string(reader.long_string())});
    }
    return gaps;
}

Timestamp from_raft_time(std::int64_t time) {
    return Timestamp(
        std::chrono::milliseconds(std::clamp<std::int64_t>(time, 0, latest_log_second * 1000)));
}

std::int64_t to_raft_time(Timestamp time) {
    return std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

}  // namespace hot_backup
