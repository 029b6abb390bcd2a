// Option tasks: how the help groups options, and which of them the short help shows.
#pragma once

#include "sidecar/cli/parsing/command_tree.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct OptionSection {
    std::string title;
    std::vector<KnownOption> options;
};

// Every option is in exactly one section. None is empty.
std::vector<OptionSection> sections_of(const KnownCommand& command);

// Its own options, the most commonly needed first.
std::vector<KnownOption> options_by_importance(const KnownCommand& command);

}  // namespace hot_backup
