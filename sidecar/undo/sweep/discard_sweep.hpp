// Discard sweep: the part of a sweep that records what quorum queues have discarded.
//
// A replay begins at a snapshot, so its cost depends on the backlog, not on the new entries. The
// WAL watch therefore only notes the first entry that may have discarded something. The replay
// waits until a backup needs its result, or until the spool would let go of entries.
#pragma once

#include "sidecar/undo/sweep/discard_journal.hpp"
#include "sidecar/undo/sweep/linked_ra_system.hpp"

namespace hot_backup {

class DiscardSweep {
public:
    // All outlive it.
    DiscardSweep(const SweepRequest& request, const UndoSpool& spool, MemberLinks& links,
                 RaftProgress& progress);

    // The disk space that discards take.
    std::uint64_t spooled() const noexcept { return spooled_; }
    // The members whose replay cannot wait.
    std::set<std::string> due_members() const;
    // `system` has those members. `room` is the disk space that purges and deletions have left.
    // Error failed: the spool cannot be written.
    void run(LinkedRaSystem& system, std::uint64_t room);

private:
    bool seals() const { return request_.seal != Timestamp() && request_.seal != progress_.sealed; }
    DiscardJournal open_journal(const std::string& uid, std::uint64_t from_index);
    void replay(LinkedRaSystem& system, const std::string& uid);
    void write_step(LoggedRemoval removal, const DiscardStep& step, const MergedLog& log,
                    DiscardJournal& journal);
    bool write_bodies(const DiscardStep& step, const MergedLog& log, DiscardJournal& journal) const;
    void seal();

    const SweepRequest& request_;
    const UndoCursor& cursor_;
    MemberLinks& links_;
    RaftProgress& progress_;
    std::uint64_t spooled_ = 0;
    std::uint64_t bound_ = 0;
    std::vector<Discard> overflowed_;  // the current member's records that were cut off
};

}  // namespace hot_backup
