// Rejected ranges: the parts of stored blocks that hold only messages which a filter has rejected.
//
// A search rejects nearly all messages and adjacent ranges merge, so this needs far less memory
// than a key per message.
#pragma once

#include "sidecar/base/checksum.hpp"

#include <map>
#include <vector>

namespace hot_backup {

class RejectedRanges {
public:
    // The bytes of one message, in its block.
    struct Range {
        std::uint32_t begin = 0;
        std::uint32_t end = 0;
    };

    // Chooses the block for the next two functions.
    void select(const Digest& block);
    void add(Range range);
    bool contains(Range range) const;
    // Forgets the blocks that were not selected since the last call.
    void begin_pass();

private:
    using Blocks = std::map<decltype(Digest::bytes), std::vector<Range>>;  // each ordered

    Blocks current_;
    Blocks previous_;
    Blocks::value_type* selected_ = nullptr;
};

}  // namespace hot_backup
