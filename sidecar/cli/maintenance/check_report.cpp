#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/base/program_path.hpp"
#include "sidecar/cli/maintenance/verdict_text.hpp"
#include "sidecar/diagnostics/problem_codes.hpp"
#include "sidecar/diagnostics/protection_report.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

void print_outcome(const Json& outcome, Output& output) {
    if (!outcome.is_object()) {
        return;
    }
    for (const auto& warning : outcome.value("warnings", Json())) {
        output.labelled("WARNING: ", printable(warning.get<std::string>()));
    }
    for (const auto& line : outcome.at("lines")) {
        output.labelled("", printable(line.get<std::string>()));
    }
}

void print_verdict_lines(const Json& report, Output& output) {
    for (const auto& line : verdict_lines(report, *output.width())) {
        output.line(line);
    }
}

}  // namespace

void CheckReport::add(const char* name, const CheckResult& result) {
    if (result.status == CheckResult::failed) {
        failed_.emplace_back(name);
    }
    verdict_.add(name, result);
    auto codes = OrderedJson::array();
    auto accepted = OrderedJson::array();
    for (const auto& problem : result.problems(name)) {
        (problem.is_accepted ? accepted : codes).push_back(problem.code);
    }
    const bool is_accepted = codes.empty() && !accepted.empty();
    const auto status = is_accepted ? CheckResult::ok : result.status;
    ++counts_.at(status);
    constexpr std::array labels{"ok", "WARNING", "FAILED", "skipped"};
    constexpr std::array keys{"ok", "warning", "failed", "skipped"};
    if (!output_.is_brief()) {
        output_.labelled(pad(is_accepted ? "accepted" : labels.at(status), 9) + pad(name, 12),
                         printable(result.message));
        if (!result.fix.empty() && !is_accepted) {
            output_.labelled(pad("", 21), "Fix: " + printable(with_program_path(result.fix)));
        }
    }
    output_.message({{"message_type", "check"},
                     {"check", name},
                     {"status", keys.at(status)},
                     {"message", replace_invalid_utf8(result.message)},
                     {"hint", replace_invalid_utf8(result.fix)},
                     {"codes", std::move(codes)},
                     {"accepted", std::move(accepted)}});
}

std::string CheckReport::acceptance_command() const {
    if (std::string_view(verdict_.name()) != "warning") {
        return {};
    }
    std::set<std::string> codes;
    for (const auto& problem : verdict_.problems()) {
        if (acceptance_of(problem) != Acceptance::never) {
            codes.insert(problem.code);
        }
    }
    if (codes.empty()) {
        return {};
    }
    std::ranges::transform(verdict_.accepted(), std::inserter(codes, codes.end()),
                           &CheckResult::code);
    return "rabbitmqctl set_hot_backup accepted_warnings " +
           joined({codes.begin(), codes.end()}, ",");
}

std::string CheckReport::totals() const {
    return std::to_string(counts_[CheckResult::ok]) + " ok, " +
           plural(counts_[CheckResult::warning], "warning", "warnings") + ", " +
           std::to_string(failed_.size()) + " failed, " +
           std::to_string(counts_[CheckResult::skipped]) + " skipped";
}

void CheckReport::print_ending(const OrderedJson& outcome) {
    print_outcome(Json(outcome), output_);
    if (const auto command = acceptance_command(); !command.empty()) {
        output_.line("If these warnings are intended: " + command);
    }
}

void CheckReport::print_brief(const OrderedJson& outcome) {
    ProtectionReport report;
    report.verdict = verdict_;
    report.is_standby = outcome.is_null();
    report.outcome = outcome;
    const Json json(protection_json(report));
    print_verdict_lines(json, output_);
    if (is_unconfigured(json)) {
        return;
    }
    if (const auto command = acceptance_command(); !command.empty()) {
        output_.line("If these warnings are intended:");
        output_.command(command);
    }
}

ExitCode CheckReport::finish(const OrderedJson& outcome, bool is_strict) {
    if (output_.is_brief()) {
        print_brief(outcome);
    } else {
        print_ending(outcome);
    }
    // Scripts may read these lines, and have a terminal under `ssh -t`.
    output_.line(std::string("verdict: ") + verdict_.name());
    output_.line(totals());
    output_.summary({{"ok", counts_[CheckResult::ok]},
                     {"warnings", counts_[CheckResult::warning]},
                     {"failed", failed_.size()},
                     {"skipped", counts_[CheckResult::skipped]},
                     {"verdict", verdict_.name()},
                     {"outcome", outcome}});
    const std::string_view verdict = verdict_.name();
    const bool is_enough = verdict == "protected" || (verdict == "warning" && !is_strict);
    if (failed_.empty() && !is_enough) {
        const auto& first = verdict_.problems().front();
        output_.error(Error(ErrorCode::failed, "not protected: " + first.message,
                            output_.is_brief() ? "" : first.fix));
        return exit_failed;
    }
    if (failed_.empty()) {
        return exit_done;
    }
    // As an error, so that it is also printed with --quiet.
    output_.error(Error(ErrorCode::failed, "check failed: " + joined(failed_, ", ")));
    return exit_failed;
}

void print_protection(const Json& report, Output& output) {
    const auto print = [&](const char* label, const Json& text, const std::string& suffix = {}) {
        output.labelled(pad(label, 13),
                        printable(with_program_path(text.get<std::string>() + suffix)));
    };
    if (output.is_brief()) {
        print_verdict_lines(report, output);
        print("verdict", report.at("verdict"));  // for scripts that have a terminal
        return;
    }
    for (const auto& problem : report.at("problems")) {
        print(problem.at("severity") == "failed" ? "FAILED" : "WARNING", problem.at("message"),
              " (" + problem.at("code").get<std::string>() + ')');
        print("", problem.at("hint"));
    }
    for (const auto& problem : report.value("accepted", Json())) {
        print("accepted", problem.at("message"));
    }
    print_outcome(report.value("outcome", Json()), output);
    print("verdict", report.at("verdict"));
}

}  // namespace hot_backup
