// Sequence ranges: a set of a classic queue's sequence numbers, which are mostly consecutive.
// docs/internals/format.md, "transient/".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct SequenceRange {
    std::uint64_t first = 0;
    std::uint64_t end = 0;  // not included
};

class SequenceRanges {
public:
    SequenceRanges() = default;
    // From the result of encoded().
    explicit SequenceRanges(std::string_view bytes);

    // The range must not begin before an earlier one.
    void add(SequenceRange range);
    void add(const SequenceRanges& other);

    bool contains(std::uint64_t sequence) const;
    SequenceRanges within(SequenceRange span) const;
    std::uint64_t count() const;
    std::string encoded() const;

private:
    std::vector<SequenceRange> ranges_;  // ascending, with gaps between them
};

}  // namespace hot_backup
