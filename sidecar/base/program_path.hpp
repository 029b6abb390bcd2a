// Program paths: which commands a shell finds here, so that the printed ones work.
#pragma once

#include <string>
#include <string_view>

namespace hot_backup {

bool is_in_path(std::string_view program);

// If this program is not in PATH, as in a pod, gives its full path to each command in a hint. A
// command starts the text, or follows a backquote, an indentation, a colon, "see", "&&" or "sudo".
std::string with_program_path(std::string_view text);

}  // namespace hot_backup
