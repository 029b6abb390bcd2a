// Gone messages: those of a queue's image that the image in a later backup lacks.
#pragma once

#include "sidecar/contents/key_comparison.hpp"

namespace hot_backup {

// Their positions, ascending. It reads the sampled messages. If one at the end of a priority
// differs, the keys were reused, and all messages count as gone.
std::vector<std::uint64_t> gone_positions(BackupQueue& earlier, BackupQueue& later,
                                          KeySampling sampling);

}  // namespace hot_backup
