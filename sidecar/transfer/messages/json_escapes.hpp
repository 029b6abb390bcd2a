// JSON escapes: resolves them in place, so that a search also matches across tokens and in
// truncated documents. A parser could do neither.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// Nothing unless the text starts like JSON and has a valid escape. Invalid escapes are kept.
std::optional<std::string> resolve_json_escapes(std::string_view text);

}  // namespace hot_backup
