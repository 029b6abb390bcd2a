// Backup IDs: names such as 20261122T073241.512Z, whose lexical order is chronological.
// docs/internals/format.md, "Names".
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// The ID of a backup that starts at `start` in a repository whose highest ID is `last` (empty: it
// has none). Always greater than `last`. Error failed: there is no such ID, because the clock or
// the name of a file in the repository is absurd.
std::string next_backup_id(Timestamp start, std::string_view last);

bool is_backup_id(std::string_view text);
// When it began, by its ID.
Timestamp time_of_backup(std::string_view backup_id);

// ID.NNNN
std::string pack_name(std::string_view backup_id, unsigned number);
bool is_pack_name(std::string_view text);
// The ID of the backup that made the pack.
std::string_view backup_of_pack(std::string_view pack_name);

// A shared pack has replicated data, and is named after the cluster backup. Each rank has this many
// numbers, from this one on.
inline constexpr unsigned first_shared_pack = 100'000;
bool is_shared_pack(std::string_view pack_name);

}  // namespace hot_backup
