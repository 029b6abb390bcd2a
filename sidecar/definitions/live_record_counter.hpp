// Live record counter: counts the records that remain after the replay, while the items are
// streamed. Of queues and exchanges it counts those that a restored node has.
//
// A deletion cancels the earlier records with its key. To count those, the counter keeps the hash
// of each key of the current table (8 bytes per record, freed when the next table begins) and the
// keys deleted from it; corrections are adjacent to their table. Hashes have 64 bits: with a
// million records and a thousand deletions, a collision is less likely than one in ten billion, and
// only a count would be wrong.
#pragma once

#include "sidecar/definitions/item.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace hot_backup {

struct SnapshotCounts {
    std::array<std::uint64_t, category_count> categories{};

    std::uint64_t operator[](Category category) const noexcept {
        return categories[static_cast<std::size_t>(category)];
    }
};

class LiveRecordCounter {
public:
    // An item of kind record or deletion; others do not count.
    void add(const Item& item);

    const SnapshotCounts& counts() const noexcept { return counts_; }

private:
    void begin_table(std::string_view table);
    // Forgets the records of this key and returns how many there were.
    std::uint64_t take_back(const Item& item);

    SnapshotCounts counts_;
    std::string table_;
    std::vector<std::uint64_t> keys_;  // hashes of keys that were not deleted before they came
    bool sorted_ = false;
    std::unordered_map<std::string, std::uint64_t> corrected_;  // deleted keys: records since
};

}  // namespace hot_backup
