#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct TimelineSpan {
    std::uint64_t since = UINT64_MAX;
    std::uint64_t last = 0;
    std::string successor = {};    // empty: none is confirmed
    std::string former_name = {};  // of a node that the successor has renamed
    std::string new_name = {};
};
using TimelineSpans = std::map<std::string, TimelineSpan>;  // of one identity

// A later claim replaces an earlier one.
void claim_timelines(TimelineSpans& spans, const std::vector<Succession>& successions,
                     const std::string& timeline, const std::string& name) {
    for (const Succession& succession : successions) {
        const auto ended = spans.find(succession.timeline);
        if (ended != spans.end() && ended->second.last <= succession.through) {
            ended->second.successor = timeline;
            ended->second.former_name = succession.node;
            ended->second.new_name = name;
        }
    }
}

// Timelines that claim each other stay separate.
void find_head(BackupOrigin& origin, const TimelineSpans& spans) {
    origin.head = origin.timeline;
    origin.head_name = origin.name;
    std::string_view name = origin.name;
    auto span = spans.find(origin.timeline);
    for (std::size_t step = 0; step < spans.size() && !span->second.successor.empty(); ++step) {
        if (!origin.of_cluster && name == span->second.former_name) {
            name = span->second.new_name;
        }
        span = spans.find(span->second.successor);
    }
    if (span->second.successor.empty()) {
        origin.head = span->first;
        origin.head_name = name;
    }
    origin.head_since = spans.at(origin.head).since;
}

bool is_live_on_timeline(const BackupOrigin& origin, const NodeState& node) {
    return !node.instance.empty() && !origin.offline && origin.identity == node.data.id &&
           origin.timeline == node.data.timeline;
}

// The lowest sequence number among the backup's nodes; 0 if one has no stamp.
std::uint64_t lowest_sequence(const BackupOrigin& origin) {
    std::uint64_t lowest = origin.sequence;
    for (const auto& [name, stamp] : origin.nodes) {
        lowest = std::min(lowest, stamp.sequence);
    }
    return lowest;
}

}  // namespace

void follow_successions(std::vector<BackupOrigin>& origins, const NodeState& node) {
    std::map<std::string, TimelineSpans> identities;
    for (const BackupOrigin& origin : origins) {
        TimelineSpan& span = identities[origin.identity][origin.timeline];
        span.since = std::min(span.since, origin.timeline_since);
        span.last = origin.sequence;
    }
    for (const BackupOrigin& origin : origins) {
        claim_timelines(identities[origin.identity], origin.succeeds, origin.timeline, origin.name);
    }
    if (!node.instance.empty()) {
        TimelineSpans& spans = identities[node.data.id];
        claim_timelines(spans, node.data.succeeds, node.data.timeline, node.node);
        spans[node.data.timeline] = {.since = timeline_start(node)};
    }
    for (BackupOrigin& origin : origins) {
        find_head(origin, identities[origin.identity]);
    }
    std::ranges::stable_sort(origins, {}, [](const BackupOrigin& origin) {
        const bool overlaps =
            origin.head != origin.timeline && origin.sequence >= origin.head_since;
        return std::pair(overlaps ? origin.head_since : origin.sequence, !overlaps);
    });
}

std::uint64_t timeline_start(const NodeState& node) {
    return node.data.since == 0 && node.data.timeline != initial_timeline ? UINT64_MAX
                                                                          : node.data.since;
}

bool is_in_history_of(const BackupOrigin& origin, const BackupOrigin& last) {
    const bool is_on_timeline = origin.timeline == last.timeline || origin.timeline == last.head;
    return origin.lineage == last.lineage && (is_on_timeline || origin.sequence < last.head_since);
}

std::vector<const BackupOrigin*> history_up_to(const std::vector<BackupOrigin>& origins,
                                               const std::string& id) {
    const auto last = std::ranges::find(origins, id, &BackupOrigin::id);
    std::vector<const BackupOrigin*> backups;
    for (const auto& origin : origins) {
        const bool is_earlier = last != origins.end() && origin.position <= last->position;
        if (is_earlier && is_in_history_of(origin, *last)) {
            backups.push_back(&origin);
        }
    }
    return backups;
}

std::optional<std::uint64_t> foreign_sequence(const BackupOrigin& origin, const NodeState& node) {
    const auto own = origin.nodes.find(node.node);
    if (!is_live_on_timeline(origin, node) || own == origin.nodes.end() ||
        own->second.instance.empty()) {
        return std::nullopt;
    }
    const BackupStamp& stamp = own->second;
    const bool is_own =
        stamp.instance == node.instance &&
        (stamp.sequence <= node.forgotten || std::ranges::contains(node.issued, stamp.sequence));
    const bool is_of_predecessor =
        stamp.instance != node.instance && node.joined &&
        (node.issued.empty() || lowest_sequence(origin) < node.issued.back());
    return is_own || is_of_predecessor ? std::nullopt : std::optional(stamp.sequence);
}

bool postdates_node(const BackupOrigin& origin, const NodeState& node) {
    return is_live_on_timeline(origin, node) &&
           lowest_sequence(origin) > (node.issued.empty() ? node.forgotten : node.issued.front());
}

bool is_later_timeline(std::string_view one, std::string_view other) {
    return one != initial_timeline && (other == initial_timeline || one > other);
}

}  // namespace hot_backup
