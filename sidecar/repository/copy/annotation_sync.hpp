// Annotation sync: propagates protection and tags to copies that already exist.
//
// What it adds is marked with the source repository, and only that is ever removed again. A removal
// needs a record of the operator's command in the source: a missing annotation proves nothing,
// because the source may be a clone or a reverted disk.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Covers all backups that both repositories have, and returns those whose copy changed. Needs no
// Lock. After an error, the retention of the target may delete a backup that the source protects.
std::vector<std::string> sync_annotations(const Repository& source, const Repository& target);

}  // namespace hot_backup
