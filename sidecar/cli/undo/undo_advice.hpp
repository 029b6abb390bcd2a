// Undo advice: how `undo` words what undo_leads.hpp finds, with the next command.
#pragma once

#include "sidecar/cli/output/advice.hpp"
#include "sidecar/undo/plan/event_choice.hpp"

namespace hot_backup {

struct UndoAdviceContext {
    const Repository& repository;
    BackupChain& chain;
    const Receipts& receipts;
    Timestamp since;
    std::string node;
    // These are quoted for a shell, with a space before each option. A suggestion must not drop an
    // option that limits what the command does.
    std::string repository_options;
    std::string copy_options;  // --as and --keep-dead-lettering
    std::string undo_limits;   // --since and --hold-links
    bool is_dry_run = false;
    std::function<std::vector<Advice>()> replaced_brokers;  // may read the off-site copy
};

// Returns the error with the leads in its hint, the most likely first.
AdvisedError with_undo_advice(const UndoAdviceContext& context, const UndoSubject& subject,
                              const Error& error);

// These print their leads, if there are any. With --json, each is an `advice` line.
void advise_on_empty_list(const UndoAdviceContext& context, Output& output);
void advise_on_later_loss(const UndoAdviceContext& context, const RemovalEvent& chosen,
                          Output& output);

}  // namespace hot_backup
