#include "sidecar/contents/replay/stream_copies.hpp"

namespace hot_backup {

StreamCopies::Match StreamCopies::add(const StableIdentity& message) {
    const auto with = [&](std::uint64_t last) {
        return Digests{message.high, message.low ^ message.sender, last};
    };
    const bool has_id = message.body.has_value();
    const auto exact = with(has_id ? *message.body : message.route);
    if (earlier_.claim(exact) != nullptr) {
        return has_id ? Match::by_id : Match::by_content;
    }
    if ((has_id || message.route == direct_route_) &&
        earlier_.claim(with(0), with(UINT64_MAX)) != nullptr) {
        return has_id ? Match::by_id_with_other_body : Match::by_content;
    }
    all_.push_back(exact);
    return Match::none;
}

}  // namespace hot_backup
