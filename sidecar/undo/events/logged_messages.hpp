// Logged messages: finds the messages of a removal that the undo log has recorded. The newer ones
// are in its removal file, and the older ones in the backup before it.
//
// The result is proven if it has as many messages as were removed, each from a time since which the
// log has followed the queue. Memory: about 50 bytes for each message.
#pragma once

#include "sidecar/undo/events/removal.hpp"
#include "sidecar/undo/log/removal_file.hpp"

namespace hot_backup {

struct RemovalFilePlace {
    std::size_t backup = 0;  // in the chain
    std::string node;
    std::size_t number = 0;  // in that node's undo table
};

// Corrupt and deleted backups become gaps. The files are in one backup. `keys` replaces the keys
// that they list, and is needed if there are several.
RemovedMessages find_logged_messages(BackupChain& chain, const LoggedRemoval& removal,
                                     const std::vector<RemovalFilePlace>& files,
                                     const std::optional<std::vector<KeyRange>>& keys = {});

}  // namespace hot_backup
