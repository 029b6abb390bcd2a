#include "sidecar/diagnostics/protection_report.hpp"

#include "sidecar/diagnostics/problem_codes.hpp"

namespace hot_backup {
namespace {

OrderedJson newest_backup_json(const std::string& id, Timestamp time) {
    if (id.empty()) {
        return nullptr;
    }
    return {{"id", id}, {"time", to_text(time)}};
}

OrderedJson problems_json(const std::vector<CheckResult>& problems) {
    auto json = OrderedJson::array();
    for (const auto& problem : problems) {
        json.push_back({{"code", problem.code},
                        {"severity", problem.status == CheckResult::failed ? "failed" : "warning"},
                        {"message", problem.message},
                        {"hint", problem.fix},
                        {"acceptance", name_of(acceptance_of(problem))}});
        if (!problem.nodes.empty()) {
            json.back()["nodes"] = problem.nodes;
        }
    }
    return json;
}

OrderedJson last_drill_json(const DrillFact& drill) {
    if (drill.backup.empty()) {
        return nullptr;
    }
    return {{"id", drill.backup},
            {"time", to_text(drill.time)},
            {"outcome", drill.passed ? "passed" : "failed"}};
}

}  // namespace

OrderedJson protection_json(const ProtectionReport& report) {
    return {{"verdict", report.verdict.name()},
            {"standby", report.is_standby},
            {"problems", problems_json(report.verdict.problems())},
            {"accepted", problems_json(report.verdict.accepted())},
            {"outcome", report.outcome},
            {"last_backup", newest_backup_json(report.last_backup.id, report.last_backup.instant)},
            {"last_drill", last_drill_json(report.last_drill)},
            {"last_copy", newest_backup_json(report.last_copy.id, report.last_copy.time)}};
}

std::vector<CheckResult> problems_in_report(const Json& report) {
    std::vector<CheckResult> problems;
    for (const std::string list : {"problems", "accepted"}) {
        for (const auto& problem : report.value(list, Json())) {
            const bool has_failed = problem.at("severity") == "failed";
            problems.push_back({.status = has_failed ? CheckResult::failed : CheckResult::warning,
                                .message = problem.at("message"),
                                .fix = problem.at("hint"),
                                .code = problem.at("code"),
                                .is_accepted = list == "accepted"});
        }
    }
    return problems;
}

}  // namespace hot_backup
