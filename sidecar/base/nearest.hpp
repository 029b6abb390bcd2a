// Name suggestions: finds the closest match for a mistyped name.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The known word that is closest to `word`; empty if none is similar.
std::string nearest(std::string_view word, const std::vector<std::string>& known);

}  // namespace hot_backup
