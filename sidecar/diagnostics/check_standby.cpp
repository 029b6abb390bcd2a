#include "sidecar/diagnostics/check_standby.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/standby/follower.hpp"

namespace hot_backup {

CheckResult check_active_standby(Broker& standby, const StandbyView& view,
                                 std::chrono::seconds max_lag) {
    using std::chrono::seconds;
    const auto fault = find_standby_fault(standby, view);
    const std::string details = "See `rabbitmq-hot-backup standby status`.";
    const char* fault_code = view.state && view.state->phase == StandbyState::Phase::stopped
                                 ? "standby_stopped"
                                 : "standby_failing";
    if (!view.state || !view.state->instant) {
        return fault ? CheckResult{CheckResult::failed, fault->what(), fault->hint(), fault_code}
                     : CheckResult{CheckResult::warning, "no backup has been applied yet", details,
                                   "standby_waiting"};
    }
    const auto& state = *view.state;
    const auto lag = std::chrono::floor<seconds>(now() - *state.instant);
    const auto summary = "source " + state.source_name + ", lag " + format_age(lag);
    if (fault) {
        return {CheckResult::failed, summary + "; " + fault->what(), fault->hint(), fault_code};
    }
    if (lag - seconds(state.delay_ms / 1000) > max_lag) {
        return {CheckResult::failed, summary + ", which exceeds " + format_age(max_lag),
                "Check that the primary makes backups, and that a follower is running.",
                "standby_lags"};
    }
    auto findings = state.problems;
    findings.append_range(state.notices);
    if (!view.locked) {
        findings.emplace_back("no follower is running");
    }
    return findings.empty()
               ? CheckResult{CheckResult::ok, summary}
               : CheckResult{CheckResult::warning, summary + "; " + joined(findings, "; "), details,
                             "standby_degraded"};
}

}  // namespace hot_backup
