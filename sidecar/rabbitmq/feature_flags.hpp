// Feature flags file: the list of a node's enabled flags, which tells its release series and its
// metadata store.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"

#include <optional>
#include <string_view>

namespace hot_backup {

struct FeatureFlags {
    bool khepri = false;
    std::optional<RabbitmqVersion> series = {};  // of the newest flag that a release introduced
};

// Nothing if the text is damaged. The file has no checksum, so besides its syntax this checks that
// no flag that matters is misspelled, and that no known release is skipped.
std::optional<FeatureFlags> parse_feature_flags(std::string_view text);

}  // namespace hot_backup
