// Path variables: a path in rabbitmq.conf may contain $(NAME), whose value only the node knows. It
// reports the resolved path, and the backup records that under the name of the setting.
#pragma once

#include <string_view>

namespace hot_backup {

// $(<FILE) is not a variable.
inline bool has_path_variable(std::string_view path) {
    return path.contains("$(") && !path.starts_with("$(<");
}

}  // namespace hot_backup
