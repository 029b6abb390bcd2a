// Check result: the outcome of one item of the setup check.
#pragma once

#include <string>

namespace hot_backup {

struct CheckResult {
    // `skipped`: it does not apply, or depends on an item that has failed.
    enum Status { ok, warning, failed, skipped };
    Status status = ok;
    std::string message;
    std::string fix = {};
};

}  // namespace hot_backup
