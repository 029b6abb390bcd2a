// Peer verification: has the other nodes verify their parts, for `verify --all-nodes`.
#pragma once

#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"

namespace hot_backup {

class PeerVerification {
public:
    // `all_backups`: each node verifies its whole repository at once, and so reads shared data
    // once.
    PeerVerification(PeerRepositories& peers, bool all_backups)
        : peers_(peers), all_backups_(all_backups) {}

    // A part that was not verified has no report, and is a failure of the PeerRepositories.
    ReportsByNode verify(const std::string& id);

private:
    const PeerResult& result_of(const PeerParts& parts, const std::string& id);

    PeerRepositories& peers_;
    bool all_backups_;
    std::map<std::string, PeerResult> results_;  // by repository
};

}  // namespace hot_backup
