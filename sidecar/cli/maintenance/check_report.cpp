#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/base/program_path.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

void print_outcome(const Json& outcome, Output& output) {
    for (const auto& line : outcome.is_object() ? outcome.at("lines") : Json()) {
        output.line(printable(line.get<std::string>()));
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
    output_.line(pad(is_accepted ? "accepted" : labels.at(status), 9) + pad(name, 12) +
                 printable(result.message));
    if (!result.fix.empty() && !is_accepted) {
        output_.line(pad("", 21) + "Fix: " + printable(with_program_path(result.fix)));
    }
    output_.message({{"message_type", "check"},
                     {"check", name},
                     {"status", keys.at(status)},
                     {"message", replace_invalid_utf8(result.message)},
                     {"hint", replace_invalid_utf8(result.fix)},
                     {"codes", std::move(codes)},
                     {"accepted", std::move(accepted)}});
}

ExitCode CheckReport::finish(const OrderedJson& outcome, bool is_strict) {
    print_outcome(Json(outcome), output_);
    if (std::string_view(verdict_.name()) == "warning") {
        std::set<std::string> codes;
        for (const auto* list : {&verdict_.accepted(), &verdict_.problems()}) {
            std::ranges::transform(*list, std::inserter(codes, codes.end()), &CheckResult::code);
        }
        output_.line(
            "If these warnings are intended: rabbitmqctl set_hot_backup accepted_warnings " +
            joined({codes.begin(), codes.end()}, ","));
    }
    output_.line(std::string("verdict: ") + verdict_.name());
    output_.line(std::to_string(counts_[CheckResult::ok]) + " ok, " +
                 plural(counts_[CheckResult::warning], "warning", "warnings") + ", " +
                 std::to_string(failed_.size()) + " failed, " +
                 std::to_string(counts_[CheckResult::skipped]) + " skipped");
    output_.summary({{"ok", counts_[CheckResult::ok]},
                     {"warnings", counts_[CheckResult::warning]},
                     {"failed", failed_.size()},
                     {"skipped", counts_[CheckResult::skipped]},
                     {"verdict", verdict_.name()},
                     {"outcome", outcome}});
    if (failed_.empty() && is_strict && !verdict_.problems().empty()) {
        const auto& first = verdict_.problems().front();
        output_.error(Error(ErrorCode::failed, "not protected: " + first.message, first.fix));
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
        output.line(pad(label, 13) +
                    printable(with_program_path(text.get<std::string>() + suffix)));
    };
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
