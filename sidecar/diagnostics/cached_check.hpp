// Cached check: applies the protection rules to the status document of a node.
// It reads no backup, so its time does not depend on their number.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/diagnostics/backup_facts.hpp"

namespace hot_backup {

// For rabbit_hot_backup_protection. Returns the protection report of the `node`, or that of the
// cluster if the request has the reports of its `members`.
OrderedJson check_from_cache(const Json& request);

// Brings a listing of the destination up to date with what the node has copied since. `copy` is
// from rabbit_hot_backup_last_copy:evidence/0.
void add_appended_copies(const Json& copy, JudgedRepository& copies);

// For rabbit_hot_backup_acceptance: the `outages` and `warnings` of the setting in `accepted`. With
// the reports of the `members`, also those outages that are `resolved`.
OrderedJson review_acceptance(const Json& request);

}  // namespace hot_backup
