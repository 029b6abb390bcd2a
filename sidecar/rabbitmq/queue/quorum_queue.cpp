#include "sidecar/rabbitmq/queue/quorum_queue.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"
#include "sidecar/rabbitmq/queue/member_choice.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// Intact bytes with an unknown shape are unsupported, not corrupt.
template <class Decode>
auto decode_or_decline(const Decode& decode) {
    try {
        return decode();
    } catch (const Error& error) {
        throw UnsupportedQueue(error.what());
    }
}

// The state at the end of the log in an earlier backup.
struct EarlierReplay {
    fifo::State state;
    Digest last_entry;  // has the leader's time, so no other log has the same

    bool is_continued_by(const RaLog& log) const {
        return (!log.snapshot() || log.snapshot()->index < state.index) && log.has(state.index) &&
               checksum(log.read(state.index)) == last_entry;
    }
};

// Every entry counts: a member that is elected commits all that it has.
QuorumMessages replay_log(const RaLog& log, QuorumOrder order) {
    auto* cache = log.data().scan_cache();
    auto* kept = cache != nullptr
                     ? &cache->value_of<std::optional<EarlierReplay>>(log.directory() + "/config")
                     : nullptr;
    auto earlier = kept != nullptr ? std::exchange(*kept, std::nullopt) : std::nullopt;
    auto state =
        earlier && earlier->is_continued_by(log) ? std::move(earlier->state) : first_state(log);
    state.allows_shuffle = true;
    for (const auto last = log.last().second; state.index < last;) {
        const auto bytes = log.read(state.index + 1);
        decode_or_decline([&] {
            fifo::apply_entry(state, state.index + 1, erlang::TermView::of_message(bytes));
        });
    }
    QuorumMessages backlog(state);
    if (order == QuorumOrder::exact &&
        fifo::shuffle_among(state, backlog.indexes()) != fifo::Shuffle::none) {
        throw UnsupportedQueue(fifo::unknown_order);
    }
    if (kept != nullptr && log.has(state.index)) {
        const auto last_entry = checksum(log.read(state.index));
        *kept = EarlierReplay{std::move(state), last_entry};
    }
    return backlog;
}

// The annotations are the last element of a message container.
void append_annotated(erlang::TermView message, fifo::Annotations added, std::string& out) {
    const auto own = message[3];
    added.merge(fifo::decode_annotations(own));
    out.append(message.bytes().data(), own.bytes().data() + 1);
    append_big_endian(out, added.size(), 4);
    for (const auto& [key, value] : added) {
        out.append(key).append(value);
    }
}

class QuorumContents final : public QueueContents {
public:
    QuorumContents(RaLog log, QuorumOrder order)
        : log_(std::move(log)), backlog_(replay_log(log_, order)) {
        for (const auto index : backlog_.indexes()) {
            if (!log_.has(index)) {
                throw UnsupportedQueue("its log lacks message " + std::to_string(index));
            }
            counts_.stored_bytes += log_.locate(index).size;
        }
    }

    QueueCounts counts() const override { return counts_; }

    std::uint64_t index_size() const override { return log_.size(); }

    StoredMessage read(std::uint64_t position) override {
        return backlog_.message(position, log_.read(key(position)));
    }

    MessageLocation locate(std::uint64_t position) override {
        const auto index = backlog_.indexes().at(position);
        return backlog_.is_annotated(index) ? MessageLocation() : log_.locate(index);
    }

    std::uint64_t key(std::uint64_t position) const override {
        return backlog_.indexes().at(position);
    }

private:
    RaLog log_;
    QuorumMessages backlog_;
    QueueCounts counts_ = backlog_.counts();
};

}  // namespace

fifo::State first_state(const RaLog& log) {
    if (const auto& snapshot = log.snapshot()) {
        const auto bytes = log.read_snapshot();
        return decode_or_decline([&] {
            return fifo::decode_state(erlang::TermView::of_message(bytes),
                                      snapshot->machine_version, snapshot->index);
        });
    }
    return decode_or_decline(
        [&] { return fifo::initial_state(erlang::TermView::of_message(log.config())); });
}

PastState replay_until(fifo::State state, const MergedLog& log, std::int64_t time,
                       std::uint64_t last_index) {
    while (state.index < std::min(log.last_index(), last_index)) {
        if (!log.has(state.index + 1)) {
            return {std::move(state), false};
        }
        const auto entry = erlang::TermView::of_message(log.read(state.index + 1));
        if (const auto recorded = fifo::time_of(entry); recorded && *recorded >= time) {
            break;
        }
        if (fifo::is_deletion(entry)) {
            return {std::move(state), true, true};
        }
        decode_or_decline([&] { fifo::apply_entry(state, state.index + 1, entry); });
    }
    return {std::move(state), true};
}

void QuorumMessages::add_discarded(std::uint64_t index, const fifo::State& state) {
    backlog_.indexes.push_back(index);
    backlog_.delayed_begin = backlog_.dead_letters_begin = backlog_.indexes.size();
    if (const auto added = state.annotations.find(index); added != state.annotations.end()) {
        annotations_.insert(*added);
    }
}

QueueCounts QuorumMessages::counts() const {
    return {.messages = backlog_.indexes.size(),
            .dead_letters = backlog_.indexes.size() - backlog_.dead_letters_begin,
            .unacknowledged = backlog_.ready_begin};
}

StoredMessage QuorumMessages::message(std::uint64_t position, std::string_view entry) {
    const auto index = backlog_.indexes.at(position);
    const auto message = fifo::message_in(erlang::TermView::of_message(entry));
    term_.assign(1, erlang::version_byte);
    if (const auto added = annotations_.find(index);
        added != annotations_.end() && message.is_record("mc")) {
        append_annotated(message, added->second, term_);
    } else {
        term_ += message.bytes();
    }
    return {.bytes = term_,
            .state = position < backlog_.ready_begin          ? MessageState::unacknowledged
                     : position < backlog_.delayed_begin      ? MessageState::ready
                     : position < backlog_.dead_letters_begin ? MessageState::delayed
                                                              : MessageState::dead_letter,
            .expires = backlog_.expiries.find(position)};
}

std::vector<std::uint64_t> QuorumMessages::removed_by(fifo::State state, std::uint64_t index,
                                                      erlang::TermView entry) const {
    std::vector<std::uint64_t> kept;
    if (!fifo::is_deletion(entry)) {
        fifo::apply_entry(state, index, entry);
        kept = fifo::backlog_of(state).indexes;
        std::ranges::sort(kept);
    }
    std::vector<std::uint64_t> positions;
    for (std::uint64_t position = 0; position < indexes().size(); ++position) {
        if (!std::ranges::binary_search(kept, indexes()[position])) {
            positions.push_back(position);
        }
    }
    return positions;
}

fifo::Shuffle QuorumMessages::shuffle_at(const std::vector<std::uint64_t>& positions,
                                         const fifo::State& state) const {
    std::vector<std::uint64_t> selected;
    selected.reserve(positions.size());
    for (const auto position : positions) {
        selected.push_back(indexes()[position]);
    }
    return fifo::shuffle_among(state, selected);
}

std::uint64_t QuorumMessages::count_held(const std::vector<std::uint64_t>& positions) const {
    const auto first_ready = std::ranges::lower_bound(positions, backlog_.ready_begin);
    return static_cast<std::uint64_t>(first_ready - positions.begin());
}

std::unique_ptr<QueueContents> open_quorum_queue(std::span<RaSystem* const> nodes,
                                                 const std::string& vhost, const std::string& name,
                                                 QuorumOrder order) {
    MemberChoice members(nodes, vhost, name);
    std::exception_ptr first_failure;
    while (true) {
        try {
            auto log = members.next();
            if (!log) {
                break;
            }
            return std::make_unique<QuorumContents>(std::move(*log), order);
        } catch (const Error& error) {
            const bool is_unsupported = dynamic_cast<const UnsupportedQueue*>(&error) != nullptr;
            if (!is_unsupported && error.code() != ErrorCode::damaged) {
                throw;
            }
            first_failure = first_failure ? first_failure : std::current_exception();
        }
    }
    if (first_failure) {
        std::rethrow_exception(first_failure);
    }
    throw UnsupportedQueue("its log is not in the backup");
}

}  // namespace hot_backup
