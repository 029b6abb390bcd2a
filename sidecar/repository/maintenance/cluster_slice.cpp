#include "sidecar/repository/maintenance/cluster_slice.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace hot_backup {
namespace {

bool lists_member_holes(const SliceSummary& slice) {
    return std::ranges::any_of(slice.gaps,
                               [](const LogGap& gap) { return !gap.other_members.empty(); });
}

// The periods of `holes` that the other member lacks too.
std::vector<LogGap> shared_holes(const std::vector<LogGap>& holes, const SliceSummary& member) {
    std::vector<LogGap> shared;
    for (const LogGap& hole : holes) {
        for (const LogGap& other : member.gaps) {
            if (other.vhost == hole.vhost && other.queue == hole.queue && other.from <= hole.to &&
                hole.from <= other.to) {
                LogGap& both = shared.emplace_back(hole);
                both.from = std::max(hole.from, other.from);
                both.to = std::min(hole.to, other.to);
            }
        }
    }
    return shared;
}

// A member with unlisted gaps proves nothing: it may have the same hole.
std::vector<LogGap> unfilled_periods(const LogGap& gap, const std::vector<PartSlice>& parts) {
    std::vector<LogGap> left{gap};
    left.front().other_members.clear();
    for (const PartSlice& part : parts) {
        if (part.slice && part.slice->unlisted_gaps == 0 &&
            std::ranges::contains(gap.other_members, part.node)) {
            left = shared_holes(left, *part.slice);
        }
    }
    return left;
}

// If a slice lists a member's hole, its unlisted gaps are such holes too: SliceSummary::add_gap().
bool others_fill_unlisted(const PartSlice& part, const std::vector<PartSlice>& parts) {
    return parts.size() > 1 && lists_member_holes(*part.slice) &&
           std::ranges::all_of(parts, [&](const PartSlice& other) {
               return &other == &part || (other.slice && other.slice->unlisted_gaps == 0 &&
                                          !lists_member_holes(*other.slice));
           });
}

Timestamp start_on_cluster_clock(const PartSlice& part, Timestamp instant) {
    return part.slice->from + (instant - part.instant);
}

// Manifests store this text, and is_late_start() recognizes it.
std::string late_start_cause(const std::string& node) {
    return "the message log of " + node + " began later";
}

void add_node_gaps(SliceSummary& whole, const std::vector<PartSlice>& parts, Timestamp instant) {
    for (const PartSlice& part : parts) {
        if (!part.slice) {
            whole.add_gap({part.node, "", "", whole.from, instant,
                           "the backup has no message log of " + part.node});
        } else if (const auto start = start_on_cluster_clock(part, instant);
                   start > whole.from + cluster_slice_tolerance) {
            whole.add_gap({part.node, "", "", whole.from, start, late_start_cause(part.node)});
        }
    }
}

void add_part_gaps(SliceSummary& whole, const std::vector<PartSlice>& parts,
                   bool has_missing_nodes) {
    std::set<std::tuple<std::string, std::string, Timestamp, Timestamp>> holes;
    for (const PartSlice& part : parts) {
        if (!part.slice) {
            continue;
        }
        for (const LogGap& gap : part.slice->gaps) {
            for (LogGap& real : unfilled_periods(gap, parts)) {
                if (gap.other_members.empty() ||
                    holes.emplace(real.vhost, real.queue, real.from, real.to).second) {
                    whole.add_gap(std::move(real));
                }
            }
        }
        if (has_missing_nodes || !others_fill_unlisted(part, parts)) {
            whole.unlisted_gaps += part.slice->unlisted_gaps;
        }
    }
}

}  // namespace

std::optional<SliceSummary> merge_slices(const std::vector<PartSlice>& parts, Timestamp instant,
                                         bool has_missing_nodes) {
    SliceSummary whole;
    std::vector<Timestamp> starts;
    for (const PartSlice& part : parts) {
        if (const auto& slice = part.slice) {
            if (starts.empty()) {
                whole.pattern = slice->pattern;
            }
            starts.push_back(start_on_cluster_clock(part, instant));
            whole.keep = std::max(whole.keep, slice->keep);
            whole.queues += slice->queues;
            whole.bytes += slice->bytes;
            whole.has_restores |= slice->has_restores;
        }
    }
    if (starts.empty()) {
        return std::nullopt;
    }
    // The median, because a node that missed backups starts earlier, and a new one later.
    std::ranges::sort(starts);
    whole.from = starts[starts.size() / 2];
    add_node_gaps(whole, parts, instant);
    add_part_gaps(whole, parts, has_missing_nodes);
    return whole;
}

bool is_late_start(const LogGap& gap) {
    return gap.cause == late_start_cause(gap.node);
}

}  // namespace hot_backup
