// Discard replay: replays a quorum queue's log, and reports the discards that are recorded by the
// rule of discard.hpp. It uses only the entries and their times, so all members get the same
// result.
#pragma once

#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/undo/log/discard.hpp"

namespace hot_backup {

struct QuorumWindow {
    Timestamp opened = {};
    DiscardLimits limits = {};

    Timestamp end() const { return opened + discard_window(limits); }
    // A discard between the end and this time shows that the window has cut off an episode.
    Timestamp watched_until() const { return end() + std::chrono::hours(1); }
};
// By the index of the entry that opened each. The last one replaces the others.
using QuorumWindows = std::map<std::uint64_t, QuorumWindow>;

// What one entry has discarded for one cause. It has either messages or a `cut_off`.
struct DiscardStep {
    std::uint64_t index = 0;
    Discard discard;  // `first` is the entry's time
    std::span<const std::uint64_t> messages = {};
    const fifo::State* state = nullptr;  // after the entry; null if that is unknown
};

// Whether two steps belong into one record.
bool is_same_record(const Discard& one, const Discard& other);
void extend_record(Discard& record, const Discard& step);

struct DiscardReplayRequest {
    const MergedLog& log;
    // The entries whose discards are wanted.
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    // The state before `first`, or an earlier one.
    std::function<fifo::State()> start;
    // The snapshot with exactly this index, if any: the replay resumes there.
    std::function<std::optional<fifo::State>(std::uint64_t)> snapshot_at;
};

struct DiscardReplayResult {
    std::int64_t spare_returns = 0;  // after the last entry, as in fifo_dispatch.hpp
    // A window that had opened after this time might have covered a discard that none did.
    Timestamp routine_since = Timestamp::max();
    bool has_missed_change = false;  // a window would have opened in a hole of the log
    std::uint64_t last_unknown = 0;  // the last entry that was not replayed
};

// `windows` are those before the first entry, and get the later ones. An entry that cannot be
// replayed causes no Error, but a step without a state if it may have discarded messages.
DiscardReplayResult replay_discards(const DiscardReplayRequest& request, QuorumWindows& windows,
                                    const std::function<void(const DiscardStep&)>& consume);

DiscardLimits discard_limits_of(const fifo::Settings& settings);

}  // namespace hot_backup
