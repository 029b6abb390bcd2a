// Lead texts: how `undo` and `restore` word what recent_past.hpp finds. Names are not escaped.
#pragma once

#include "sidecar/undo/plan/recent_past.hpp"

namespace hot_backup {

// "ID (TIME)".
std::string dated_backup(BackupChain& chain, std::size_t backup);
// These are whole sentences.
std::string describe_shrunken(BackupChain& chain, const ShrunkenQueue& shrunken);
std::string describe_former_host(const BackupOrigin& last_backup);

}  // namespace hot_backup
