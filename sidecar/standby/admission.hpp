// Admission: whether a broker may become a standby, which deletes whatever the backup lacks.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/standby/definition_sync.hpp"

namespace hot_backup {

// The broker may have empty queues and other definitions that `source` has too, as after the import
// of a definitions file. Error usage: it has anything else; names that.
OwnDefinitions survey_empty_broker(PluginTarget& target, const DefinitionSet& source = {});

// Leaves the evidence for the next function in the backup's log, if the repository is writable.
void record_promotion(const Repository& repository, const std::string& backup,
                      const NodeIdentity& promoted);

// For a broker that is empty and configured as a standby: it may be a promoted one that has lost
// its disk. `followed` has the source's backups, and `own` the locations of the node's own. Error
// usage.
void throw_if_formerly_promoted(const NodeIdentity& broker, const BackupOrigin& source,
                                const std::vector<Repository>& followed,
                                const std::vector<std::string>& own);

}  // namespace hot_backup
