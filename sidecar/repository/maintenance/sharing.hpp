// Sharing: whether a repository would gain from the format in which members share their replicas.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Whether its newest cluster backup proves that all nodes support that format, and has several of
// its parts here.
bool is_ready_for_sharing(const Repository& repository);

}  // namespace hot_backup
