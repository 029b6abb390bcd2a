// Unchanged backup: one that restores exactly what an earlier one does.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Compares the parts that this repository has. False if `id` adds anything of its own: an
// annotation, a slice of the message log, or an event or a gap of the undo log.
bool is_unchanged_since(const Repository& repository, const std::string& earlier,
                        const std::string& id);

}  // namespace hot_backup
