#include "sidecar/rabbitmq/khepri_members.hpp"

#include <algorithm>

namespace hot_backup {

void KhepriMemberScanner::scan(std::string_view piece) {
    // A tuple of two, the store's name, and the tag of a second atom. Every Erlang that runs Khepri
    // writes these atoms as SMALL_ATOM_UTF8_EXT: 'w', one byte of length, the text.
    constexpr std::string_view prefix = "h\x02w\x11rabbitmq_metadataw";
    constexpr std::size_t longest_member = prefix.size() + 1 + 255;

    unscanned_ += piece;
    for (auto at = unscanned_.find(prefix); at != std::string::npos;
         at = unscanned_.find(prefix, at + 1)) {
        const auto atom = std::string_view(unscanned_).substr(at + prefix.size());
        if (atom.empty()) {
            break;
        }
        const std::size_t length = static_cast<unsigned char>(atom.front());
        const auto node = atom.substr(1, length);
        if (node.size() == length && node.contains('@')) {
            nodes_.emplace(node);
        }
    }
    // The end may hold the beginning of a member.
    unscanned_.erase(0, unscanned_.size() - std::min(unscanned_.size(), longest_member));
}

}  // namespace hot_backup
