#include "sidecar/repository/maintenance/undo_window.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

// A search of the last day begins at the hourly backup before it.
constexpr std::chrono::hours undo_window{25};

// An event around a backup's instant is stored by the next backup, and needs the one before both.
constexpr std::size_t backups_before_event = 2;

// The deletion of a queue is in the undo table, unless the operator has excluded that queue.
bool has_lost_definitions(const Counts& earlier, const Counts& later) {
    return later.vhosts < earlier.vhosts || later.users < earlier.users ||
           later.exchanges < earlier.exchanges || later.policies < earlier.policies;
}

// A new client's binding makes up for a deleted one in the count, but its queue is one more item.
bool may_have_other_bindings(const UndoCandidate& earlier, const UndoCandidate& later) {
    return later.counts.bindings != earlier.counts.bindings ||
           later.metadata_items != earlier.metadata_items;
}

// The guess where the metadata was not compared. A deleted queue takes its bindings with it.
bool has_fewer_bindings(const Counts& earlier, const Counts& later) {
    return later.bindings < earlier.bindings && later.queues >= earlier.queues;
}

// The backup, and the last `count` before it of each of its nodes, without those that are kept.
std::set<std::size_t> unkept_up_to(const std::vector<UndoCandidate>& backups, std::size_t last,
                                   std::size_t count) {
    std::set<std::size_t> indexes{last};
    for (const auto& [node, stamp] : backups[last].origin->nodes) {
        auto left = count;
        for (auto index = last; left > 0 && index-- > 0;) {
            if (backups[index].origin->nodes.contains(node)) {
                indexes.insert(index);
                --left;
            }
        }
    }
    std::erase_if(indexes, [&](std::size_t index) { return backups[index].is_kept; });
    return indexes;
}

}  // namespace

UndoContent undo_content_of(const BackupSummary& summary) {
    const auto has = [&](std::string_view event) {
        return std::ranges::contains(summary.log, event, &LogEvent::event);
    };
    if (has(undo_needed_event)) {
        return UndoContent::needed;
    }
    return has(undo_quiet_event) ? UndoContent::quiet : UndoContent::unknown;
}

std::vector<LogEvent> merge_undo_events(const std::vector<Summary>& parts, Timestamp time) {
    const auto count = [&](UndoContent content) {
        return std::ranges::count(parts, content, undo_content_of);
    };
    if (count(UndoContent::needed) > 0) {
        return {{time, std::string(undo_needed_event),
                 "an undo may need this backup: see the logs of its parts"}};
    }
    if (count(UndoContent::unknown) > 0) {
        return {};
    }
    return {{time, std::string(undo_quiet_event), "no node's undo log has recorded an accident"}};
}

std::vector<std::size_t> needed_for_undo(const std::vector<UndoCandidate>& backups, Timestamp time,
                                         const UndoEvidence& evidence) {
    std::size_t comparisons = 0;
    const auto has_lost_bindings = [&](std::size_t index) {
        const UndoCandidate& earlier = backups[index - 1];
        const UndoCandidate& later = backups[index];
        if ((earlier.is_kept && later.is_kept) || !may_have_other_bindings(earlier, later)) {
            return false;
        }
        const auto proof = ++comparisons <= most_binding_comparisons
                               ? evidence.has_lost_bindings(index)
                               : std::nullopt;
        return proof.value_or(has_fewer_bindings(earlier.counts, later.counts));
    };
    std::set<std::size_t> needed;
    // The newest first: earlier prunes have compared the older ones.
    for (auto index = backups.size(); index-- > 0;) {
        const UndoCandidate& backup = backups[index];
        if (time - backup.origin->instant >= undo_window) {
            continue;
        }
        if (backup.content != UndoContent::quiet) {
            auto unkept = unkept_up_to(backups, index, backups_before_event);
            if (backup.content == UndoContent::needed ||
                (!unkept.empty() && evidence.may_have_table(index))) {
                needed.merge(unkept);
            }
        } else if (index > 0 && (has_lost_definitions(backups[index - 1].counts, backup.counts) ||
                                 has_lost_bindings(index))) {
            needed.merge(unkept_up_to(backups, index, 1));
        }
    }
    return {needed.begin(), needed.end()};
}

}  // namespace hot_backup
