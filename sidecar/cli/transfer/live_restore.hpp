// Live restore: configures and runs the restore job for `restore --into` and `recover`.
#pragma once

#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/cli/transfer/restore_printer.hpp"
#include "sidecar/recover/seeded_state.hpp"
#include "sidecar/repository/lineage/backup_choice.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

class LiveRestore {
public:
    // Opens the repositories. Both arguments outlive it.
    LiveRestore(const RestoreArguments& arguments, Output& output);
    LiveRestore(const LiveRestore&) = delete;
    LiveRestore& operator=(const LiveRestore&) = delete;

    const RestoreRequest& request() const { return request_; }
    const RestoreEnvironment& environment() const { return environment_; }
    // Chosen at the first call. The job may still take that of an interrupted restore.
    const BackupOrigin& backup();
    RestoreResult run(RestorePrinter& printer);
    // What RabbitMQ seeded and stays unlike the backup.
    const std::vector<std::string>& kept_seeds() const { return kept_seeds_; }

private:
    RestoreDestination destination() const;
    void prepare_target(const BackupSet& backup, BackupQueues& files, TransferTarget& target,
                        DefinitionWishes& wishes);

    const RestoreArguments& arguments_;
    Output& output_;
    RestoreRequest request_;
    PeriodArguments period_;
    RestoreEnvironment environment_;
    std::optional<BackupOrigin> chosen_;
    std::optional<BackupSet> insufficient_;  // the newest
    std::vector<std::string> kept_seeds_;
};

// Whether it has all vhosts, users and parameters of the backup, under their own names.
bool restores_whole_broker(const RestoreRequest& request);

// Prints what the seeded state takes from the backup, or would take, and what it keeps.
void print_seed_changes(const SeedChanges& changes, Output& output);

}  // namespace hot_backup
