// The options of `history`.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <optional>
#include <string>

namespace hot_backup {

struct HistoryArguments {
    std::string queue;  // NAME or VHOST/NAME; with `vhost`, NAME
    std::optional<std::string> vhost;
    bool deleted = false;
    std::optional<Timestamp> since;
    std::optional<Timestamp> until;
    std::string identity;  // empty: any
    bool exact = false;    // no budget
};

}  // namespace hot_backup
