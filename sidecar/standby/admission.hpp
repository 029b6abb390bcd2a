// Admission: whether a broker may become a standby, which deletes whatever the backup lacks.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/standby/definition_sync.hpp"

namespace hot_backup {

// Checks that the broker is empty. It may have empty queues and other definitions that are also in
// `source`, as after a definitions import. Error usage: it has anything else, which is listed.
OwnDefinitions survey_empty_broker(PluginTarget& target, const DefinitionSet& source = {});

// Writes evidence for throw_if_formerly_promoted() to the backup's log, if that is writable.
void record_promotion(const Repository& repository, const std::string& backup,
                      const NodeIdentity& promoted);

// Throws Error usage if an empty broker that is configured as a standby is a promoted one that has
// lost its disk. `followed` contains the source's backups, and `own` lists the locations of the
// node's own backups.
void throw_if_formerly_promoted(const NodeIdentity& broker, const BackupOrigin& source,
                                const std::vector<Repository>& followed,
                                const std::vector<std::string>& own);

}  // namespace hot_backup
