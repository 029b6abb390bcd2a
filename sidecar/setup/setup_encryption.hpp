// Encryption's share of the setup plan: which setting gets the key, and the choice to do without
// one. docs/reference/setup-rules.md, "Encryption".
#pragma once

#include "sidecar/setup/setup_plan.hpp"

namespace hot_backup {

// The setting of the key that some member has or must have. Empty if there is none. A wished key is
// compared with that one, so it never takes its place by way of the other setting.
std::string existing_key_setting(const std::vector<MemberSettings>& members);

// Records or withdraws the setting `unencrypted`. Call it when the locations and the local settings
// are planned. Returns whether the storage tests must ignore an earlier choice.
bool choose_unencrypted(const std::vector<MemberSettings>& members, const SetupWishes& wishes,
                        SetupPlan& plan);

// What to do about a location that needs a key.
std::string encryption_hint(const SetupWishes& wishes);

}  // namespace hot_backup
