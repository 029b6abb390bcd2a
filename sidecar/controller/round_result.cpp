#include "sidecar/controller/round_result.hpp"

#include <array>
#include <utility>

namespace hot_backup::controller {

const char* name_of(Step step) {
    constexpr std::array names{"hook", "space", "backup", "verify",
                               "copy", "prune", "drill",  "round"};
    return names.at(static_cast<std::size_t>(step));
}

Failure missing_result(const std::string& node) {
    return {node,
            Step::round,
            {.message = "the node did not finish its part of the round",
             .hint = "It may have been stopped. See its log, and run `rabbitmq-hot-backup "
                     "run-now`."}};
}

}  // namespace hot_backup::controller
