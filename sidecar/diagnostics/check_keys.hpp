// Key check: verifies the key ring of an encrypted repository.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Error damaged: one of the two files with the keys cannot be read.
void check_keys(const Repository& repository);

}  // namespace hot_backup
