// Unchanged backup: one that restores exactly what an earlier one does.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Compares the parts that this repository has. False unless `id` is_routine_backup().
bool is_unchanged_since(const Repository& repository, const std::string& earlier,
                        const std::string& id);

}  // namespace hot_backup
