// What is wrong with a command line that the parser does not take, in words for somebody who has
// mistyped or guessed.
#pragma once

#include "sidecar/base/error.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct KnownOption {
    std::string name;  // with its dashes
    bool takes_value = false;
};

struct KnownCommand {
    std::string name;
    std::vector<KnownOption> options;
};

// `words`: the command line without the program. `reason`: the parser's, for what is not a matter
// of unknown names.
Error usage_error(const std::vector<KnownCommand>& commands, const std::vector<std::string>& words,
                  const std::string& reason);

}  // namespace hot_backup
