// Catalogue queries: what the HTTP API and rabbitmqctl ask about the list of backups.
// docs/internals/protocol.md, "The list of backups".
//
// An answer that can grow with the list is a text of JSON, which the broker passes on undecoded.
#pragma once

#include "sidecar/cli/worker/backup_catalogue.hpp"

namespace hot_backup {

// The query's `kind` is `backup`, `latest`, `page` or `timeline`. Error usage: an invalid filter.
Json answer_query(const BackupCatalogue& catalogue, const Json& query);

}  // namespace hot_backup
