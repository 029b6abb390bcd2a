// Lead texts: how `undo` and `restore` word their leads. Names are not escaped.
#pragma once

#include "sidecar/undo/plan/lead.hpp"

namespace hot_backup {

// "ID (TIME)".
std::string describe(const DatedBackup& backup);
// These are whole sentences.
std::string describe(const MessagesLead& lead);
std::string describe(const FormerDataLead& lead);

}  // namespace hot_backup
