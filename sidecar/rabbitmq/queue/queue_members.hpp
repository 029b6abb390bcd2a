// Queue members: whether the nodes of a backup suffice to read a queue, from its files or booted.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace hot_backup {

// Only a majority of the members is certain to have every confirmed message.
inline bool is_majority(std::size_t present, std::size_t members) {
    return 2 * present > members;
}

inline Error too_few_members(std::vector<std::string> members) {
    std::ranges::sort(members);
    return {ErrorCode::failed,
            "too few of its nodes are in the backup (" + joined(members, ", ") + ")",
            "Use a backup that includes those nodes."};
}

}  // namespace hot_backup
