// Absent files: reports the files and secrets that a node's configuration names but its backup
// lacks. The operator must supply them on restore, or the node does not start.
#pragma once

#include "sidecar/backup/named_files.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// The absent files of a node backup or a part.
std::vector<NamedFile> absent_files(const Repository& repository, const std::string& backup_id);
// Appends without duplicates: the nodes of a cluster mostly name the same files.
void add_new(std::vector<NamedFile> more, std::vector<NamedFile>& files);

// One line that names them; nothing when there are none.
void print_absent_files(const std::vector<NamedFile>& files, Output& output);
OrderedJson to_json(const std::vector<NamedFile>& files);

// The names of the cookie and storage credentials that a node backup or a part omits.
std::vector<std::string> omitted_secrets(const Repository& repository,
                                         const std::string& backup_id);
// The names of those that it includes, and the settings whose files only --secrets includes.
std::vector<std::string> included_secrets(const Repository& repository,
                                          const std::string& backup_id);
void print_omitted_secrets(const std::vector<std::string>& names, Output& output);

}  // namespace hot_backup
