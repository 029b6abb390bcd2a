// Khepri rebuild: writes a gapless log from the newest intact snapshot and every readable entry
// after it. No Khepri command refers to the index of another, so the entries are renumbered.
#pragma once

#include "sidecar/rabbitmq/salvage/ra_remains.hpp"

namespace hot_backup {

// Recognizes Khepri's server even if no file contains its name.
bool is_khepri_server(const RaRemains& remains, const RaServerRemains& server);

// Returns the last index; nothing, with the files unchanged, if no metadata is left.
std::optional<std::uint64_t> rebuild_khepri(RepairedDirectory& data, const RaRemains& remains,
                                            const RaServerRemains& server);

}  // namespace hot_backup
