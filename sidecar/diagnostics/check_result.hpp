// Check result: the outcome of one item of the setup check, and the verdict on all of them.
#pragma once

#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

struct CheckResult {
    // `skipped`: it does not apply, or depends on an item that has failed.
    enum Status { ok, warning, failed, skipped };
    Status status = ok;
    std::string message;
    std::string fix = {};
    std::string code = {};  // of a problem: problem_codes.hpp. Empty: ITEM_problem
    std::vector<CheckResult> findings = {};
    bool is_accepted = false;
    std::vector<std::string> nodes = {};  // the cluster members that report this problem
    // A failure to look. It makes `check` fail, but does not prove that the node is unprotected.
    bool is_inconclusive = false;

    static CheckResult needs(const std::string& what) { return {skipped, "needs " + what}; }

    // Combines several findings into one item. Ignores a skipped one.
    void add(const CheckResult& finding);
    // Marks the warnings whose codes are in the comma-separated list, unless they mean
    // "unprotected".
    void accept(const std::string& item, const std::string& codes);

    // Its warnings and failures, each with a code.
    std::vector<CheckResult> problems(const std::string& item) const;
};

using CheckListener = std::function<void(const char* item, const CheckResult&)>;

// An Error becomes the failure of the item, with the hint as the fix; only an interruption is
// thrown.
void run_check_item(const char* item, const std::function<CheckResult()>& check,
                    const CheckListener& report);

class ProtectionVerdict {
public:
    void add(const std::string& item, const CheckResult& result);

    // "protected", "warning" or "unprotected".
    const char* name() const;
    // Worst first.
    const std::vector<CheckResult>& problems() const noexcept { return problems_; }
    const std::vector<CheckResult>& accepted() const noexcept { return accepted_; }

private:
    std::vector<CheckResult> problems_;
    std::vector<CheckResult> accepted_;
};

}  // namespace hot_backup
