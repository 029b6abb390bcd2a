// Classic removals: the purges and deletions that a classic queue's tap has recorded.
#include "sidecar/contents/replay/inventory_search.hpp"
#include "sidecar/undo/events/removal.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void add_tapped_removal(const BackupInterval& interval, const SlicedLog& run,
                        const Inventory& inventory, FoundRemovals& found) {
    if (inventory.lanes.empty()) {
        found.unobserved.push_back({inventory.time, inventory.time,
                                    "the message log could not record the queue's contents"});
        return;
    }
    auto removal =
        interval.recorded(inventory.kind == Inventory::Kind::purge ? RemovalEvent::Kind::purge
                                                                   : RemovalEvent::Kind::deletion,
                          QueueType::classic, inventory.time, inventory.count);
    removal.messages = inventory.messages();
    removal.locate = [&chain = interval.chain,
                      request =
                          InventoryRequest{interval.queue, interval.after, run.id, inventory}] {
        const auto located = search_inventory(chain, request);
        const auto time = request.inventory.time;
        return RemovedMessages{
            {request.queue, QueueResult::Source::message_log, time, time, located.gaps},
            located.places.size(),
            located.oldest_backup,
            [&chain, queue = request.queue, places = located.places] {
                return std::make_unique<PlacedMessages>(chain, queue, places);
            },
            request.inventory.held()};
    };
    found.removals.push_back(std::move(removal));
}

void check_node_was_tapped(const BackupInterval& interval, const std::string& node,
                           const std::vector<LoggedBackup::Log>& runs, FoundRemovals& found) {
    const auto* slice = interval.later->slice_of(node, interval.queue);
    if (slice == nullptr || std::ranges::none_of(runs, [&](const auto& run) {
            return run.slice == slice && run.entries->log().has_inventories;
        })) {
        found.unobserved.push_back(
            {interval.from(), interval.to(),
             interval.later->node(node) == nullptr ? no_log_of(node) : "the queue was not logged"});
        return;
    }
    if (interval.earlier && slice->from > interval.from() &&
        !interval.earlier->is_continued_by(*slice)) {
        found.unobserved.push_back({interval.from(), slice->from, no_log_of(node)});
    }
    found.unobserved.append_range(slice->gaps_of(interval.queue));
}

}  // namespace

void find_classic_removals(const BackupInterval& interval, FoundRemovals& found) {
    std::set<std::string> nodes;
    const auto runs = interval.later->logs_of(interval.queue, false);
    for (const auto& [slice, run] : runs) {
        nodes.insert(slice->summary->node);
        for (const auto& bytes : run->log().removals) {
            add_tapped_removal(interval, run->log(), parse_inventory(bytes), found);
        }
    }
    for (const auto& backup : {interval.earlier, interval.later}) {
        if (backup && backup->files().has_type(interval.queue, QueueType::classic)) {
            nodes.insert(backup->files().home_of(interval.queue));
        }
    }
    for (const auto& node : nodes) {
        check_node_was_tapped(interval, node, runs, found);
    }
}

}  // namespace hot_backup
