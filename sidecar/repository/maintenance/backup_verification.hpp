// Backup verification: verifies a backup of a node or of a cluster, and records the result in the
// repository.
#pragma once

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/verify.hpp"

namespace hot_backup {

struct PartVerdict {
    enum class State { whole, damaged, missing, not_checked };
    ClusterPart part;
    State state = State::not_checked;
};

struct BackupVerdict {
    Check check;
    std::uint64_t files = 0;
    std::vector<Finding> findings;
    std::optional<std::vector<PartVerdict>> parts;  // of a cluster backup
    // False: parts were out of reach, so the result does not describe the backup.
    bool conclusive = true;
    std::optional<Error> not_recorded;  // why a conclusive result could not be written
};

// `node`: whose part is verified next; empty for the backup of a single node.
using CallbacksOfNode = std::function<VerifyCallbacks(const std::string& node)>;

// The verification reports of other nodes for their own parts.
using ReportsByNode = std::map<std::string, VerifyReport>;

// The first of the repositories has the backup. With several, each part of a cluster backup has to
// be in one of them; with one, parts that were made elsewhere are not checked. Throws like
// verify_backup().
BackupVerdict verify_and_record(const std::vector<Repository>& repositories, const std::string& id,
                                TrustedExtents trusted = {}, const CallbacksOfNode& callbacks = {},
                                const ReportsByNode& from_peers = {});

// For a command that has met corruption in passing: verifies the backup unless it is known to be
// damaged, so that no later one builds on it. Throws only when it is interrupted.
void locate_damage(const std::vector<Repository>& repositories, const std::string& id);

// "manifest", "pack" or "file".
const char* name_of(Finding::What what);
// Serializes a finding for `--json` and for the annotation.
OrderedJson to_json(const std::string& backup_id, const Finding& finding);
Finding finding_from_json(const Json& json);

}  // namespace hot_backup
