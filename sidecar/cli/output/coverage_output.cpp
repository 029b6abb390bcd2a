#include "sidecar/cli/output/coverage_output.hpp"

#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/repository/format/summary_fields.hpp"

namespace hot_backup {

void report_creation(const std::vector<std::string>& warnings,
                     const std::optional<Coverage>& coverage, OrderedJson& json, Output& output) {
    if (coverage && coverage->transient_requested) {
        output.line(
            "  " + plural(coverage->transient_included, "transient message", "transient messages") +
            " included");
    }
    json["warnings"] = OrderedJson::array();
    for (const auto& notice : creation_notices(warnings, coverage)) {
        if (notice.kind == "unflushed_queues") {
            continue;  // one of `warnings` names them
        }
        if (notice.is_warning) {
            output.warning(printable(notice.text()));
            json["warnings"].push_back(notice.text());
        } else {
            output.line("note: " + notice.text());
        }
    }
    add_coverage(json, coverage);
}

void show_coverage(const std::optional<Coverage>& coverage, Output& output) {
    if (coverage && coverage->transient_requested) {
        output.line("transient   " + plural(coverage->transient_included, "message", "messages") +
                    " included");
    }
    for (const auto& notice : coverage_notices(coverage)) {
        output.line((notice.is_warning ? "WARNING     " : "note        ") +
                    printable(notice.message));
        output.line("            " + notice.hint);
    }
}

void warn_of_coverage(const std::optional<Coverage>& coverage, Output& output) {
    for (const auto& notice : coverage_notices(coverage)) {
        if (notice.is_warning) {
            output.warning(printable(notice.text()));
        }
    }
}

void add_coverage(OrderedJson& json, const std::optional<Coverage>& coverage) {
    if (!coverage) {
        return;
    }
    auto notices = OrderedJson::array();
    for (const auto& notice : coverage_notices(coverage)) {
        notices.push_back({{"kind", notice.kind},
                           {"level", notice.level()},
                           {"message", notice.message},
                           {"hint", notice.hint}});
    }
    json["coverage"] = to_json(*coverage);
    json["coverage"]["notices"] = std::move(notices);
}

void add_coverage_totals(OrderedJson& json, const std::optional<Coverage>& coverage) {
    if (coverage) {
        json["coverage"] = to_json(*coverage);
        json["coverage"].erase("largest_omitted");
    }
}

}  // namespace hot_backup
