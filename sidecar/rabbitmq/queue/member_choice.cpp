#include "sidecar/rabbitmq/queue/member_choice.hpp"

#include <algorithm>

namespace hot_backup {

MemberChoice::MemberChoice(std::span<RaSystem* const> nodes, const std::string& vhost,
                           const std::string& name)
    : vhost_(vhost), name_(name) {
    if (nodes.size() == 1) {
        only_ = nodes.front()->open(vhost, name);
        return;
    }
    for (auto* node : nodes) {
        if (auto log = node->open(vhost, name, RaSystem::Part::end)) {
            members_.push_back({node, log->last()});
            if (!newest_end_ || log->last() > newest_end_->last()) {
                newest_end_ = std::move(log);
            }
        }
    }
}

std::optional<RaLog> MemberChoice::next() {
    while (next_ < members_.size()) {
        const auto& member = members_[next_++];
        if (newest_end_->continues(member.last)) {
            auto log = member.node->open(vhost_, name_);
            log->append(*newest_end_);
            return log;
        }
    }
    return std::exchange(only_, std::nullopt);
}

}  // namespace hot_backup
