#include "sidecar/undo/log/outline_proof.hpp"

#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"
#include "sidecar/undo/log/discard_replay.hpp"
#include "sidecar/undo/log/undo_table.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

const MemberOutline* find_outlined_member(const RaftOutline& outline, const std::string& uid) {
    const auto member = outline.members.find(uid);
    const bool is_known = outline.is_complete && member != outline.members.end() &&
                          !member->second.has_unexamined_end;
    return is_known ? &member->second : nullptr;
}

}  // namespace

std::optional<OutlinedMember> OutlinedMember::of(const OutlinedNode& earlier,
                                                 const OutlinedNode& later,
                                                 const QueueName& queue) {
    const auto uid = later.system.uid_of(queue.vhost, queue.name);
    if (!uid || earlier.outline.origin != later.outline.origin) {
        return std::nullopt;
    }
    const auto* before = find_outlined_member(earlier.outline, *uid);
    OutlinedMember member;
    member.after_ = find_outlined_member(later.outline, *uid);
    if (before == nullptr || member.after_ == nullptr) {
        return std::nullopt;
    }
    member.queue_ = queue;
    member.earlier_ = &earlier.system;
    member.later_ = &later.system;
    member.from_ = earlier.instant - clock_tolerance;
    member.start_ = earlier.system.last_index(*uid, before->last);
    member.end_ = later.system.last_index(*uid, member.after_->last);
    return member;
}

OutlineProof OutlinedMember::proof() const {
    if (end_ < start_ || after_->last_notable > start_) {
        return OutlineProof::none;
    }
    const bool has_all_entries = after_->complete_after <= start_ && after_->last == end_;
    return end_ == start_ || has_all_entries ? OutlineProof::no_event
                                             : OutlineProof::no_surviving_event;
}

// A length limit or a TTL causes an event only in the window after a change. The delivery
// limit needs more returns than the last snapshot, or an empty queue, has to spare.
bool OutlinedMember::has_no_discard(std::uint64_t empty_at) const {
    if (end_ == start_) {
        return true;
    }
    const QuorumWindow longest{after_->examined_since, {.ttl = UINT64_MAX}};
    const bool may_be_watched = from_ <= longest.watched_until();
    const bool has_returns = after_->last_return() > start_;
    if (from_ <= after_->watched_until || (may_be_watched && after_->last_expiry > start_)) {
        return false;
    }
    if (!may_be_watched && !has_returns) {
        return true;
    }
    // After a hole, a replay resumes at the snapshot of the later backup.
    const bool follows_hole = after_->hole_end > start_ && after_->return_before_hole <= start_;
    auto* system = follows_hole ? later_ : earlier_;
    const auto log = system->open(queue_.vhost, queue_.name, RaSystem::Part::snapshot);
    if (!log) {
        return false;
    }
    auto state = first_state(*log);
    const bool has_same_limits = state.index >= std::max(after_->last_notable, after_->hole_end);
    if (has_same_limits && state.index < empty_at && empty_at <= start_) {
        fifo::State empty;
        empty.index = empty_at;
        empty.settings = state.settings;
        state = std::move(empty);
    }
    const auto limits = discard_limits_of(state.settings);
    const bool has_limits = limits.max_length || limits.max_bytes || limits.ttl;
    if (state.index < after_->counted_after || (may_be_watched && has_limits)) {
        return false;
    }
    const auto returns = std::ranges::count_if(
        after_->returns, [&](std::uint64_t index) { return index > state.index; });
    return !has_returns || returns <= fifo::spare_returns(state);
}

bool OutlinedMember::may_have_held_dead_letters() const {
    const auto log = earlier_->open(queue_.vhost, queue_.name, RaSystem::Part::snapshot);
    return !log || log->stale_until() < after_->last_notable ||
           first_state(*log).settings.at_least_once;
}

}  // namespace hot_backup
