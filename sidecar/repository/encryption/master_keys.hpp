// The keys that the files of a repository are encrypted with, by their numbers, from 1 on. A new
// one is made by `key rotate`, and counts for all files that are made from then on.
#pragma once

#include "sidecar/base/crypto.hpp"

#include <cstdint>
#include <map>

namespace hot_backup {

using MasterKeys = std::map<std::uint32_t, Secret>;

}  // namespace hot_backup
