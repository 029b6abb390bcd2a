// Check report: prints one line for each item of `check` as soon as it is known, and counts them.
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
    // Prints the totals.
    ExitCode finish();

private:
    Output& output_;
    std::array<std::uint64_t, 4> counts_{};  // by status
    std::vector<std::string> failed_;
    ProtectionVerdict verdict_;
};

}  // namespace hot_backup
