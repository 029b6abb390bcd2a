// Undo advice: what the backups do show when `undo` finds no event, with the next command.
// docs/undo.md, "If it finds nothing".
#pragma once

#include "sidecar/transfer/undo/event_choice.hpp"

namespace hot_backup {

struct UndoAdviceContext {
    const Repository& repository;
    BackupChain& chain;
    const Receipts& receipts;
    Timestamp since;
    std::string node;
    // These are quoted for a shell, with a space before each option.
    std::string repository_options;
    std::string cautious_options;  // --as and --dry-run, which a suggestion must not drop
    std::string undo_limits;       // nor these: --since and --hold-links
};

// Both return a few sentences for each lead, the most likely first. Names are not escaped.
std::vector<std::string> advise_on_subject(const UndoAdviceContext& context,
                                           const UndoSubject& subject);
std::vector<std::string> advise_on_empty_list(const UndoAdviceContext& context);

}  // namespace hot_backup
