// Tapped messages: decodes the entries of a classic queue's run.
#pragma once

#include "sidecar/contents/replay/replay_context.hpp"

namespace hot_backup {

ReplayedMessage decode_tapped(const TappedMessage& tapped, RabbitmqVersion version);

// The sequence number that each priority would give its next message, in eight bytes each. Empty if
// they were not recorded.
std::string_view next_sequences(const TappedMessage& tapped);

// Scans until `consume` returns false. Skips corrupt entries, and returns whether there were none.
bool scan_run(const SliceReader& run,
              const std::function<bool(std::uint64_t index, const TappedMessage&)>& consume);

}  // namespace hot_backup
