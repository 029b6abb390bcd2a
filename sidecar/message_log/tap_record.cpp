#include "sidecar/message_log/tap_record.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/message_log/inventory.hpp"
#include "sidecar/message_log/slice_reader.hpp"
#include "sidecar/message_log/spool_record.hpp"

namespace hot_backup {
namespace {

void read_tap_mark(FieldReader& reader, TapRecord& record) {
    record.time = read_log_time(reader);
    record.empty_at = read_log_time(reader);
    record.opened = read_log_time(reader);
    const auto flags = reader.number(1);
    record.is_seamless = (flags & 1U) != 0;
    record.has_ended = (flags & 2U) != 0;
    record.rejects = (flags & 4U) != 0;
    record.is_deselected = (flags & 8U) != 0;
    record.queue.vhost = reader.take(reader.number(2));
    record.queue.name = reader.rest();
}

std::optional<TapRecord> parse_tap_record(std::string_view body, std::uint64_t end) try {
    using enum TapRecord::Type;
    FieldReader reader(body);
    TapRecord record{static_cast<TapRecord::Type>(reader.number(1)), end};
    if (record.type == message || record.type == mark) {
        record.run = reader.number(8);
        record.count = reader.number(8);
    }
    switch (record.type) {
        case message:
            record.payload = reader.rest();
            record.time = parse_tapped_message(record.payload).time;
            return record;
        case mark:
            read_tap_mark(reader, record);
            return record;
        case inventory:
            record.run = reader.number(8);
            record.payload = reader.rest();
            record.time = parse_inventory(record.payload).time;
            return record;
        case start:
        case stop:
        case restorer:
            record.time = read_log_time(reader);
            record.is_seamless = record.type == start && reader.number(1) == 1;
            record.payload = reader.rest();
            return record;
        case untapped:
            return record;
    }
    return std::nullopt;
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace

std::optional<TapRecord> read_tap_record(DataDirectory& files, const DataFile& file,
                                         std::uint64_t offset) {
    const auto body = read_spool_record(files, file, offset);
    return body ? parse_tap_record(*body, offset + spool_record_header + body->size())
                : std::nullopt;
}

}  // namespace hot_backup
