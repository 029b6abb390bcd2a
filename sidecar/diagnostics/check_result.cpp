#include "sidecar/diagnostics/check_result.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/diagnostics/problem_codes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

enum class ProblemRank { failure, nothing_to_restore, no_new_backups, other };

ProblemRank rank_of_problem(const CheckResult& problem) {
    const auto& code = problem.code;
    if (problem.status == CheckResult::failed) {
        return problem.is_inconclusive ? ProblemRank::no_new_backups : ProblemRank::failure;
    }
    // Nothing has failed on a new installation, but nothing protects it either.
    if (code == "no_backup" || code == "standby_waiting") {
        return ProblemRank::nothing_to_restore;
    }
    return code == "no_schedule" || code == "backup_failing" || code == "backup_overdue"
               ? ProblemRank::no_new_backups
               : ProblemRank::other;
}

}  // namespace

void CheckResult::add(const CheckResult& finding) {
    if (finding.status == skipped) {
        return;
    }
    status = std::max(status, finding.status);
    message += (message.empty() ? "" : "; ") + finding.message;
    if (!fix.contains(finding.fix)) {
        fix += (fix.empty() ? "" : " ") + finding.fix;
    }
    findings.push_back(finding);
}

std::vector<CheckResult> CheckResult::problems(const std::string& item) const {
    std::vector<CheckResult> all;
    for (const auto& finding : findings) {
        all.append_range(finding.problems(item));
    }
    if (findings.empty() && (status == warning || status == failed)) {
        all.push_back(*this);
        all.back().code = code.empty() ? item + "_problem" : code;
    }
    return all;
}

void CheckResult::accept(const std::string& item, const std::string& codes) {
    for (auto& finding : findings) {
        finding.accept(item, codes);
    }
    if (findings.empty() && status == warning) {
        const auto problem = problems(item).front();
        const bool is_listed = (',' + codes + ',').contains(',' + problem.code + ',');
        is_accepted = is_listed && acceptance_of(problem) != Acceptance::never;
    }
}

void run_check_item(const char* item, const std::function<CheckResult()>& check,
                    const CheckListener& report) {
    CheckResult result;
    try {
        result = check();
    } catch (const Error& error) {
        result = {CheckResult::failed, error.what(), error.hint()};
    }
    throw_if_interrupted();
    report(item, result);
}

void ProtectionVerdict::add(const std::string& item, const CheckResult& result) {
    for (const auto& problem : result.problems(item)) {
        if (problem.is_accepted) {
            accepted_.push_back(problem);
            continue;
        }
        problems_.insert(
            std::ranges::upper_bound(problems_, rank_of_problem(problem), {}, rank_of_problem),
            problem);
    }
}

const char* ProtectionVerdict::name() const {
    if (problems_.empty()) {
        return "protected";
    }
    return rank_of_problem(problems_.front()) <= ProblemRank::nothing_to_restore ? "unprotected"
                                                                                 : "warning";
}

}  // namespace hot_backup
