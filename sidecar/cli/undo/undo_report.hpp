// Undo report: prints the plan or the result of an undo. Its outcome comes first, then whatever it
// leaves out. The lines of the restore job need --verbose.
#pragma once

#include "sidecar/cli/transfer/restore_printer.hpp"
#include "sidecar/cli/undo/undo_arguments.hpp"
#include "sidecar/undo/plan/undo.hpp"

namespace hot_backup {

class UndoReport {
public:
    // All three outlive it.
    UndoReport(const UndoArguments& arguments, const UndoSelection& selection, Output& output)
        : arguments_(arguments), selection_(selection), output_(output) {}

    // Before the job: the events, for programs and for --verbose.
    void begin();
    void print(const UndoResult& result, bool is_plan);
    // Prints the summary, and throws if anything is not undone.
    void conclude(UndoResult result, const std::string& node, RestorePrinter& printer);

private:
    std::vector<OrderedJson> events() const;
    void print_findings(const UndoResult& result, bool is_plan);
    void warn_of_event(const ChosenEvent& chosen);
    void print_not_undone(const std::vector<NotUndone>& all);
    void print_additions();
    // Null if there is none, or if a terminal would show another.
    OrderedJson command_of(const std::vector<UndoStep>& steps) const;
    void print_command(const OrderedJson& command);

    const UndoArguments& arguments_;
    const UndoSelection& selection_;
    Output& output_;
};

}  // namespace hot_backup
