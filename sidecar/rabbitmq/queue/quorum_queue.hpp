// Quorum queue reader: replays a member's log from its newest snapshot.
//
// The order is: messages that consumers held, oldest first; ready ones; delayed retries; dead
// letters that their target had not confirmed.
#pragma once

#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"

#include <memory>
#include <span>

namespace hot_backup {

// `any` also accepts a queue with shuffled messages, for a reader that looks up keys.
enum class QuorumOrder { exact, any };

// Reads the first member of MemberChoice whose log has no hole. It has every confirmed message if
// `nodes` include a majority of the members. Throws UnsupportedQueue, and Error damaged.
std::unique_ptr<QueueContents> open_quorum_queue(std::span<RaSystem* const> nodes,
                                                 const std::string& vhost, const std::string& name,
                                                 QuorumOrder order = QuorumOrder::exact);

// A queue's state after its entries before some time.
struct PastState {
    fifo::State state;
    bool is_exact = false;  // else the replay stopped at a hole
    bool is_deleted = false;
};

// The state before the first entry that the member needs. Errors as above.
fifo::State first_state(const RaLog& log);
// Continues `state` with the entries before `time`, in milliseconds since 1970, and up to
// `last_index`. Errors as above.
PastState replay_until(fifo::State state, const MergedLog& log, std::int64_t time,
                       std::uint64_t last_index = UINT64_MAX);

// The messages of a state.
class QuorumMessages {
public:
    explicit QuorumMessages(const fifo::State& state)
        : backlog_(fifo::backlog_of(state)), annotations_(state.annotations) {}
    QuorumMessages() = default;

    // Adds a message that has left `state`, as a ready one without a deadline. Only for an object
    // that began empty.
    void add_discarded(std::uint64_t index, const fifo::State& state);

    const std::vector<std::uint64_t>& indexes() const noexcept { return backlog_.indexes; }
    QueueCounts counts() const;
    bool is_annotated(std::uint64_t index) const { return annotations_.contains(index); }
    // `entry` is the log entry at indexes()[position]. The result is valid until the next call.
    StoredMessage message(std::uint64_t position, std::string_view entry);
    // The positions of the messages that a purge or a deletion at `index` takes from their state.
    std::vector<std::uint64_t> removed_by(fifo::State state, std::uint64_t index,
                                          erlang::TermView entry) const;
    // Both describe the messages at these ascending positions. Held ones come first.
    fifo::Shuffle shuffle_at(const std::vector<std::uint64_t>& positions,
                             const fifo::State& state) const;
    std::uint64_t count_held(const std::vector<std::uint64_t>& positions) const;

private:
    fifo::Backlog backlog_;
    std::map<std::uint64_t, fifo::Annotations> annotations_;
    std::string term_;
};

}  // namespace hot_backup
