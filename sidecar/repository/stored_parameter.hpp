// Stored parameter: reads one global runtime parameter from the metadata of a backup.
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Takes a pass over the metadata. Throws like StoredSnapshot.
std::optional<erlang::Term> read_global_parameter(const Repository& repository,
                                                  const std::string& manifest_id,
                                                  std::string_view name);

}  // namespace hot_backup
