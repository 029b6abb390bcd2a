// List table: prints the rows of `list`, in full for a pipe, or fitted to a terminal.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/maintenance/verdict.hpp"

namespace hot_backup {

// All texts are printable.
struct ListRow {
    std::string id;
    std::string state;
    std::string problem;  // empty: none
    std::string time;     // as of moment_text()
    std::string age;
    std::string size;
    std::string new_size;
    std::string pause;
    std::string queues;
    std::string messages;
    std::string checks;
    std::string node;
    std::string tags;
    std::string kept_until;  // the local date; empty: not a recent manual backup
    bool is_protected = false;
    std::vector<PlacedPart> parts;  // to print below it
};

// One word, in capitals for a problem.
std::string list_state(const BackupCondition& condition, const Annotations& annotations);

std::string full_list_heading();
std::string full_list_line(const ListRow& row);

// Omits the least important columns, but never an ID, a state or a problem. `rows` is not empty.
void print_fitted_list(const std::vector<ListRow>& rows, std::size_t width, Output& output);

}  // namespace hot_backup
