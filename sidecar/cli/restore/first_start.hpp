// First start: what `restore --target-dir` prepares for it, and says about the links that it holds.
#pragma once

#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/transfer/restore/pending_preparation.hpp"

namespace hot_backup {

// By default, a clone holds the links that name a host, because its original may be running.
HeldLinks links_to_hold(const Summary& backup, const Path& target,
                        const RestoreArguments& arguments);

// Its problems are complete warnings. Metadata that cannot be read is one of them.
PreparedStart prepare_or_warn(const Repository& repository, const Summary& backup,
                              const PendingPreparation& request);

std::string start_links_command(const Repository& repository, const std::string& backup,
                                const std::string& node, const RestoreArguments& arguments);

// These do nothing if there are no links.
void print_held_links(const std::vector<DefinitionKey>& links, const std::string& command,
                      OrderedJson& summary, Output& output);
void throw_if_held_unasked(const std::vector<DefinitionKey>& links,
                           const RestoreArguments& arguments);

}  // namespace hot_backup
