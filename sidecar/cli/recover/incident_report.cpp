#include "sidecar/cli/recover/incident_report.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::size_t most_omissions_shown = 10;

using ReportRows = std::vector<std::pair<std::string, std::string>>;

std::string describe_lost_period(const IncidentReport& report) {
    const auto since = report.older_queues == 0 ? "that time" : moment_text(report.lost_since());
    const auto end = report.is_rehearsal ? "now" : "the old broker stopped";
    return "messages that arrived after " + since + ", until " + end + ": at most " +
           span_text(report.lost_until() - report.lost_since()) + ", up to " +
           moment_text(report.lost_until());
}

ReportRows report_rows(const IncidentReport& report, Timestamp ended) {
    const std::string tense = report.is_rehearsal ? "would be " : "";
    ReportRows rows{{"point in time", moment_text(report.instant) + ", backup " + report.backup}};
    if (report.older_queues > 0) {
        rows.emplace_back("older", plural(report.older_queues, "queue", "queues") +
                                       " from older backups, as named above, back to " +
                                       moment_text(report.oldest));
    }
    rows.emplace_back(tense + "lost", describe_lost_period(report));
    rows.emplace_back(tense + "repeated", "messages that were acknowledged in that period");
    for (const auto& text : report.left_out | std::views::take(most_omissions_shown)) {
        rows.emplace_back("left out", text);
    }
    if (report.left_out.empty()) {
        rows.emplace_back("left out", "nothing");
    } else if (report.left_out.size() > most_omissions_shown) {
        const auto others = report.left_out.size() - most_omissions_shown;
        rows.emplace_back("left out", std::to_string(others) + " more, which are named above");
    }
    rows.emplace_back("duration", span_text(ended - report.started));
    return rows;
}

}  // namespace

std::string as_predecessor(const std::string& name, const std::string& successor) {
    return name == successor ? "the old " + name : name;
}

void IncidentReport::describe(const BackupOrigin& restored) {
    predecessor = source_name(restored);
    backup = restored.id;
    instant = restored.instant;
}

void IncidentReport::add_omissions(const RestoreResult& result) {
    using enum DefinitionFinding::State;
    std::vector<std::string> older;
    for (const auto& queue : result.queues) {
        const auto gap = std::ranges::min_element(queue.gaps, {}, &ResultGap::from);
        if (gap != queue.gaps.end() && gap->from < gap->to && gap->to == result.origin.instant) {
            oldest = std::min(oldest, gap->from);
            older.push_back(hot_backup::describe(queue.queue) + ": " + gap->cause);
        }
    }
    older_queues = older.size();
    for (const auto& failure : result.failures) {
        if (!std::ranges::contains(older, failure.what())) {
            left_out.emplace_back(failure.what());
        }
    }
    for (const auto* findings : {&result.plan.difference.findings, &result.differences}) {
        for (auto finding : *findings) {
            // The advice how to start a link is not for a rehearsal.
            if (is_rehearsal && finding.detail.starts_with("held back")) {
                finding.detail = "held back";
            }
            if (finding.state == withheld) {
                left_out.push_back(describe_finding(finding));
            } else if (finding.state == differs) {
                left_out.push_back("the backup's state of " + describe_finding(finding));
            }
        }
    }
    if (result.expired > 0) {
        left_out.push_back(plural(result.expired, "message", "messages") +
                           " whose TTL has run out");
    }
}

OrderedJson print_incident_report(const IncidentReport& report, Output& output) {
    const auto ended = now();
    if (!report.protection.is_null()) {
        print_protection(report.protection, output);
    }
    output.line("");
    output.paragraph(printable(report.is_rehearsal
                                   ? "Rehearsal of the recovery of " + report.predecessor + " on " +
                                         report.node + ". Nothing was taken over."
                                   : report.node + " has taken the place of " +
                                         as_predecessor(report.predecessor, report.node) + '.'));
    constexpr std::size_t label_width = 19;
    std::vector<std::string> lines;
    for (const auto& [label, text] : report_rows(report, ended)) {
        output.labelled("  " + pad(label, label_width), printable(text));
        lines.push_back(label + ": " + text);
    }
    return {{"node", report.node},
            {"predecessor", report.predecessor},
            {"rehearsal", report.is_rehearsal},
            {"backup", report.backup},
            {"instant", to_text(report.instant)},
            {"lost_since", to_text(report.lost_since())},
            {"lost_until", to_text(report.lost_until())},
            {"left_out", report.left_out},
            {"seconds", std::chrono::duration<double>(ended - report.started).count()},
            {"resumed", report.has_resumed},
            {"protection", report.protection},
            {"report", lines}};
}

}  // namespace hot_backup
