#include "sidecar/restore/classic_recovery.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/stored_messages.hpp"

#include <algorithm>
#include <cstring>

namespace hot_backup {
namespace {

void require_regular(bool condition, const char* irregularity) {
    if (!condition) {
        throw Error(ErrorCode::damaged, irregularity);
    }
}

int compare_message_ids(const ClassicMessageId& left, const ClassicMessageId& right) {
    return std::memcmp(left.data(), right.data(), left.size());
}

bool add_shared_reference(StoreIndexRecords& records, const ClassicMessageId& id) {
    const auto found = std::ranges::partition_point(records, [&](const StoreIndexRecord& record) {
        return compare_message_ids(record.id, id) < 0;
    });
    if (found == records.end() || found->id != id) {
        return false;
    }
    ++found->references;
    return true;
}

// The store may be behind the index, and has zeros for a message that was acknowledged early.
bool is_in_queue_store(std::string_view store, const V2Slot& slot) {
    const std::uint64_t size = queue_store_header + std::uint64_t{slot.size};
    if (slot.offset > store.size() || size > store.size() - slot.offset) {
        return false;
    }
    const auto record = store.substr(slot.offset, size);
    const bool is_valid = is_queue_store_record(record, slot.size);
    require_regular(is_valid || is_all_zeros(record), "a stored message is corrupt");
    return is_valid;
}

bool has_known_slot_fields(std::string_view bytes, const V2Slot& slot) {
    return slot.is_unacknowledged && (bytes[1] == 0 || bytes[1] == 1) && bytes[2] == 0 &&
           (slot.store == V2Slot::in_memory || slot.store == V2Slot::in_shared_store ||
            (slot.store == V2Slot::in_queue_store && is_all_zeros(bytes.substr(16, 4))));
}

bool has_segment_header(std::string_view content, std::string_view magic, std::uint32_t number) {
    const std::uint64_t first = number * index_segment_slots;
    return content.size() >= v2_header_size &&
           content.starts_with(std::string(magic) + to_big_endian(first, 8) +
                               to_big_endian(first + index_segment_slots, 8));
}

}  // namespace

void add_shared_records(std::uint32_t file, std::string_view content, StoreIndexRecords& records) {
    constexpr std::size_t length_size = 8;
    for (auto rest = content; rest.size() > length_size && !is_all_zeros(rest);) {
        const std::uint64_t length = from_big_endian(rest.substr(0, length_size));
        if (length >= rest.size() - length_size) {
            // A write was under way.
            require_regular(stored_messages(rest).empty(), "a message has an invalid length");
            return;
        }
        require_regular(length > sizeof(ClassicMessageId) && rest[length_size + length] == '\xFF',
                        "a stored message is corrupt");
        records.push_back({classic_message_id(rest.substr(length_size)),
                           content.size() - rest.size(), length_size + length + 1, file});
        rest.remove_prefix(records.back().size);
    }
}

void sort_shared_records(StoreIndexRecords& records) {
    std::ranges::sort(records, [](const StoreIndexRecord& left, const StoreIndexRecord& right) {
        const int order = compare_message_ids(left.id, right.id);
        return order != 0 ? order < 0 : left.file > right.file;
    });
    // Compaction fails on a copy with another size.
    const auto is_copy = [](const StoreIndexRecord& left, const StoreIndexRecord& right) {
        require_regular(left.id != right.id || left.size == right.size,
                        "two copies of a message differ");
        return left.id == right.id;
    };
    records.erase(std::unique(records.begin(), records.end(), is_copy), records.end());
}

RecoveredSegment recover_segment(std::uint32_t number, std::string_view index,
                                 std::string_view store, StoreIndexRecords& shared) {
    RecoveredSegment segment{.number = number};
    if (index.empty()) {
        return segment;
    }
    require_regular(has_segment_header(index, "RCQI\2", number) &&
                        (store.empty() || has_segment_header(store, "RCQS\2", number)),
                    "a header has an unknown format or segment size");
    index.remove_prefix(v2_header_size);
    const std::size_t slots = index.size() / V2Slot::width;
    require_regular(index.size() % V2Slot::width == 0 && slots <= index_segment_slots,
                    "the index has an invalid size");
    for (std::size_t position = 0; position < slots; ++position) {
        const auto bytes = index.substr(position * V2Slot::width, V2Slot::width);
        if (bytes.front() == 0) {
            continue;
        }
        const V2Slot slot(bytes);
        require_regular(has_known_slot_fields(bytes, slot), "an index entry is corrupt");
        if (slot.is_persistent &&
            ((slot.store == V2Slot::in_queue_store && is_in_queue_store(store, slot)) ||
             (slot.store == V2Slot::in_shared_store && add_shared_reference(shared, slot.id)))) {
            constexpr std::size_t body_size_offset = 20;
            ++segment.messages;
            segment.body_bytes += load_big_endian<4>(&bytes[body_size_offset]);
        } else {
            segment.incomplete += slot.is_persistent ? 1 : 0;
            segment.dropped_slots.push_back(static_cast<std::uint16_t>(position));
        }
    }
    return segment;
}

}  // namespace hot_backup
