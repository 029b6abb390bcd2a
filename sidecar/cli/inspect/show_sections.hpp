// The sections of `show` that all backups have. Each prints its text, and adds its fields to
// `json`.
#pragma once

#include "sidecar/cli/inspect/show_command.hpp"
#include "sidecar/cli/inspect/show_queues.hpp"
#include "sidecar/cli/output/stray_bindings_output.hpp"

namespace hot_backup {

void show_creation(const BackupSummary& summary, std::uint64_t new_bytes,
                   const std::optional<std::string>& erlang_version, Output& output);
// Identity, verdict, encryption, annotations, coverage and message log.
void show_condition(const Repository& repository, const std::string& id,
                    const BackupSummary& summary, OrderedJson& json, Output& output);
void show_vhosts(const std::vector<StoredVhost>& vhosts, const std::vector<StrayBinding>& strays,
                 const ShowArguments& arguments, OrderedJson& json, Output& output);

}  // namespace hot_backup
