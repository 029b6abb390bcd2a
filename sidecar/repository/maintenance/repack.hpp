// Space that deleted backups leave where no file can have holes, as in a store or on NFS 3.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <cstdint>

namespace hot_backup {

// Writes packs anew that take more than 1.3 times what the backups that are left need. Returns how
// many bytes that gave back. What is read meanwhile is read on: PackReader notices.
std::uint64_t repack(const Repository& repository, const Lock& lock);

}  // namespace hot_backup
