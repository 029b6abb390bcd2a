#include "sidecar/cli/maintenance/check_report.hpp"

namespace hot_backup {

void CheckReport::add(const char* name, const CheckResult& result) {
    ++counts_.at(result.status);
    if (result.status == CheckResult::failed) {
        failed_.emplace_back(name);
    }
    verdict_.add(name, result);
    auto codes = OrderedJson::array();
    for (const auto& problem : result.problems(name)) {
        codes.push_back(problem.code);
    }
    constexpr std::array labels{"ok", "WARNING", "FAILED", "skipped"};
    constexpr std::array keys{"ok", "warning", "failed", "skipped"};
    output_.line(pad(labels.at(result.status), 9) + pad(name, 12) + printable(result.message));
    if (!result.fix.empty()) {
        output_.line(pad("", 21) + "Fix: " + printable(result.fix));
    }
    output_.message({{"message_type", "check"},
                     {"check", name},
                     {"status", keys.at(result.status)},
                     {"message", replace_invalid_utf8(result.message)},
                     {"hint", replace_invalid_utf8(result.fix)},
                     {"codes", std::move(codes)}});
}

ExitCode CheckReport::finish() {
    output_.line(std::string("verdict: ") + verdict_.name());
    output_.line(std::to_string(counts_[CheckResult::ok]) + " ok, " +
                 plural(counts_[CheckResult::warning], "warning", "warnings") + ", " +
                 std::to_string(failed_.size()) + " failed, " +
                 std::to_string(counts_[CheckResult::skipped]) + " skipped");
    output_.summary({{"ok", counts_[CheckResult::ok]},
                     {"warnings", counts_[CheckResult::warning]},
                     {"failed", failed_.size()},
                     {"skipped", counts_[CheckResult::skipped]},
                     {"verdict", verdict_.name()}});
    if (failed_.empty()) {
        return exit_done;
    }
    // As an error, so that it is also printed with --quiet.
    output_.error(Error(ErrorCode::failed, "check failed: " + joined(failed_, ", ")));
    return exit_failed;
}

}  // namespace hot_backup
