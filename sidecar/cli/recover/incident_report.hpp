// Incident report: the last lines of a recovery. docs/reference/json.md, "recover".
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace hot_backup {

struct IncidentReport {
    std::string node;
    std::string predecessor = {};  // its name
    std::string backup = {};
    Timestamp instant = {};
    // Queues that older backups have filled, and the time of the oldest of those.
    std::size_t older_queues = 0;
    Timestamp oldest = Timestamp::max();
    Timestamp started = now();
    Timestamp gone = started;  // by then, the predecessor had stopped
    bool is_rehearsal = false;
    std::vector<std::string> left_out = {};
    bool has_resumed = false;  // the schedule
    Json protection = {};      // null: the verdict was not reached

    void describe(const BackupOrigin& restored);
    void add_omissions(const RestoreResult& result);
    Timestamp lost_since() const { return std::min(instant, oldest); }
    Timestamp lost_until() const { return std::max(instant, gone); }
};

// Its name, or "the old NAME" if the successor has the same.
std::string as_predecessor(const std::string& name, const std::string& successor);

// Prints nothing with --json, and returns the object for the summary.
OrderedJson print_incident_report(const IncidentReport& report, Output& output);

}  // namespace hot_backup
