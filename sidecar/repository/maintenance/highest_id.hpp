// Highest ID: keeps the ID of a deleted backup from being reused. docs/internals/format.md,
// "Names".
//
// Packs are known by their ID alone, and a copy or a mirror may still hold those of the deleted
// one.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Returns the recorded ID; empty if there is none or the record is corrupt.
std::string read_highest_id(const Repository& repository);

// Records the ID unless a higher one is recorded. A full disk is not an error, because deleting has
// to work there: call it before the deletion, and again after it.
void remember_id(const Repository& repository, const Lock& lock, const std::string& id);

}  // namespace hot_backup
