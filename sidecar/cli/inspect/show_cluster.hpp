// Cluster `show`: prints the details of a cluster backup.
#pragma once

#include "sidecar/cli/inspect/show_command.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/output/verdict_output.hpp"
#include "sidecar/repository/annotations.hpp"

#include <string>

namespace hot_backup {

// The whole: its parts and where they are, the nodes that are missing, the queues, as far as the
// repositories have them. Error usage: a list that only a part has is asked for.
void show_cluster(const std::vector<Repository>& repositories, const std::string& cluster_id,
                  const ShowArguments& arguments, Output& output);

// Prints the identity of a backup, recorded or derived, its timeline and its verdict.
JudgedBackup show_verdict(const Repository& repository, const std::string& id,
                          const Annotations& annotations, Output& output);

// A line for people, if the repository is encrypted.
void show_encryption(const Repository& repository, Output& output);

// Whether the backup is protected and when it was verified, for people.
void show_annotations(const Annotations& annotations, Output& output);

}  // namespace hot_backup
