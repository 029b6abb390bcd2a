#include "sidecar/undo/sweep/member_replay.hpp"

#include "sidecar/base/interrupt.hpp"

#include <utility>

namespace hot_backup {

const fifo::State& MemberReplay::state_before(std::uint64_t index) {
    using erlang::TermView;
    if (log_.members() == 0) {
        log_.add(std::make_shared<RaLog>(system_.open_log(uid_)));
    }
    auto start = std::exchange(state_, std::nullopt);
    if (auto newer = system_.state_between(uid_, start ? start->index + 1 : 0, index)) {
        start = std::move(newer);
    } else if (!start) {
        start = fifo::initial_state(TermView::of_message(config_));
    }
    start->allows_shuffle = true;
    const auto& state =
        state_.emplace(replay_until(std::move(*start), log_, fifo::never, index - 1).state);
    if (state.index + 1 != index || !log_.has(index)) {
        throw Error(ErrorCode::failed,
                    "its Raft log lacked entry " + std::to_string(state.index + 1));
    }
    return state;
}

bool MemberReplay::write_removal(LoggedRemoval removal, Timestamp new_since, std::uint64_t room,
                                 SpoolReplacement& file) {
    const auto& state = state_before(removal.position);
    QuorumMessages backlog(state);
    const auto entry = erlang::TermView::of_message(log_.read(removal.position));
    const auto positions = backlog.removed_by(state, removal.position, entry);
    removal.is_deletion = fifo::is_deletion(entry);
    removal.is_expiry = fifo::is_expiry(state, entry);
    removal.messages = positions.size();
    RemovalHead head{std::move(removal)};
    head.declaration = head.removal.is_deletion ? declaration_ : "";
    head.shuffle = backlog.shuffle_at(positions, state);
    const auto held = backlog.count_held(positions);
    head.held = {held, held};
    for (const auto position : positions) {
        const auto index = backlog.indexes()[position];
        if (head.keys.empty() || head.keys.back().end != index) {
            head.keys.push_back({index, index});
        }
        ++head.keys.back().end;
    }
    file.append(encode_removal_head(head));
    for (const auto position : positions) {
        throw_if_interrupted();
        const auto index = backlog.indexes()[position];
        if (!log_.has(index)) {
            continue;
        }
        const auto bytes = log_.read(index);
        const auto entered =
            from_raft_time(fifo::time_of_command(erlang::TermView::of_message(bytes)));
        const bool is_in_backup = entered < new_since && !backlog.is_annotated(index);
        if (!is_in_backup && file.size() + bytes.size() <= room) {
            const auto stored = backlog.message(position, bytes);
            const auto expires = static_cast<std::int64_t>(stored.expires.value_or(0));
            file.append(encode_undo_entry({index, from_raft_time(expires), stored.bytes}));
        }
    }
    return head.removal.is_deletion || !positions.empty();
}

}  // namespace hot_backup
