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
    bool key_given = false;                       // that key is tested, and not the node's
    bool offline = false;                         // do not contact the node
    std::optional<std::chrono::seconds> max_age;  // none: derived from the schedule
    std::optional<std::string> rabbitmq_home;  // parses the configuration; none: the installed one
};

// Reports each item, and returns the outcome. Only an interruption is thrown. If it can, the node
// tests its own storage, because its user, variables and mounts may differ from the caller's.
OrderedJson check_setup(const CheckRequest& request, const CheckListener& listener);

// That test, for rabbit_hot_backup_protection:check/1. Returns the `report` for check_setup(), and
// what the plugin should remember: `copy_facts`, the `remaining_copy` if its last one is gone, and
// whether the newest backup is `unreadable`. Empty if the caller has to do the test.
OrderedJson check_as_node(const Json& request);

}  // namespace hot_backup
