// Cluster slice: merges the slice summaries of a cluster backup's parts.
#pragma once

#include "sidecar/repository/format/slice_summary.hpp"

namespace hot_backup {

// Each part has its own timestamp, so consecutive cluster slices align only within this tolerance.
inline constexpr std::chrono::milliseconds cluster_slice_tolerance{500};

struct PartSlice {
    std::string node;
    Timestamp instant;  // on the node's clock
    std::optional<SliceSummary> slice;
};

// Nothing if no part has a slice. The result lists only real gaps, so none has `other_members`.
std::optional<SliceSummary> merge_slices(const std::vector<PartSlice>& parts, Timestamp instant,
                                         bool has_missing_nodes);

// Whether merge_slices() made this gap, for a node whose slice starts after the cluster's.
bool is_late_start(const LogGap& gap);

}  // namespace hot_backup
