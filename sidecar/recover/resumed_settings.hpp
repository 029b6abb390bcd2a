// Resumed settings: those of the lost broker that its successor takes over.
// docs/reference/recovery-rules.md, "Settings".
#pragma once

#include "sidecar/restore/stored_settings.hpp"
#include "sidecar/setup/setup_plan.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct ResumedSettings {
    SettingValues changes = {};
    bool had_schedule = false;  // otherwise there is nothing to resume
    bool has_schedule = false;
    bool keeps_retention = false;  // it applies the lost broker's rules to that broker's backups
    std::string destination = {};  // of its backups, if that is not the recovery's location
    std::vector<std::string> left_out = {};  // names that only a configuration file can set
};

// Where the recovery has read the backup.
struct RecoveryLocation {
    std::string path;
    bool was_repository = false;  // and not the destination of the lost broker's copies
};

// A pure function. A value that was chosen for the new broker alone stays.
ResumedSettings choose_resumed_settings(const StoredSettings& former,
                                        const std::vector<MemberSettings>& members,
                                        const RecoveryLocation& location);

// Adds what the members need to write to the location: the key, endpoint and credentials with which
// this process has opened it. Errors as of plan_setup().
SetupPlan plan_resumption(NodeControl& node, const ResumedSettings& resumed,
                          const StoredSettings& former, const std::string& location,
                          const std::string& notify_url, const SetupWarning& warn);

}  // namespace hot_backup
