// Setup's choice of the runtime settings: the schedules, retention, locations and logs. It needs no
// broker. docs/reference/setup-rules.md, "What it sets".
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/setup/setup_plan.hpp"

namespace hot_backup {

// Error usage: a wish contradicts an existing setting.
SetupPlan choose_settings(const std::vector<MemberSettings>& members, const SetupWishes& wishes);

// Error usage: the plan begins continuous backups under object lock, and nobody has chosen that.
// `member` has the plan's settings, and `variables` are those of its environment.
void require_choice_under_lock(const SetupPlan& plan, const SetupWishes& wishes,
                               const MemberSettings& member, const StoreVariables& variables);

// The refusal of a wish that needs --replace.
Error already_set(const std::string& message);

}  // namespace hot_backup
