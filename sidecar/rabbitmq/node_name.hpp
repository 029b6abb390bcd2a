// Node name: NAME@HOST.
#pragma once

#include <string_view>

namespace hot_backup {

// "broker-1" of "rabbit@broker-1".
inline std::string_view host_of(std::string_view node) {
    return node.substr(node.find('@') + 1);
}

}  // namespace hot_backup
