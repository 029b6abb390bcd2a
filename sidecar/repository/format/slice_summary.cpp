#include "sidecar/repository/format/slice_summary.hpp"

namespace hot_backup {

// Holes that other members may fill are the first to go unlisted; merge_slices() relies on it.
void SliceSummary::add_gap(LogGap gap) {
    if (gaps.size() < max_listed_gaps) {
        gaps.push_back(std::move(gap));
        return;
    }
    ++unlisted_gaps;
    for (LogGap& listed : gaps) {
        if (gap.other_members.empty() && !listed.other_members.empty()) {
            listed = std::move(gap);
            return;
        }
    }
}

}  // namespace hot_backup
