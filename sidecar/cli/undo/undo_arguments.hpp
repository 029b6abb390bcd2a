// Undo arguments: the command line of `undo`, and the command lines that it suggests.
#pragma once

#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/transfer/restore/restore_request.hpp"
#include "sidecar/undo/plan/undo_selection.hpp"

namespace hot_backup {

struct UndoArguments {
    RepositoryArguments repository;
    TargetArguments target;
    SandboxArguments sandbox;
    RestoreRequest request;
    UndoQuery query;
    std::vector<std::string> more_queues;  // validate_undo() moves them into the query
    std::string typed_period;              // --since and --until, which may be relative
    std::string source;                    // empty: the node's own backups
    bool no_backup = false;
    bool yes = false;

    Timestamp recent_start() const { return query.since.value_or(now() - recent_event_age); }
    // The same whenever the command is repeated.
    std::string digest() const;
    // Where the backups are and whose they are, with a space before each option.
    std::string source_options() const;
    // --as and --keep-dead-lettering, with a space before each.
    std::string copy_options() const;
    // One line for a shell, for the same broker and repository. It is never a dry run.
    std::string command_line(const std::vector<UndoStep>& steps) const;
};

void bind_undo(CLI::App& command, UndoArguments& arguments);
void validate_undo(const CLI::App& command, UndoArguments& arguments);

}  // namespace hot_backup
