#include "sidecar/transfer/restore/earlier_restores.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool are_known_to_differ(const std::string& one, const std::string& other) {
    return !one.empty() && !other.empty() && one != other;
}

// The node was reset or restored since, or the queue was deleted.
bool is_of_other_queue(const Receipt& receipt, const NewRestore& restore) {
    return are_known_to_differ(receipt.job.target, restore.job.target) ||
           are_known_to_differ(receipt.delivery.queue, restore.queue);
}

// A backup of the target that still had a restored message is newer than the receipt. A backup of
// another broker knows nothing of the target's restores.
bool may_have_same_messages(const Receipt& receipt, const NewRestore& restore) {
    const bool is_from_same_source = !are_known_to_differ(receipt.job.source, restore.job.source);
    return receipt.time > restore.since || (!restore.is_same_broker && is_from_same_source);
}

}  // namespace

std::vector<Receipt> find_earlier_restores(std::vector<Receipt> receipts,
                                           const NewRestore& restore) {
    std::vector<Receipt> found;
    for (auto& receipt : receipts) {
        if (is_of_other_queue(receipt, restore)) {
            continue;
        }
        if (receipt.delivery.is_declared) {
            found.clear();
        }
        const bool has_selection = !receipt.delivery.selection.empty();
        if (receipt.messages && has_selection) {
            // It has resumed those, or the user has chosen how to proceed.
            std::erase_if(found, [](const Receipt& earlier) { return !earlier.messages; });
        }
        const bool is_own_attempt =
            !receipt.messages && !restore.job.task.empty() && receipt.job.task == restore.job.task;
        const bool is_empty = receipt.messages == 0U && !has_selection;
        if (!is_own_attempt && !is_empty && may_have_same_messages(receipt, restore)) {
            found.push_back(std::move(receipt));
        }
    }
    return found;
}

}  // namespace hot_backup
