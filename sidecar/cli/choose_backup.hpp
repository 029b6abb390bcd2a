// Which backup a command is about.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/contents/replay/period.hpp"
#include "sidecar/repository/lineage/select_backup.hpp"
#include "sidecar/repository/maintenance/sufficient_backup.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Makes `latest` and --at skip backups that lack a part which the request needs.
struct NeededParts {
    std::vector<Repository> repositories = {};  // the first one has the backups
    PartsSuffice suffice = {};                  // empty: no backup is skipped
};

// Calls select_backup(), and tells the user which backup it selected unless that is obvious. Throws
// if it selected none.
BackupSelection find_backup(const Repository& repository, const BackupSelector& wanted,
                            BackupPurpose purpose, Output& output, const NeededParts& needed = {});
// The backup to read, with a warning for each newer one that is unreadable.
std::string choose_backup(const Repository& repository, const std::string& text, Output& output);
// The same for a command that needs certain parts. It also resolves --at and --tag.
std::string choose_backup_with(const NeededParts& needed, const BackupArguments& arguments,
                               Output& output);

// For a command that deletes or annotates: `latest` and --at select a backup of --source, or of
// acting_node(). Errors as of choose_backup_to_restore().
std::string choose_backup_to_change(const Repository& repository, const std::string& text,
                                    const BackupsToChange& arguments, BackupPurpose purpose,
                                    Output& output);

// The last backup that --at and --tag admit; it says which one that is, and warns of each that
// cannot be read and may be a later one. Error not_found: there is none.
std::string choose_by_criteria(const Repository& repository, const BackupArguments& arguments,
                               Output& output);

// The backup of a restore: an ID, or what choose_for_restore() takes for `latest` or a moment.
// `destination` is called only where it matters. Error usage: the choice is ambiguous, and the hint
// lists the candidates; not_found: there is no such backup.
BackupOrigin choose_backup_to_restore(const Repository& repository,
                                      const BackupArguments& arguments,
                                      const std::function<RestoreDestination()>& destination,
                                      Output& output, const NeededParts& needed = {});

// The backups that --since and --until stand for. All are of the lineage from which a restore at
// the end of the period would take its backup. Those that cannot be read may be of it, and are
// included. Errors as of choose_backup_to_restore().
Period choose_period(const Repository& repository, const PeriodArguments& arguments,
                     const std::string& source,
                     const std::function<RestoreDestination()>& destination, Output& output);

// Loads the node's storage settings if any of these locations is in object storage.
void configure_object_storage(const RepositoryArguments& repository,
                              const std::string& copy_destination = {});

// The repository of a command, and those that --with names.
// Errors as of Repository::open().
std::vector<Repository> open_repositories(const RepositoryArguments& arguments);

// For a command that is about the files of one node: the backup itself, or, of a cluster's, the
// part of `node`; without a node, the part that has the metadata. Error usage: it has no such
// part; not_found: the part is not in this repository.
std::string choose_part(const Repository& repository, const std::string& backup_id,
                        const std::string& node);
// The first of the repositories in which choose_part() finds the part; if none, the first of all.
const Repository& repository_with_part(const std::vector<Repository>& repositories,
                                       const std::string& backup_id, std::string_view node);

// As Repository::resolve(). Error usage: it is a part, which is nothing by itself.
std::string resolve_whole(const Repository& repository, const std::string& text);

}  // namespace hot_backup
