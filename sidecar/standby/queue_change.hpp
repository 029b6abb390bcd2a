// Queue change: the effect of one round on one queue of the standby.
#pragma once

#include <cstdint>
#include <string>

namespace hot_backup {

struct QueueChange {
    std::uint64_t messages = 0;  // the count in the backup
    std::uint64_t appended = 0;
    std::uint64_t removed = 0;
    std::string rebuilt = {};       // why it was emptied and filled again; empty: it was not
    std::int64_t offset_shift = 0;  // of a stream's last message: its new offset minus its old one
};

}  // namespace hot_backup
