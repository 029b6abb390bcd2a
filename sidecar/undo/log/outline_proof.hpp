// Outline proof: what the Raft outlines of two backups prove about one member of a quorum queue in
// the time between them. It reads at most one snapshot, and no entry.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/undo/log/raft_outline.hpp"

namespace hot_backup {

// In ascending strength.
enum class OutlineProof {
    none,
    no_surviving_event,  // a replay would find no event, but perhaps a hole
    no_event,
};

struct OutlinedNode {
    const RaftOutline& outline;
    RaSystem& system;
    Timestamp instant;
};

class OutlinedMember {
public:
    // Nothing if the outlines do not describe the same member. Throws like RaSystem::open().
    static std::optional<OutlinedMember> of(const OutlinedNode& earlier, const OutlinedNode& later,
                                            const QueueName& queue);

    // Its last index in the earlier backup.
    std::uint64_t start() const noexcept { return start_; }
    // The term and index of its last entry in the later backup.
    std::pair<std::uint64_t, std::uint64_t> last() const { return {after_->term, end_}; }
    // This holds only if has_no_discard() does too.
    OutlineProof proof() const;
    // Both throw like first_state(). `empty_at`: an index after which the queue had no message.
    bool has_no_discard(std::uint64_t empty_at = 0) const;
    bool may_have_held_dead_letters() const;

private:
    OutlinedMember() = default;

    QueueName queue_;
    RaSystem* earlier_ = nullptr;
    RaSystem* later_ = nullptr;
    const MemberOutline* after_ = nullptr;
    Timestamp from_;
    // Its last index in each backup.
    std::uint64_t start_ = 0;
    std::uint64_t end_ = 0;
};

}  // namespace hot_backup
