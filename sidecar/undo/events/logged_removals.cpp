// Logged removals: the events in the undo tables of an interval's backups.
//
// If the interval's last backup lacks the undo log of the queue's node, the table in that node's
// next backup covers the interval too. That is a late table.
#include "sidecar/rabbitmq/queue/queue_members.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/undo/events/logged_messages.hpp"
#include "sidecar/undo/events/witnesses.hpp"
#include "sidecar/undo/log/removal_file.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A corrupt file has none. The search for its messages reports that.
std::string read_declaration(DataDirectory& files, std::size_t number) try {
    return read_removal_head(files, undo_removal_path(number)).declaration;
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return {};
}

class UndoTableSearch {
public:
    explicit UndoTableSearch(const BackupInterval& interval) : interval_(interval) {
        // Backups that lack the queue's members still continue the logs of their nodes.
        for (auto index = interval.earlier ? interval.before + 1 : interval.after;
             index <= interval.after; ++index) {
            if (auto backup = open_if_readable(interval.chain, index);
                backup && !backup->undo_logs().empty()) {
                backups_.emplace(index, std::move(backup));
            }
        }
        for (const auto& backup : {interval.earlier, interval.later}) {
            if (backup && backup->files().is_durable(interval.queue)) {
                find_late_tables(backup->files());
            }
        }
    }

    std::optional<FoundRemovals> run() const {
        if (backups_.empty() && late_tables_.empty()) {
            return std::nullopt;
        }
        FoundRemovals found;
        for (const auto& [index, backup] : backups_) {
            for (const auto& [node, log] : backup->undo_logs()) {
                merge_events(found.removals, events_in(log, index, node));
            }
            merge_events(found.removals, find_logged_discards(interval_, *backup, index));
        }
        for (const auto& [node, late] : late_tables_) {
            merge_events(found.removals, late_events(node, late));
        }
        found.unobserved = unobserved();
        add_unrecorded_events(found);
        return found;
    }

private:
    struct LateTable {
        std::size_t index = 0;
        std::shared_ptr<LoggedBackup> backup;
    };

    // A member that was down has seen nothing, so its silence must not hide a majority's gaps.
    void find_late_tables(BackupQueues& files) {
        const auto& queue = interval_.queue;
        const auto nodes = files.has_type(queue, QueueType::classic)
                               ? std::vector{files.home_of(queue)}
                               : files.definitions().at(queue).placement.members;
        if (files.is_stream(queue) || has_tables_of_majority(nodes)) {
            return;
        }
        for (const auto& node : nodes) {
            if (const auto index = interval_.chain.late_undo_log(interval_.after, node)) {
                late_tables_.try_emplace(node, *index, interval_.chain.open(*index));
            }
        }
    }

    // Whether the node's tables reach the end of the interval.
    bool has_table_of(const std::string& node) const {
        return interval_.later->undo_logs().contains(node) || late_tables_.contains(node);
    }

    bool has_tables_of_majority(const std::vector<std::string>& nodes) const {
        const auto with_table =
            std::ranges::count_if(nodes, [&](const auto& node) { return has_table_of(node); });
        return is_majority(static_cast<std::size_t>(with_table), nodes.size());
    }

    // Without them, a deletion would also be inferred. Discards are joined across the members of
    // one backup, so only the interval of that backup has them.
    std::vector<RemovalEvent> late_events(const std::string& node, const LateTable& late) const {
        auto events = events_in(late.backup->undo_logs().at(node), late.index, node);
        std::erase_if(events, [&](const RemovalEvent& event) { return event.to > interval_.to(); });
        for (auto& event : events) {
            event.after = late.index;
        }
        return events;
    }

    std::vector<RemovalEvent> events_in(const LoggedBackup::UndoLog& log, std::size_t backup,
                                        const std::string& node) const {
        const auto& table = log.table;
        std::vector<RemovalEvent> events;
        for (std::size_t number = 0; number < table.removals.size(); ++number) {
            const auto& removal = table.removals[number];
            const bool is_wanted = removal.queue == interval_.queue && !removal.discard;
            const auto before = is_wanted ? backup_before(removal) : std::nullopt;
            if (!before) {
                continue;
            }
            auto& event = events.emplace_back(interval_.recorded(
                removal.is_deletion ? RemovalEvent::Kind::deletion : RemovalEvent::Kind::purge,
                removal.is_quorum ? QueueType::quorum : QueueType::classic, removal.time,
                removal.position));
            event.before = *before;
            event.messages = removal.messages;
            event.is_expiry = removal.is_expiry;
            event.declaration = removal.is_deletion ? read_declaration(*log.files, number) : "";
            event.locate = [&chain = interval_.chain, removal,
                            place = RemovalFilePlace{backup, node, number}] {
                return find_logged_messages(chain, removal, {place});
            };
        }
        return events;
    }

    // A gap of one instant is an event that a member has seen, but could not store. The silence of
    // another member does not disprove it: that one may lag.
    void add_unrecorded_events(FoundRemovals& found) const {
        for (const auto& node : interval_.later->set().nodes) {
            for (const auto& gap : gaps_of(node.summary.node, true)) {
                const bool is_known =
                    std::ranges::contains(found.removals, gap.to, &RemovalEvent::to) ||
                    !common_gaps({gap}, found.unobserved).empty();
                if (gap.from == gap.to && !is_known && interval_.had_type(QueueType::quorum)) {
                    found.unobserved.push_back(gap);
                }
            }
        }
    }

    // A node may store a removal late, for example if it was down. Nothing if an earlier backup has
    // it too: the search finds it there, in its proper order.
    std::optional<std::size_t> backup_before(const LoggedRemoval& removal) const {
        const auto is_same = [&](const LoggedRemoval& other) {
            return !other.discard && other.queue == removal.queue && other.time == removal.time &&
                   other.position == removal.position;
        };
        if (!interval_.earlier) {
            return interval_.before;
        }
        for (auto index = interval_.before + 1; index-- > 0;) {
            const auto backup = open_if_readable(interval_.chain, index);
            if (!backup) {
                continue;
            }
            for (const auto& [node, log] : backup->undo_logs()) {
                if (std::ranges::any_of(log.table.removals, is_same)) {
                    return std::nullopt;
                }
            }
            if (backup->set().instant < removal.time) {
                return index;
            }
        }
        return 0;
    }

    // The times in which this node's log would have missed an event in a queue of this type.
    std::vector<ResultGap> gaps_of(const std::string& node, bool is_quorum) const {
        const auto no_table = "no backup has the undo log of " + node + " for that time";
        const auto* start = interval_.earlier ? interval_.earlier->node(node) : nullptr;
        auto reached = start != nullptr ? start->instant : interval_.from();
        std::vector<ResultGap> gaps;
        const auto advance = [&](const UndoTable& table, Timestamp end) {
            if (is_excluded_by(table.exclude, interval_.queue)) {
                gaps.push_back({reached, end, excluded_from_undo_log});
            } else if (table.from > reached) {
                gaps.push_back({reached, std::min(table.from, end), no_table});
            }
            for (const auto& gap : table.gaps) {
                const bool applies = gap.queue.name.empty() || gap.queue == interval_.queue;
                const bool overlaps = gap.to > reached && gap.from <= end;
                if (applies && gap.is_quorum == is_quorum && overlaps) {
                    gaps.push_back({std::max(gap.from, reached), std::min(gap.to, end), gap.cause});
                }
            }
            reached = end;
        };
        for (const auto& [index, backup] : backups_) {
            if (const auto log = backup->undo_logs().find(node); log != backup->undo_logs().end()) {
                advance(log->second.table, backup->node(node)->instant);
            }
        }
        if (const auto late = late_tables_.find(node); late != late_tables_.end()) {
            advance(late->second.backup->undo_logs().at(node).table, interval_.to());
        } else if (!has_table_of(node)) {
            gaps.push_back({reached, interval_.to(), no_table});
        }
        return gaps;
    }

    // Any member's log will do. But only a majority is certain to include one that is up to date.
    std::vector<ResultGap> gaps_of_members(const std::vector<std::string>& members) const {
        if (!has_tables_of_majority(members)) {
            return throughout("no backup has the undo logs of a majority of its members");
        }
        auto gaps = gaps_of(members.front(), true);
        for (std::size_t member = 1; member < members.size(); ++member) {
            gaps = common_gaps(gaps, gaps_of(members[member], true));
        }
        return gaps;
    }

    std::vector<ResultGap> gaps_as_defined_in(BackupQueues& files) const {
        const auto& definition = files.definitions().at(interval_.queue);
        if (definition.type == QueueType::quorum) {
            return gaps_of_members(definition.placement.members);
        }
        if (definition.type == QueueType::classic && definition.is_lasting) {
            return gaps_of(definition.placement.leader, false);
        }
        return throughout("the undo log covers only durable classic and quorum queues");
    }

    // A queue that neither backup defines may have lived on any node.
    std::vector<ResultGap> unobserved() const {
        std::map<std::pair<Timestamp, Timestamp>, std::string> causes;
        const auto add = [&](const std::vector<ResultGap>& gaps) {
            for (const auto& gap : gaps) {
                causes.try_emplace({gap.from, gap.to}, gap.cause);
            }
        };
        bool is_defined = false;
        for (const auto& backup : {interval_.earlier, interval_.later}) {
            if (backup && backup->files().has_queue(interval_.queue)) {
                is_defined = true;
                add(gaps_as_defined_in(backup->files()));
            }
        }
        if (!is_defined) {
            for (const auto& node : interval_.later->set().nodes) {
                add(gaps_of(node.summary.node, false));
                add(gaps_of(node.summary.node, true));
            }
        }
        std::vector<ResultGap> distinct;
        distinct.reserve(causes.size());
        for (const auto& [period, cause] : causes) {
            distinct.push_back({period.first, period.second, cause});
        }
        return distinct;
    }

    std::vector<ResultGap> throughout(const std::string& cause) const {
        return {{interval_.from(), interval_.to(), cause}};
    }

    const BackupInterval& interval_;
    std::map<std::size_t, std::shared_ptr<LoggedBackup>> backups_;  // those with undo tables
    std::map<std::string, LateTable> late_tables_;                  // by node
};

}  // namespace

std::optional<FoundRemovals> find_logged_removals(const BackupInterval& interval) {
    return UndoTableSearch(interval).run();
}

}  // namespace hot_backup
