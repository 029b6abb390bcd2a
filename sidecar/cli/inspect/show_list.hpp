// `show --list`: prints one of a backup's lists, as an object for each item plus a summary with the
// counts, or as human-readable lines.
#pragma once

#include "sidecar/cli/inspect/show_command.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/definitions/queue_inventory.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Prints `wanted.list` of a backup in the first repository. Error usage: the filter or the column
// makes no sense.
void show_list(const std::vector<Repository>& repositories, const std::string& backup_id,
               const ShowArguments& wanted, Output& output);

// The vhosts of a backup, of a node or of a cluster, with their queues; with --vhost, that one.
// Error failed: there is none of that name; not_found: the part with the metadata is not here.
// Records that cannot be interpreted are named in `output`, if that is given. The messages are
// counted in the queues that pass the filter.
std::vector<StoredVhost> read_vhosts(const std::vector<Repository>& repositories,
                                     const std::string& backup_id, const ViewArguments& wanted,
                                     Output* output);

// A file of a backup.
void print_file(const FileEntry& file, Output& output);
OrderedJson to_json(const FileEntry& file);

}  // namespace hot_backup
