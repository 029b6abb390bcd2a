#include "sidecar/transfer/definitions/type_conflicts.hpp"

#include "sidecar/base/error.hpp"

namespace hot_backup {

bool adopts_live_type(const AnyQueueType& ours, const AnyQueueType& theirs,
                      const DefinitionWishes& wishes) {
    const auto is_interchangeable = [](const AnyQueueType& type) {
        return type == QueueType::classic || type == QueueType::quorum;
    };
    return wishes.accepts_live_type && is_interchangeable(ours) && is_interchangeable(theirs);
}

void require_same_types(const std::vector<QueueMove>& queues, const QueueDefinitions& backup,
                        const DefinitionSet& target, const DefinitionWishes& wishes) {
    std::string wrong;
    bool convertible = false;
    for (const auto& move : queues) {
        const auto found = target.find(queue_key(move.to));
        if (found == target.end()) {
            continue;
        }
        const auto& ours = backup.at(move.from);
        const auto theirs = queue_type_of(found->second);
        if (adopts_live_type(ours.type, theirs, wishes)) {
            continue;
        }
        if (ours.type != theirs && !(theirs == QueueType::quorum && may_be_quorum(ours, wishes))) {
            convertible |= theirs == QueueType::quorum && ours.type == QueueType::classic;
            wrong += (wrong.empty() ? "" : "; ") + describe(move.to) + " is a " + theirs.name() +
                     " queue, but in the backup it is a " + ours.type.name() + " queue";
        }
    }
    if (!wrong.empty()) {
        throw Error(
            ErrorCode::usage, wrong,
            std::string("Nothing was changed. ") +
                (convertible
                     ? "--queue-type quorum restores classic queues into quorum queues. Or skip"
                     : "Skip") +
                " these queues with --exclude-queue, or restore one under another name with "
                "--as.");
    }
}

}  // namespace hot_backup
