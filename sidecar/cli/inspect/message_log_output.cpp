#include "sidecar/cli/inspect/message_log_output.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/repository/format/summary_fields.hpp"

namespace hot_backup {
namespace {

void print_gap_lines(const std::vector<LogGap>& gaps, std::uint64_t unlisted,
                     const std::string& indent, Output& output) {
    for (const LogGap& gap : gaps) {
        output.line(indent + "gap " + printable(describe_log_gap(gap, moment_text)) +
                    (gap.other_members.empty() ? "" : " (other members may fill it)"));
    }
    if (unlisted > 0) {
        output.line(indent + plural(unlisted, "gap is", "gaps are") + " not listed");
    }
}

}  // namespace

void show_slice(const std::optional<SliceSummary>& slice, Output& output) {
    if (slice) {
        output.line("message log " + format_bytes(slice->bytes) + " since " +
                    moment_text(slice->from) + ", kept for " + span_text(slice->keep) +
                    ", queues matching " + printable(slice->pattern));
        print_gap_lines(slice->gaps, slice->unlisted_gaps, "WARNING     ", output);
    }
}

void add_slice_summary(OrderedJson& json, const std::optional<SliceSummary>& slice) {
    if (slice) {
        json["message_log"] = to_json(*slice);
    }
}

void print_logged_period(const LoggedPeriod& period, Output& output) {
    output.line("");
    output.line("The message log covers " + describe_logged_period(period, moment_text) + '.');
    print_gap_lines(period.gaps, period.unlisted_gaps, "  ", output);
}

}  // namespace hot_backup
