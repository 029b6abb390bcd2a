// Highest ID: keeps the ID of a deleted backup from being given again. docs/internals/format.md,
// "Names".
//
// Packs are known by their ID alone, and a copy or a mirror may still hold those of the deleted
// one.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Empty: none is recorded, or the record is damaged.
std::string read_highest_id(const Repository& repository);

// Records the ID unless a higher one is. A full disk is no error, because deleting has to work
// there: call it before the deletion, and again after it.
void remember_id(const Repository& repository, const Lock& lock, const std::string& id);

}  // namespace hot_backup
