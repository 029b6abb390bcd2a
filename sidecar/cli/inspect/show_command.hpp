// The options of `show`.
#pragma once

#include "sidecar/cli/invocation.hpp"
#include "sidecar/cli/pagination.hpp"

namespace hot_backup {

// Selects the entries to show, and how the messages of queues are counted.
struct ViewArguments {
    std::optional<std::string> vhost = {};  // none: all
    PageArguments page = {};
    bool exact = false;  // count without a read budget
};

struct ShowArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    ViewArguments view;
    std::string part;  // a node of a cluster backup
    bool all = false;
    bool files = false;
    std::vector<std::string> without;  // "queues", "files"
    std::string list;                  // the list to print instead of the description
};

}  // namespace hot_backup
