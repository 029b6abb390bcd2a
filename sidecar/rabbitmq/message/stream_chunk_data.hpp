// Stream chunk data: the chunk that contained a message, and the data needed to rewrite it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct StreamChunkData {
    std::uint64_t first_offset = 0;
    std::uint64_t first_position = 0;  // the number of messages before it
    std::uint64_t records = 0;
    std::uint64_t entry_count = 0;
    std::string entries = {};  // as in the segment
    std::string filter = {};   // a bloom filter; empty if no message has a filter value
    // Whether it may be joined with its neighbors: the end of no segment depends on its size, and
    // it is not the chunk at which a consumer with the offset `last` begins.
    bool joinable = false;
};

}  // namespace hot_backup
