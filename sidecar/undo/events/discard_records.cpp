#include "sidecar/undo/events/discard_records.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

void subtract_record(DiscardRecord& record, const DiscardRecord& other) {
    auto& removal = record.removal;
    if (!may_overlap(removal, other.removal)) {
        return;
    }
    const KeySet known(other.keys);
    std::vector<KeyRange> kept;
    for (auto range : record.keys) {
        while (range.first < range.end) {
            const auto* common = known.find(range.first, range.end);
            if (common == nullptr) {
                kept.push_back(range);
                break;
            }
            if (range.first < common->first) {
                kept.push_back({range.first, common->first, range.is_certain, range.since});
            }
            const auto repeated =
                std::min(range.end, common->end) - std::max(range.first, common->first);
            removal.messages = excess_over(removal.messages, repeated);
            range.first = common->end;
        }
    }
    record.keys = std::move(kept);
    if (removal.discard->cut_off == other.removal.discard->cut_off) {
        removal.discard->cut_off.clear();
    }
}

// A file without new keys may still have a body that the others lack.
void append_discard_record(DiscardRecord& joined, DiscardRecord record) {
    subtract_record(record, joined);
    extend_discard(joined.removal, record.removal);
    joined.files.append_range(std::views::as_rvalue(record.files));
    joined.keys.append_range(record.keys);
}

// A member that could not replay its log only says so. Another one may have recorded everything.
void omit_failed_members(std::vector<DiscardRecord>& records) {
    std::set<std::string> incomplete;
    for (const auto& record : records) {
        if (!record.removal.discard->cut_off.empty()) {
            incomplete.insert(record.files.front().node);
        }
    }
    const auto is_of_complete_member = [&](const DiscardRecord& record) {
        return record.removal.is_quorum && !incomplete.contains(record.files.front().node);
    };
    if (std::ranges::any_of(records, is_of_complete_member)) {
        std::erase_if(records, [](const DiscardRecord& one) { return one.removal.messages == 0; });
    }
}

}  // namespace

// Members read the same times in their logs, and the lives of a queue do not overlap in time.
bool may_overlap(const LoggedRemoval& one, const LoggedRemoval& other) {
    if (one.is_quorum && other.is_quorum) {
        return one.discard->first <= other.time && other.discard->first <= one.time;
    }
    return one.log == other.log;
}

void extend_discard(LoggedRemoval& removal, const LoggedRemoval& later) {
    removal.messages += later.messages;
    removal.discard->delivered += later.discard->delivered;
    if (std::pair(later.time, later.position) > std::pair(removal.time, removal.position)) {
        removal.time = later.time;
        removal.position = later.position;
    }
    if (removal.discard->cut_off.empty()) {
        removal.discard->cut_off = later.discard->cut_off;
    }
}

std::vector<DiscardRecord> join_discard_records(std::vector<DiscardRecord> records,
                                                const std::vector<DiscardRecord>& earlier) {
    omit_failed_members(records);
    std::ranges::stable_sort(records, {}, [](const DiscardRecord& record) {
        return std::pair(record.removal.discard->first, record.removal.position);
    });
    std::vector<DiscardRecord> joined;
    std::set<std::string> logs;  // of the last joined record
    for (auto& record : records) {
        for (const auto& other : earlier) {
            subtract_record(record, other);
        }
        const auto& removal = record.removal;
        if (removal.messages == 0 && removal.discard->cut_off.empty()) {
            continue;
        }
        const bool has_same_keys = !joined.empty() && (logs.contains(removal.log) ||
                                                       may_overlap(joined.back().removal, removal));
        if (has_same_keys) {
            logs.insert(removal.log);
            append_discard_record(joined.back(), std::move(record));
        } else {
            logs = {removal.log};
            joined.push_back(std::move(record));
        }
    }
    return joined;
}

}  // namespace hot_backup
