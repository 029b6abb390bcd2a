// Gives Khepri a log without gaps: its newest intact snapshot, and every readable entry behind it.
// No command of Khepri refers to the index of another, so the entries are numbered anew.
#pragma once

#include "sidecar/rabbitmq/salvage/ra_remains.hpp"

namespace hot_backup {

// Also if no file has the server's name.
bool is_khepri_server(const RaRemains& remains, const RaServerRemains& server);

// Returns the last index; nothing, with the files unchanged, if no metadata is left.
std::optional<std::uint64_t> rebuild_khepri(RepairedDirectory& data, const RaRemains& remains,
                                            const RaServerRemains& server);

}  // namespace hot_backup
