// Pack alias: the name of a pack in a destination where another broker's pack has its own name.
// IDs are unique only within one repository. docs/internals/format.md, "Copies".
#pragma once

#include "sidecar/repository/repository.hpp"

#include <map>
#include <string>

namespace hot_backup {

// By the name in the source.
using PackAliases = std::map<std::string, std::string>;

// It has the ID of the pack, and a number that depends only on the arguments.
std::string pack_alias(const Repository& source, const std::string& pack);

// The source's pack that has this alias; `name` itself if there is none.
std::string pack_behind(const Repository& source, const std::string& name);

}  // namespace hot_backup
