// The keys that the files of a repository are encrypted with, by their numbers, from 1 on. A new
// one is made by `key rotate`, and counts for all files that are made from then on.
#pragma once

#include "sidecar/base/crypto.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

using MasterKeys = std::map<std::uint32_t, Secret>;

// "NUMBER:FINGERPRINT" of the newest one; not a secret. A ring that was rolled back and rotated
// again has the number, but not the fingerprint.
std::string newest_master_id(const MasterKeys& masters);
bool has_master(const MasterKeys& masters, std::string_view id);

}  // namespace hot_backup
