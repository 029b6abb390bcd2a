// Check: tests everything that backups depend on, from the node to the age of the last one.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/diagnostics/check_result.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace hot_backup {

struct CheckRequest {
    std::optional<std::string> repository;  // none: the node's
    std::string node;
    NodeCredentials credentials;
    bool node_given = false;                      // false: `node` is only a default
    bool offline = false;                         // do not contact the node
    std::optional<std::chrono::seconds> max_age;  // none: derived from the schedule
    std::optional<std::string> rabbitmq_home;  // parses the configuration; none: the installed one
};

// Reports each item as soon as it is known, and returns the outcome. Only an interruption is
// thrown.
OrderedJson check_setup(const CheckRequest& request, const CheckListener& listener);

}  // namespace hot_backup
