#include "sidecar/rabbitmq/queue/stream_tracking.hpp"

#include "sidecar/base/big_endian.hpp"

namespace hot_backup {
namespace {

// Such a name begins with a pid: "<0.812.0>_".
bool is_channel_writer(std::string_view name) {
    const auto end = name.find_first_not_of("0123456789.", 1);
    return name.starts_with('<') && end != std::string_view::npos &&
           name.substr(end).starts_with(">_");
}

enum : char { sequence_entry, offset_entry, timestamp_entry };

// `Type:8 Length:8 Name Value:64`. In a snapshot a sequence has a chunk ID before its value.
std::size_t tracking_entry_size(std::string_view entries, bool is_snapshot) {
    const std::size_t length = static_cast<unsigned char>(entries[1]);
    return 2 + length + (is_snapshot && entries[0] == sequence_entry ? 16U : 8U);
}

}  // namespace

bool is_valid_tracking(std::string_view entries, bool is_snapshot) {
    while (entries.size() >= 2 && static_cast<unsigned char>(entries[0]) <= timestamp_entry &&
           tracking_entry_size(entries, is_snapshot) <= entries.size()) {
        entries.remove_prefix(tracking_entry_size(entries, is_snapshot));
    }
    return entries.empty();
}

bool StreamTracking::apply(std::string_view entries, bool is_snapshot) {
    if (is_snapshot) {
        *this = {};
    }
    while (entries.size() >= 2) {
        const char type = entries[0];
        const std::size_t length = static_cast<unsigned char>(entries[1]);
        const std::size_t size = tracking_entry_size(entries, is_snapshot);
        if (size > entries.size()) {
            return false;
        }
        const std::string_view name = entries.substr(2, length);
        const std::uint64_t value = load_big_endian<8>(&entries[size - 8]);
        if (type == offset_entry) {
            offsets[std::string(name)] = value;
        } else if (type == sequence_entry && !is_channel_writer(name)) {
            sequences[std::string(name)] = value;
        }
        entries.remove_prefix(size);
    }
    return entries.empty();
}

}  // namespace hot_backup
