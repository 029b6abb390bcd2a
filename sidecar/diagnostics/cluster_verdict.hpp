// Cluster verdict: combines what each member reports about itself.
//
// The result depends only on the reports, so it is the same on every node.
#pragma once

#include "sidecar/diagnostics/protection_outcome.hpp"
#include "sidecar/diagnostics/protection_report.hpp"

namespace hot_backup {

class ClusterVerdict {
public:
    // `reports` is from rabbit_hot_backup_protection:member_reports/0, and is not empty.
    explicit ClusterVerdict(const Json& reports);

    // Replaces what this member has cached with what was read from the storage after the reports.
    void refresh(const std::string& node, MemberFacts facts, bool has_read_copy);

    ProtectionReport report() const;
    // Including the accepted ones.
    std::vector<CheckResult> problems() const;
    // The item of `check` on that node, with the problems that the node does not have itself. It
    // never fails, but its findings can make the verdict "unprotected".
    CheckResult check_others(const std::string& node) const;

private:
    std::string accepted_warnings() const;
    CheckResult check_completeness() const;
    BackupSketch covering_all(PartBackups MemberFacts::*parts) const;
    BackupSketch appended_by_all() const;
    OutcomeFacts outcome_facts() const;

    // By node. A member that gave no report, or one without facts, has empty facts.
    std::map<std::string, MemberFacts> members_;
    std::vector<CheckResult> reported_;
    std::vector<CheckResult> unanswered_;
};

}  // namespace hot_backup
