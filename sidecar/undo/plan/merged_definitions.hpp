// Merged definitions: one set for an undo whose queues, exchanges and vhosts were lost at different
// times. Each comes from its own backup, with its bindings and policies.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// The backup that defines each queue, exchange and whole vhost, by its place in the chain.
using DefiningBackups = std::map<DefinitionKey, std::size_t>;

// A drop may be a deletion, after which an application declared the queue again.
bool may_remove_queue(const RemovalEvent& event);

// The backup with the definition of a queue, which these events concern, the oldest first. Nothing
// if no backup has it as durable.
std::optional<std::size_t> find_defining_backup(BackupChain& chain,
                                                const std::vector<RemovalEvent>& events,
                                                const std::vector<Receipt>& receipts);

struct BackupDefinitions {
    DefinitionSet definitions;
    SkippedRecords skipped;
};

// Those of these vhosts, and the global ones. `logged_queues` are further metadata chunks.
BackupDefinitions definitions_in(LoggedBackup& backup, const std::set<std::string>& vhosts,
                                 std::string_view logged_queues = {});

// `backups` are the definitions of each backup that `sources` names.
DefinitionSet merge_definitions(const std::map<std::size_t, DefinitionSet>& backups,
                                const DefiningBackups& sources);

}  // namespace hot_backup
