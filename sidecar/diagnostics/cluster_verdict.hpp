// Cluster verdict: combines what each member reports about itself.
//
// The result depends only on the reports, so it is the same on every node.
#pragma once

#include "sidecar/diagnostics/protection_outcome.hpp"
#include "sidecar/diagnostics/protection_report.hpp"

#include <set>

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
    // The item of `check` on that node, with the problems that the node does not have itself.
    CheckResult check_others(const std::string& node) const;

private:
    std::string accepted_warnings() const;
    CheckResult check_completeness() const;
    RecordedCopies last_heard_of(const std::string& node) const;
    RecoveryPoint covering_all(PartPoints MemberFacts::*parts) const;
    RecoveryPoint appended_by_all() const;
    RecoveryPoint oldest_local_point() const;
    OutcomeFacts outcome_facts() const;

    // By node. A member that gave no report, or one without facts, has empty facts.
    std::map<std::string, MemberFacts> members_;
    std::set<std::string> silent_;  // those that gave no report
    std::vector<CheckResult> reported_;
    std::vector<CheckResult> unanswered_;
};

}  // namespace hot_backup
