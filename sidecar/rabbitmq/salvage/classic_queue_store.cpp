#include "sidecar/rabbitmq/salvage/classic_queue_store.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/salvage/classic_message.hpp"

namespace hot_backup::classic_salvage {
namespace {

// What the header at `at` claims, if that is within the file.
std::optional<QueueRecord> claimed_record(std::string_view store, std::uint64_t at) {
    if (at + queue_store_header > store.size() || (store[at + 4] & ~1) != 0 || store[at + 7] != 0) {
        return std::nullopt;
    }
    const QueueRecord record{at, static_cast<std::uint32_t>(load_big_endian<4>(&store[at]))};
    return record.size > 0 && record.end() <= store.size() ? std::optional(record) : std::nullopt;
}

}  // namespace

bool has_queue_record(std::string_view store, QueueRecord record) {
    if (record.offset > store.size() || record.end() > store.size()) {
        return false;
    }
    const auto bytes = store.substr(record.offset, queue_store_header + record.size);
    const auto term = bytes.substr(queue_store_header);
    if (!is_queue_store_record(bytes, record.size)) {
        return false;
    }
    // The checksum is optional, and has only 16 bits.
    return (bytes[4] & 1) != 0 ? size_of_term(term) > 0
                               : is_all_zeros(bytes.substr(5, 2)) && summarize_message(term);
}

QueueRecords scan_queue_store(std::string_view store) {
    QueueRecords found;
    // Message bodies may imitate any number of overlapping records.
    std::uint64_t budget = 8 * store.size();
    std::uint64_t end = v2_header_size;
    const auto note_gap = [&](std::uint64_t next) {
        found.has_garbage |= end < next && !is_all_zeros(store.substr(end, next - end));
    };
    for (std::uint64_t from = end;;) {
        const auto term = store.find(message_prefix, from + queue_store_header);
        if (term == std::string_view::npos) {
            break;
        }
        const auto record = claimed_record(store, term - queue_store_header);
        from = term - queue_store_header + 1;
        if (!record || record->size > budget) {
            continue;
        }
        budget -= record->size;
        if (has_queue_record(store, *record)) {
            note_gap(record->offset);
            found.records.push_back(*record);
            from = end = record->end();
        } else if (record->end() == store.size() || claimed_record(store, record->end())) {
            // Its size is right, so whatever looks like a record within it is part of a body.
            from = record->end();
        }
    }
    note_gap(store.size());
    return found;
}

}  // namespace hot_backup::classic_salvage
