// Takeover: the steps that make a broker with restored data the successor of a lost one. They are
// the same for `recover`, a confirmed node restore and a standby's promotion.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/recover/incident_report.hpp"
#include "sidecar/recover/signs_of_life.hpp"
#include "sidecar/repository/lineage/successors.hpp"
#include "sidecar/restore/stored_settings.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// The lost broker, as the recovery's location shows it.
struct Predecessor {
    Repository repository;
    std::optional<BackupOrigin> newest;  // none: its backups have aged out
    std::set<std::string> identities;    // its own, and those of its predecessors
};

// `origins` and `successions` are those of the repository.
Predecessor find_predecessor(const Repository& repository, const std::vector<BackupOrigin>& origins,
                             const std::vector<BrokerSuccession>& successions,
                             const std::string& identity, const std::string& timeline);

// The references outlive the object.
class Takeover {
public:
    Takeover(const NodeArguments& node, const RepositoryArguments& location,
             Predecessor predecessor, IncidentReport& report, Output& output);

    // Takes the predecessor's settings from this backup. If they cannot be read, it says so.
    void read_settings(const std::vector<Repository>& repositories, const std::string& backup);
    // Describes a sign that the predecessor still runs. Empty if there is none.
    std::string find_sign_of_life(bool waits_for_copies);

    // Records the succession, and resumes the predecessor's settings. Both can be repeated.
    void succeed(const BackupOrigin& restored, bool is_complete);
    void succeed_again(const BrokerSuccession& recorded);
    // If there is a schedule: runs a round and a drill, and adds the verdict to the report.
    void prove();

private:
    LifeQuestion life_question();
    void record(const BrokerSuccession& succession);
    void resume(BrokerSuccession succession);
    void leave_out(const std::string& text);

    const NodeArguments& node_;
    const RepositoryArguments& location_;
    Predecessor predecessor_;
    IncidentReport& report_;
    Output& output_;
    StoredSettings former_;
};

// Before links start, because federation names its upstream queues after the cluster.
void take_cluster_name(const NodeArguments& node, const BackupSet& backup, IncidentReport& report,
                       Output& output);

// Rewords an error of succeed() or prove(). `command` repeats them.
Error not_yet_protected(const Error& error, const std::string& command);

}  // namespace hot_backup
