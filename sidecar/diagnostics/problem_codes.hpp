// Problem codes: every code of the verdict, and for how long an administrator can accept it.
// docs/reference/status.md, "Codes".
#pragma once

#include "sidecar/diagnostics/check_result.hpp"

#include <map>

namespace hot_backup {

// A choice is accepted permanently. An outage is accepted until rabbit_hot_backup_acceptance finds
// it resolved, and removes its code from the setting.
enum class Acceptance { never, until_resolved, permanent };

const char* name_of(Acceptance acceptance);

const std::map<std::string, Acceptance>& problem_codes();

// A failure is never accepted, whatever its code.
Acceptance acceptance_of(const CheckResult& problem);

// What a value of hot_backup.accepted_warnings contains besides choices.
struct AcceptedCodes {
    std::vector<std::string> outages;
    std::vector<std::string> warnings;  // one for each code that has no effect
};

AcceptedCodes classify_accepted_codes(const std::string& setting);

}  // namespace hot_backup
