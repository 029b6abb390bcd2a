#include "sidecar/rabbitmq/queue/merged_log.hpp"

#include <algorithm>

namespace hot_backup {

void MergedLog::add(std::shared_ptr<const MemberLog> member) {
    const auto place =
        std::ranges::upper_bound(members_, member->last(), std::greater(), &MemberLog::last);
    members_.insert(place, std::move(member));
    newest_index_ = members_.front()->last().second;
}

// The newest log decides where it can. Elsewhere, any member may have an entry that a later leader
// replaced.
const MemberLog* MergedLog::holder_of(std::uint64_t index) const {
    if (members_.empty() || index > newest_index_) {
        return nullptr;
    }
    if (const auto& newest = *members_.front(); index > newest.stale_until() && newest.has(index)) {
        return &newest;
    }
    const MemberLog* holder = nullptr;
    for (const auto& member : members_) {
        if (member->has(index) &&
            (holder == nullptr || member->term_of(index) > holder->term_of(index))) {
            holder = member.get();
        }
    }
    return holder;
}

std::optional<std::uint64_t> MergedLog::index_after(std::uint64_t index) const {
    if (index >= newest_index_) {
        return std::nullopt;
    }
    if (has(index + 1)) {
        return index + 1;
    }
    auto next = UINT64_MAX;
    for (const auto& member : members_) {
        next = std::min(next, member->index_after(index));
    }
    return has(next) ? std::optional(next) : std::nullopt;
}

bool MergedLog::is_complete_after(std::uint64_t index) const {
    while (index < last_index() && has(index + 1)) {
        ++index;
    }
    return index >= last_index();
}

}  // namespace hot_backup
