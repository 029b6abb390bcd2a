#include "sidecar/diagnostics/problem_codes.hpp"

#include "sidecar/base/nearest.hpp"

#include <set>
#include <sstream>

namespace hot_backup {
namespace {

std::set<std::string> codes_in_setting(const std::string& setting) {
    std::set<std::string> codes;
    std::istringstream list(setting);
    for (std::string code; std::getline(list, code, ',');) {
        if (!code.empty()) {
            codes.insert(code);
        }
    }
    return codes;
}

std::string unknown_code_warning(const std::string& code) {
    std::vector<std::string> acceptable;
    for (const auto& [known, acceptance] : problem_codes()) {
        if (acceptance != Acceptance::never) {
            acceptable.push_back(known);
        }
    }
    const auto similar = nearest(code, acceptable);
    return "accepted_warnings has the unknown code " + code +
           (similar.empty() ? "" : "; did you mean " + similar + '?');
}

}  // namespace

const char* name_of(Acceptance acceptance) {
    if (acceptance == Acceptance::never) {
        return "never";
    }
    return acceptance == Acceptance::permanent ? "permanent" : "until_resolved";
}

const std::map<std::string, Acceptance>& problem_codes() {
    static const std::map<std::string, Acceptance> codes{
        {"no_schedule", Acceptance::permanent},
        {"schedule_rare", Acceptance::permanent},
        {"schedule_unchecked", Acceptance::permanent},
        {"no_retention", Acceptance::permanent},
        {"short_history", Acceptance::permanent},
        {"no_copy", Acceptance::permanent},
        {"copy_on_same_disk", Acceptance::permanent},
        {"only_local_backup", Acceptance::permanent},
        {"needs_all_nodes", Acceptance::permanent},
        {"not_verified", Acceptance::permanent},
        {"no_drill", Acceptance::permanent},
        {"messages_omitted", Acceptance::permanent},
        {"non_durable_messages", Acceptance::permanent},
        {"uncounted_queues", Acceptance::permanent},
        {"feature_off", Acceptance::permanent},
        {"settings_overridden", Acceptance::permanent},
        {"settings_problem", Acceptance::permanent},

        {"backup_failing", Acceptance::until_resolved},
        {"verify_failing", Acceptance::until_resolved},
        {"retention_failing", Acceptance::until_resolved},
        {"copy_failing", Acceptance::until_resolved},
        {"notify_failing", Acceptance::until_resolved},
        {"drill_failed", Acceptance::until_resolved},
        {"backup_overdue", Acceptance::until_resolved},
        {"copy_overdue", Acceptance::until_resolved},
        {"backup_degraded", Acceptance::until_resolved},
        {"backup_archived", Acceptance::until_resolved},
        {"corrupt_backups", Acceptance::until_resolved},
        {"never_copied", Acceptance::until_resolved},
        {"copy_incomplete", Acceptance::until_resolved},
        {"not_encrypted", Acceptance::until_resolved},
        {"key_not_kept", Acceptance::until_resolved},
        {"copy_unchecked", Acceptance::until_resolved},
        {"member_down", Acceptance::until_resolved},
        {"member_unchecked", Acceptance::until_resolved},
        {"space_low", Acceptance::until_resolved},
        {"settings_invalid", Acceptance::until_resolved},
        {"settings_unapplied", Acceptance::until_resolved},
        {"timeline_changed", Acceptance::until_resolved},
        {"message_log_problem", Acceptance::until_resolved},
        {"undo_log_dropping", Acceptance::until_resolved},
        {"undo_log_problem", Acceptance::until_resolved},
        {"standby_degraded", Acceptance::until_resolved},

        {"no_backup", Acceptance::never},
        {"backup_bad", Acceptance::never},
        {"backup_too_old", Acceptance::never},
        {"copy_too_old", Acceptance::never},
        {"copy_is_repository", Acceptance::never},
        {"clock_wrong", Acceptance::never},
        {"identity_changed", Acceptance::never},
        {"standby_waiting", Acceptance::never},
        {"standby_stopped", Acceptance::never},
        {"standby_failing", Acceptance::never},
        {"standby_lags", Acceptance::never},
        {"node_problem", Acceptance::never},
        {"cookie_problem", Acceptance::never},
        {"plugin_problem", Acceptance::never},
        {"applied_problem", Acceptance::never},
        {"repository_problem", Acceptance::never},
        {"key_problem", Acceptance::never},
        {"storage_problem", Acceptance::never},
        {"copies_problem", Acceptance::never},
        {"hooks_problem", Acceptance::never},
        {"space_problem", Acceptance::never},
        {"restore_problem", Acceptance::never},
        {"backup_problem", Acceptance::never},
        {"messages_problem", Acceptance::never},
        {"schedule_problem", Acceptance::never},
        {"verified_problem", Acceptance::never},
        {"drill_problem", Acceptance::never},
        {"notify_problem", Acceptance::never},
        {"standby_problem", Acceptance::never},
        {"cluster_problem", Acceptance::never},
    };
    return codes;
}

Acceptance acceptance_of(const CheckResult& problem) {
    const auto known = problem_codes().find(problem.code);
    if (problem.status != CheckResult::warning || known == problem_codes().end()) {
        return Acceptance::never;
    }
    return known->second;
}

AcceptedCodes classify_accepted_codes(const std::string& setting) {
    AcceptedCodes accepted;
    for (const auto& code : codes_in_setting(setting)) {
        const auto known = problem_codes().find(code);
        if (known == problem_codes().end()) {
            accepted.warnings.push_back(unknown_code_warning(code));
        } else if (known->second == Acceptance::never) {
            accepted.warnings.push_back("accepted_warnings has the code " + code +
                                        ", which cannot be accepted");
        } else if (known->second == Acceptance::until_resolved) {
            accepted.outages.push_back(code);
        }
    }
    return accepted;
}

}  // namespace hot_backup
