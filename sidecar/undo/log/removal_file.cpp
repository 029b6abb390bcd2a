#include "sidecar/undo/log/removal_file.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>

namespace hot_backup {

KeySet::KeySet(std::vector<KeyRange> ranges) : ranges_(std::move(ranges)) {
    std::ranges::sort(ranges_, {}, &KeyRange::end);
}

const KeyRange* KeySet::find(std::uint64_t first, std::uint64_t end) const {
    const auto range = std::ranges::upper_bound(ranges_, first, {}, &KeyRange::end);
    return range != ranges_.end() && range->first < end ? &*range : nullptr;
}

std::string encode_removal_head(const RemovalHead& head) {
    std::string out;
    append_logged_removal(out, head.removal);
    append_log_time(out, head.proven_since);
    append_long_string(out, head.declaration);
    append_big_endian(out, head.keys.size(), 4);
    for (const auto& range : head.keys) {
        append_big_endian(out, range.first, 8);
        append_big_endian(out, range.end, 8);
        out += static_cast<char>(range.is_certain);
        append_log_time(out, range.since);
    }
    out += static_cast<char>(head.shuffle);
    append_big_endian(out, head.held.count, 8);
    append_big_endian(out, head.held.end, 8);
    return spool_record(out);
}

RemovalHead read_removal_head(DataDirectory& files, std::string_view path) {
    FieldReader reader(read_first_record(files, path).value_or(""));
    try {
        RemovalHead head{read_logged_removal(reader), read_log_time(reader),
                         std::string(reader.long_string())};
        for (auto left = reader.number(4); left > 0; --left) {
            head.keys.push_back({.first = reader.number(8),
                                 .end = reader.number(8),
                                 .is_certain = reader.number(1) != 0,
                                 .since = read_log_time(reader)});
        }
        // Version 1.3.0 ends here.
        if (!reader.at_end()) {
            head.shuffle =
                std::min(static_cast<fifo::Shuffle>(reader.number(1)), fifo::Shuffle::members);
            head.held = {reader.number(8), reader.number(8)};
        }
        return head;
    } catch (const Error&) {
        throw Error(ErrorCode::failed, std::string(path) + " is missing or corrupt");
    }
}

std::string encode_undo_entry(const UndoEntry& entry) {
    auto out = to_big_endian(entry.key, 8);
    append_log_time(out, entry.time);
    append_long_string(out, entry.term);
    return spool_record(out);
}

UndoEntry read_undo_entry(FieldReader& reader) {
    return {reader.number(8), read_log_time(reader), reader.long_string()};
}

void for_each_undo_entry(DataDirectory& files, const DataFile& file,
                         const std::function<void(const UndoEntry&, std::uint64_t)>& consume) {
    auto offset = spool_record_header + spool_record_size(files, file, 0).value_or(file.size);
    while (const auto size = spool_record_size(files, file, offset)) {
        if (const auto body = read_spool_record(files, file, offset)) {
            FieldReader reader(*body);
            consume(read_undo_entry(reader), offset);
        }
        offset += spool_record_header + *size;
    }
}

}  // namespace hot_backup
