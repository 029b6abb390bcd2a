#include "sidecar/undo/events/withdrawals.hpp"

#include "sidecar/undo/events/queue_lives.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::minutes withdrawal_pause{1};

struct TakenEntries {
    Withdrawal::Way way = Withdrawal::Way::get;
    std::uint64_t position = 0;  // of the command that took the first one
    Timestamp first;
    Timestamp last;
    fifo::Entries entries = {};
    std::vector<ResultGap> gaps = {};
};

// Replays the log, and follows the consumers that are a basic.get or a shovel.
class WithdrawalScan {
public:
    // The later backup, whose time is `end`, has this life.
    WithdrawalScan(const QueueLife& life, Timestamp end)
        : life_(life), end_(end), state_(life.oldest_state()) {}

    std::vector<TakenEntries> run() {
        replay(false);
        const auto& snapshot = life_.after->snapshot();
        if (snapshot && snapshot->index > state_.index) {
            state_ = first_state(*life_.after);
            replay(true);
        }
        if (auto* moved = last_of(Withdrawal::Way::shovel); moved != nullptr && has_shovel()) {
            moved->gaps.push_back({moved->last, std::max(moved->last, end_),
                                   "the shovel was still consuming, and may have taken more"});
        }
        return std::move(taken_);
    }

private:
    // Continues up to the next hole.
    void replay(bool follows_hole) {
        std::optional<Timestamp> start;
        while (life_.entries.has(state_.index + 1)) {
            apply(life_.entry(state_.index + 1));
            start = start.value_or(from_raft_time(state_.now));
        }
        if (follows_hole && start) {
            note_hole(*start);
        }
        if (state_.index < life_.entries.last_index()) {
            note_hole(from_raft_time(state_.now));
        }
    }

    void note_hole(Timestamp edge) {
        for (auto& taken : taken_) {
            if (taken.first - withdrawal_pause < edge && edge < taken.last + withdrawal_pause) {
                taken.gaps.push_back(
                    {edge, edge, "its Raft log has a hole, in which more may have been taken"});
            }
        }
    }

    void apply(erlang::TermView entry) {
        const bool is_command = entry.is_record("$usr");
        if (is_command && (entry[2].is_record("settle") || entry[2].is_record("discard"))) {
            note_answer(entry);
        } else if (is_command && entry[2].is_record("checkout")) {
            note_checkout(entry[2]);
        }
        fifo::apply_entry(state_, state_.index + 1, entry);
        if (const auto fetched = std::exchange(state_.fetched, std::nullopt)) {
            add(Withdrawal::Way::get, *fetched, state_.index, entry);
        }
    }

    // `{checkout, Id, Spec, Meta}`. Move messages connects inside the broker, without a user.
    void note_checkout(erlang::TermView command) {
        const auto spec = command[2];
        if (spec.is_record("dequeue")) {
            if (!spec[1].is_atom("settled")) {
                takers_[fifo::decode_consumer_id(command[1])] = Withdrawal::Way::get;
            }
        } else if (spec.type() == erlang::TermView::Type::tuple) {
            const auto user = command[3].find("username");
            if (user && user->type() == erlang::TermView::Type::binary &&
                user->binary() == "none") {
                takers_[fifo::decode_consumer_id(command[1])] = Withdrawal::Way::shovel;
            }
        }
    }

    // `{settle, Key, Ids}` or `{discard, Key, Ids}`, before it is applied.
    void note_answer(erlang::TermView entry) {
        const auto found = state_.consumers.find(fifo::decode_consumer_key(entry[2][1]));
        if (found == state_.consumers.end()) {
            return;
        }
        const auto& consumer = found->second;
        const auto taker = takers_.find(consumer.subscription.id);
        if (taker == takers_.end()) {
            return;
        }
        std::set<std::int64_t> ids;
        entry[2][2].for_each([&](erlang::TermView id) { ids.insert(id.integer()); });
        for (const auto id : ids) {
            if (consumer.deliveries.contains(id)) {
                add(taker->second, consumer.deliveries.at(id).entry, state_.index + 1, entry);
            }
        }
        if (taker->second == Withdrawal::Way::get) {
            takers_.erase(taker);
        }
    }

    void add(Withdrawal::Way way, const fifo::Entry& message, std::uint64_t index,
             erlang::TermView entry) {
        if (index <= life_.last_index_before()) {
            return;
        }
        const auto time = from_raft_time(fifo::time_of_command(entry));
        auto* taken = last_of(way);
        if (taken == nullptr || time - taken->last >= withdrawal_pause) {
            taken = &taken_.emplace_back(TakenEntries{way, index, time, time});
        }
        taken->last = time;
        taken->entries.push_back(message);
    }

    TakenEntries* last_of(Withdrawal::Way way) {
        const auto last = std::find_if(taken_.rbegin(), taken_.rend(),
                                       [&](const TakenEntries& one) { return one.way == way; });
        return last == taken_.rend() ? nullptr : &*last;
    }

    bool has_shovel() const {
        return std::ranges::any_of(state_.consumers, [&](const auto& one) {
            const auto taker = takers_.find(one.second.subscription.id);
            return taker != takers_.end() && taker->second == Withdrawal::Way::shovel;
        });
    }

    const QueueLife& life_;
    Timestamp end_;
    fifo::State state_;
    std::map<fifo::ConsumerId, Withdrawal::Way> takers_;
    std::vector<TakenEntries> taken_;
};

RemovalEvent withdrawal_event(const BackupInterval& interval,
                              const std::shared_ptr<QueueLife>& life, const TakenEntries& taken) {
    fifo::State only_taken;
    only_taken.returned = taken.entries;
    const auto removed = std::make_shared<RemovedEntries>(
        RemovedEntries{life, QuorumMessages(only_taken), interval.later->files().version()});
    for (std::size_t position = 0; position < taken.entries.size(); ++position) {
        if (life->entries.has(taken.entries[position].index)) {
            removed->positions.push_back(position);
        }
    }
    auto event = interval.recorded(RemovalEvent::Kind::withdrawal, QueueType::quorum, taken.first,
                                   taken.position);
    event.messages = taken.entries.size();
    event.locate = locate_entries(interval, taken.first, removed, taken.entries.size(), taken.gaps);
    return event;
}

}  // namespace

std::vector<Withdrawal> find_withdrawals(BackupChain& chain, std::size_t backup,
                                         const QueueName& queue) {
    const auto later = chain.open(backup);
    if (!later->files().has_type(queue, QueueType::quorum) || !later->files().has_members(queue)) {
        return {};
    }
    const auto earlier = backup > 0 ? open_if_readable(chain, backup - 1) : nullptr;
    const BackupInterval interval{chain,  queue,   earlier ? backup - 1 : backup,
                                  backup, earlier, later};
    std::vector<Withdrawal> withdrawals;
    for (const auto& life : assemble_lives(interval)) {
        if (!life->after) {
            continue;
        }
        for (const auto& taken : WithdrawalScan(*life, interval.to()).run()) {
            withdrawals.push_back({taken.way, withdrawal_event(interval, life, taken)});
        }
    }
    std::ranges::reverse(withdrawals);
    return withdrawals;
}

std::optional<RemovalEvent> find_withdrawal(BackupChain& chain, const QueueName& queue,
                                            const std::string& id, Timestamp since) try {
    for (auto index = chain.ids().size();
         index-- > 0 && chain.open(index)->set().instant > since;) {
        for (auto& withdrawal : find_withdrawals(chain, index, queue)) {
            if (withdrawal.event.id() == id) {
                return std::move(withdrawal.event);
            }
        }
    }
    return std::nullopt;
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return std::nullopt;
}

}  // namespace hot_backup
