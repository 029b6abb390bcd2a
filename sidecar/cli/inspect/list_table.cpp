#include "sidecar/cli/inspect/list_table.hpp"

#include "sidecar/cli/output/cluster_parts_output.hpp"
#include "sidecar/cli/output/terminal_layout.hpp"

#include <array>
#include <functional>
#include <set>

namespace hot_backup {
namespace {

constexpr std::size_t column_count = 13;

std::string padded_list_line(const std::array<std::string, column_count>& cells) {
    constexpr std::array<std::size_t, column_count> widths{20, 26, 6,  8, 8,  9, 6,
                                                           9,  22, 10, 9, 20, 0};
    std::string text;
    for (std::size_t i = 0; i < column_count; ++i) {
        text += (i == 0 ? "" : "  ") + pad(cells[i], widths[i]);
    }
    return std::string(trimmed(text));
}

std::vector<FittedColumn> list_columns(const std::vector<ListRow>& rows, bool with_node) {
    std::vector<FittedColumn> columns;
    const auto add = [&](const char* heading, unsigned rank,
                         const std::function<std::string(const ListRow&)>& cell) -> FittedColumn& {
        auto& column = columns.emplace_back(FittedColumn{{heading}, rank});
        std::ranges::transform(rows, std::back_inserter(column.cells), cell);
        return column;
    };
    add("ID", 0, &ListRow::id);
    add("LOCAL TIME", 2,
        [](const ListRow& row) { return row.time.substr(0, row.time.rfind(' ')); });
    add("AGE", 6, &ListRow::age);
    add("SIZE", 5, &ListRow::size);
    add("NEW", 8, &ListRow::new_size);
    add("PAUSE", 9, &ListRow::pause);
    add("QUEUES", 7, &ListRow::queues);
    add("MESSAGES", 4, &ListRow::messages);
    add("STATE", 0, [](const ListRow& row) { return row.state + (row.is_protected ? "*" : ""); });
    add("VERIFIED", 10, &ListRow::checks);
    add("KEPT UNTIL", 4, &ListRow::kept_until);
    if (with_node) {
        add("NODE", 1, &ListRow::node).may_shorten = true;
    }
    add("TAGS", 3, &ListRow::tags).may_shorten = true;
    return columns;
}

}  // namespace

std::string list_state(const BackupCondition& condition, const Annotations& annotations) {
    if (condition.is_bad()) {
        return condition.has(BackupProblem::corrupt) ? "CORRUPT" : "DIFFERS";
    }
    if (!condition.problems.empty()) {
        return "DEGRADED";
    }
    return !condition.checked ? "unverified" : annotations.booted ? "booted" : "intact";
}

std::string full_list_heading() {
    return padded_list_line({"ID", "TIME", "AGE", "SIZE", "NEW", "PAUSE", "QUEUES", "MESSAGES",
                             "VERIFIED", "KEPT UNTIL", "PROTECTED", "NODE", "TAGS"});
}

std::string full_list_line(const ListRow& row) {
    return padded_list_line(
        {row.id, row.time, row.age, row.size, row.new_size, row.pause, row.queues, row.messages,
         row.checks, row.kept_until.empty() ? "-" : row.kept_until, row.is_protected ? "yes" : "-",
         row.node + (row.problem.empty() ? "" : " (" + row.problem + ')'), row.tags});
}

void print_fitted_list(const std::vector<ListRow>& rows, std::size_t width, Output& output) {
    std::set<std::string> nodes;
    for (const auto& row : rows) {
        if (!row.node.empty()) {
            nodes.insert(row.node);
        }
    }
    const auto lines = fit_table(list_columns(rows, nodes.size() > 1), width);
    output.paragraph(lines.front());
    for (std::size_t line = 1; const auto& row : rows) {
        output.paragraph(lines[line++]);
        if (!row.problem.empty()) {
            output.paragraph("  " + row.problem);
        }
        print_parts(row.parts, output);
    }
    output.paragraph(plural(rows.size(), "backup", "backups") +
                     (nodes.size() == 1 ? " (" + *nodes.begin() + ')' : "") +
                     (std::ranges::any_of(rows, &ListRow::is_protected) ? "; * is protected" : "") +
                     ". A pipe gets all columns.");
}

}  // namespace hot_backup
