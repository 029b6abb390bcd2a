// Check report: prints one line for each item of `check` as soon as it is known, and counts them.
// A terminal gets only the verdict and the problems, at the end.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/diagnostics/check_result.hpp"

#include <array>

namespace hot_backup {

class CheckReport {
public:
    explicit CheckReport(Output& output) : output_(output) {}

    void add(const char* name, const CheckResult& result);
    // Prints the outcome and the totals.
    ExitCode finish(const OrderedJson& outcome, bool is_strict);

private:
    void print_ending(const OrderedJson& outcome);
    void print_brief(const OrderedJson& outcome);
    // Empty if no warning can be accepted.
    std::string acceptance_command() const;
    std::string totals() const;

    Output& output_;
    std::array<std::uint64_t, 4> counts_{};  // by status
    std::vector<std::string> failed_;
    ProtectionVerdict verdict_;
};

// Prints the plugin's answer to GET /protection.
void print_protection(const Json& report, Output& output);

}  // namespace hot_backup
