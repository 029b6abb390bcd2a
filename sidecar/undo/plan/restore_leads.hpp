// Restore leads: the earlier backups that would add something, if a restore has added nothing.
#pragma once

#include "sidecar/transfer/restore/earlier_messages.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/undo/plan/lead.hpp"

namespace hot_backup {

// The backup has definitions that the broker lacks.
struct DefinitionsLead {
    DatedBackup backup;
    std::size_t missing = 0;
    DefinitionFinding example;
};

struct RestoreLeads {
    std::optional<DefinitionsLead> definitions;
    std::optional<MessagesLead> messages;
    std::optional<FormerDataLead> former_data;
};

// If `chosen` is a backup of the target itself, and the target has replaced another broker without
// having been restored from it: that broker's last backup.
std::optional<BackupOrigin> find_replaced_broker(const BackupOrigin& chosen,
                                                 const RestoreEnvironment& environment);

// `plan` is that of the restore. If the search fails, there are no leads.
RestoreLeads find_restore_leads(const ChosenForRestore& chosen, const TransferPlan& plan,
                                const RestoreEnvironment& environment);

}  // namespace hot_backup
