// Stream chunk data: the chunk that contained a message, and the data needed to rewrite it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

// The size of a tracking entry with an empty name.
inline constexpr std::uint32_t shortest_tracking = 10;

struct StreamChunkData {
    std::uint64_t first_offset = 0;
    std::uint64_t first_position = 0;  // the number of messages before it
    std::uint64_t records = 0;
    std::uint64_t entry_count = 0;
    std::string entries = {};  // as in the segment
    std::string filter = {};   // a bloom filter; empty if no message has a filter value

    // Osiris uses up an offset for each tracking chunk, and writes one whenever a segment is full.
    // To get the same offsets, a copy has to fill its segments with as many bytes of tracking:
    std::vector<std::uint32_t> gaps = {};  // in each tracking chunk before it; 0: a snapshot
    std::uint64_t padding = 0;             // in this chunk's trailer
    // Whether it may be joined with its neighbors: no offset depends on its size, and it is not the
    // chunk at which a consumer with the offset `last` begins.
    bool joinable = false;
};

}  // namespace hot_backup
