// Master keys: encrypt the files of a repository, and are numbered from 1. `key rotate` creates a
// new one, which applies to all files created afterwards.
#pragma once

#include "sidecar/base/crypto.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

using MasterKeys = std::map<std::uint32_t, Secret>;

// "NUMBER:FINGERPRINT" of the newest master key; not a secret. A ring that was rolled back and
// rotated again has the number, but not the fingerprint.
std::string newest_master_id(const MasterKeys& masters);
bool has_master(const MasterKeys& masters, std::string_view id);

}  // namespace hot_backup
