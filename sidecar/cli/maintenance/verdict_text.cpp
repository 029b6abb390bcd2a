#include "sidecar/cli/maintenance/verdict_text.hpp"

#include "sidecar/base/program_path.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/output/terminal_layout.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/diagnostics/recovery_point.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// The page has the same list, in plugin/page/setup.js.
constexpr std::array<std::string_view, 6> codes_solved_by_setup{
    "no_backup", "no_schedule", "no_copy", "never_copied", "only_local_backup", "needs_all_nodes"};

Json outcome_field(const Json& report, const char* key) {
    const auto outcome = report.value("outcome", Json());
    return outcome.is_object() ? outcome.value(key, Json()) : Json();
}

std::string verdict_title(const Json& report) {
    const bool is_standby = report.value("standby", false);
    if (report.at("verdict") == "protected") {
        return is_standby ? "Ready to take over." : "Protected.";
    }
    if (report.at("verdict") == "warning") {
        return is_standby ? "Standby needs attention." : "Needs attention.";
    }
    return is_standby ? "Not ready to take over." : "Not protected.";
}

// It names only what is proven. The lines of the outcome say what is not.
std::string verdict_headline(const Json& report) {
    if (is_unconfigured(report)) {
        return verdict_title(report) + " Backups are not set up.";
    }
    const auto backup = outcome_field(report, "queue_loss_seconds");
    if (backup.is_null()) {
        return verdict_title(report);
    }
    const auto at_most = [](std::int64_t seconds) {
        return format_loss(std::chrono::seconds(seconds)) + " ago";
    };
    auto line = verdict_title(report) + " Backup " + at_most(backup);
    if (const auto copy = outcome_field(report, "machine_loss_seconds"); copy.is_number()) {
        line += ", off-site copy " + at_most(copy);
    }
    if (const auto drill = outcome_field(report, "restore_proven"); drill.is_string()) {
        const auto age = now() - parse_timestamp(drill.get<std::string>()).value();
        line += ", drill " + format_age(std::chrono::floor<std::chrono::seconds>(age)) + " ago";
    }
    return line + '.';
}

}  // namespace

bool is_unconfigured(const Json& report) {
    const auto has = [&](const char* code) {
        const auto& problems = report.at("problems");
        return std::any_of(problems.begin(), problems.end(),
                           [&](const Json& problem) { return problem.at("code") == code; });
    };
    // A new member reports no_backup although its cluster has backups.
    return has("no_schedule") && has("no_backup") &&
           outcome_field(report, "queue_loss_seconds").is_null();
}

std::vector<std::string> verdict_lines(const Json& report, std::size_t width) {
    constexpr std::size_t label_width = 9;
    std::vector<std::string> lines;
    const auto add = [&](const std::string& label, const std::string& text) {
        lines.append_range(wrap_words(label, printable(with_program_path(text)), width));
    };
    const bool needs_setup = is_unconfigured(report);
    add("", verdict_headline(report));
    for (const auto& problem : report.at("problems")) {
        const std::string code = problem.at("code");
        if (needs_setup && std::ranges::contains(codes_solved_by_setup, code)) {
            continue;
        }
        add(pad(problem.at("severity") == "failed" ? "FAILED" : "WARNING", label_width),
            problem.at("message").get<std::string>() + " (" + code + ')');
        if (const std::string hint = problem.at("hint"); !hint.empty()) {
            add(pad("", label_width), "Fix: " + hint);
        }
    }
    for (const auto& warning : outcome_field(report, "warnings")) {
        add(pad("WARNING", label_width), warning);
    }
    if (needs_setup) {
        add("",
            "Run `rabbitmq-hot-backup setup --copy-to LOCATION`, with a directory on "
            "another machine's storage or s3://BUCKET/PREFIX.");
        return lines;
    }
    for (const auto& problem : report.value("accepted", Json())) {
        add(pad("accepted", label_width), problem.at("message"));
    }
    for (const auto& sentence : outcome_field(report, "lines")) {
        add("", sentence);
    }
    return lines;
}

}  // namespace hot_backup
