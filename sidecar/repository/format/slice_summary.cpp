#include "sidecar/repository/format/slice_summary.hpp"

namespace hot_backup {

void SliceSummary::add_gap(LogGap gap) {
    if (gaps.size() < max_listed_gaps) {
        gaps.push_back(std::move(gap));
    } else {
        ++unlisted_gaps;
    }
}

}  // namespace hot_backup
