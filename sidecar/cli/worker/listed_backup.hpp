// Listed backup: a line of `list --json`, with the fields that requests filter by or chart.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

using UnixMilliseconds = std::chrono::sys_time<std::chrono::milliseconds>;

struct ListedCheck {
    UnixMilliseconds time;
    std::string outcome;
    bool has_findings = false;
};

struct ListedBackup {
    explicit ListedBackup(const Json& object, std::string_view text);

    // It protects the node's present data.
    bool is_own() const { return relation == "own" || relation == "inherited"; }
    // The node's retention applies to it.
    bool is_managed() const { return relation == "own" || relation == "without_node"; }
    bool is_readable() const { return instant.has_value(); }
    bool is_intact() const { return verified && verified->outcome == "intact"; }
    bool has_failed_verification() const { return verified && !is_intact(); }
    // As the HTTP API has it.
    Json to_json() const;

    std::string line;
    std::string id;
    std::vector<std::string> tags;
    bool is_protected = false;
    std::string protection_reason;

    // An unreadable backup has none of the following.
    std::optional<UnixMilliseconds> instant;
    std::string instant_text;
    std::uint64_t bytes = 0;
    std::uint64_t new_bytes = 0;  // of the parts in this repository
    std::optional<std::uint64_t> pause_us;
    std::optional<std::uint64_t> messages;
    std::optional<ListedCheck> verified;
    std::optional<ListedCheck> booted;
    bool is_of_cluster = false;
    bool can_boot = false;  // parts in other repositories are read through their nodes

    // From the assessment of the whole repository.
    std::string relation;
    bool only_by_id = false;
};

template <class Value>
Json or_null(const std::optional<Value>& value) {
    return value ? Json(*value) : Json();
}

}  // namespace hot_backup
