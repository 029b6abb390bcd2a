#include "sidecar/message_log/inventory.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/message_log/slice_table.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

Inventory::Range read_sequence_range(FieldReader& reader) {
    const Inventory::Range range{reader.number(8), reader.number(8)};
    if (range.first > range.end) {
        throw Error(ErrorCode::failed, "an inventory has an invalid range");
    }
    return range;
}

Inventory::Lane read_inventory_lane(FieldReader& reader, Inventory::Kind kind) {
    Inventory::Lane lane{reader.number(8), reader.number(8), reader.number(8), reader.number(8)};
    if (lane.tail_count > 0) {
        lane.tail = read_sequence_range(reader);
    }
    for (const bool is_ready : {true, false}) {
        for (auto left = reader.number(4); left > 0; --left) {
            const auto range = read_sequence_range(reader);
            if (is_ready) {
                lane.others.push_back(range);
            } else if (kind != Inventory::Kind::purge) {
                lane.others.push_back(range);
                lane.unacknowledged.push_back(range);
            }
        }
    }
    std::ranges::sort(lane.others, {}, &Inventory::Range::first);
    return lane;
}

// The tail has no holes from this number on.
std::uint64_t end_of_holes(const Inventory::Lane& lane) {
    const auto [first, end] = lane.tail;
    return end - first == lane.tail_count ? first : std::clamp(lane.threshold, first, end);
}

}  // namespace

std::vector<Inventory::Range> Inventory::Lane::certain() const {
    auto ranges = others;
    ranges.push_back({end_of_holes(*this), tail.end});
    std::erase_if(ranges, [](const Range& range) { return range.first == range.end; });
    std::ranges::sort(ranges, {}, &Range::first);
    return ranges;
}

Inventory::Range Inventory::Lane::possible() const {
    return possible_count() > 0 ? Range{tail.first, end_of_holes(*this)} : Range();
}

std::uint64_t Inventory::Lane::possible_count() const {
    return tail_count - std::min(tail_count, tail.end - end_of_holes(*this));
}

std::uint64_t Inventory::messages() const {
    std::uint64_t total = 0;
    for (const auto& lane : lanes) {
        total += lane.tail_count;
        for (const auto& range : lane.others) {
            total += range.end - range.first;
        }
    }
    return total;
}

HeldMessages Inventory::held() const {
    HeldMessages held;
    std::uint64_t position = 0;
    for (const auto& lane : lanes) {
        for (const auto& range : lane.unacknowledged) {
            held.count += range.end - range.first;
        }
        for (const auto& range : lane.others) {
            position += range.end - range.first;
            if (!lane.unacknowledged.empty() && range.end == lane.unacknowledged.back().end) {
                held.end = position;
            }
        }
        position += lane.tail_count;
    }
    return held;
}

bool Inventory::has_transient() const {
    std::uint64_t persistent = 0;
    for (const auto& lane : lanes) {
        persistent += lane.persistent;
    }
    return messages() > persistent;
}

Inventory parse_inventory(std::string_view bytes) {
    FieldReader reader(bytes);
    Inventory inventory{reader.number(8), read_log_time(reader),
                        static_cast<Inventory::Kind>(reader.number(1))};
    if (inventory.kind > Inventory::Kind::deletion) {
        throw Error(ErrorCode::failed, "an inventory has an unknown kind");
    }
    while (!reader.at_end()) {
        inventory.lanes.push_back(read_inventory_lane(reader, inventory.kind));
    }
    return inventory;
}

}  // namespace hot_backup
