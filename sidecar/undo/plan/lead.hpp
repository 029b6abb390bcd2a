// Lead: a finding in the recent past that suggests a next command to `undo` and to `restore`. It
// does not refer to the chain in which it was found.
#pragma once

#include "sidecar/undo/plan/recent_past.hpp"

namespace hot_backup {

struct DatedBackup {
    std::string id;
    Timestamp instant;

    static DatedBackup of(BackupChain& chain, std::size_t backup) {
        return {chain.ids()[backup], chain.open(backup)->set().instant};
    }
};

// The backup has messages that the next one lacks.
struct MessagesLead {
    DatedBackup backup;
    ShrunkenQueue shrunken;
};

}  // namespace hot_backup
