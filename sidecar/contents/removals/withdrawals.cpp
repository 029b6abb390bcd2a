#include "sidecar/contents/removals/withdrawals.hpp"

#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::minutes withdrawal_pause{1};

// The Raft log of a queue that the later of two backups has.
struct ContinuedLog {
    std::shared_ptr<LoggedBackup> earlier;  // the other members refer to the files of both
    std::shared_ptr<LoggedBackup> later;
    std::shared_ptr<RaLog> before = {};  // null: the earlier backup lacks this log
    std::shared_ptr<RaLog> after = {};
    MergedLog entries = {};
};

std::shared_ptr<ContinuedLog> open_continued_log(BackupChain& chain, std::size_t backup,
                                                 const QueueName& queue) {
    auto log = std::make_shared<ContinuedLog>(ContinuedLog{
        backup > 0 ? open_if_readable(chain, backup - 1) : nullptr, chain.open(backup)});
    auto& files = log->later->files();
    auto after = files.has_members(queue) ? files.open_newest_log(queue) : std::nullopt;
    if (!after) {
        return nullptr;
    }
    log->after = std::make_shared<RaLog>(std::move(*after));
    const auto uids = files.member_uids(queue);
    for (auto& member : files.open_logs(uids)) {
        log->entries.add(std::make_shared<RaLog>(std::move(member)));
    }
    for (const auto& member : log->later->logs_of(queue, true)) {
        const auto& sliced = member.entries->log();
        if (uids.contains(sliced.id) && !sliced.blocks.empty()) {
            log->entries.add(member.entries);
        }
    }
    const auto timeline = [](const LoggedBackup& one) {
        return one.set().with_metadata().summary.identity.timeline;
    };
    if (log->earlier && timeline(*log->earlier) == timeline(*log->later)) {
        auto before = log->earlier->files().open_newest_log(queue);
        if (before && uids.contains(Path(before->directory()).filename())) {
            log->before = std::make_shared<RaLog>(std::move(*before));
            log->entries.add(log->before);
        }
    }
    return log;
}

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
    explicit WithdrawalScan(const ContinuedLog& log)
        : log_(log),
          old_entries_(log.before ? log.before->last().second : 0),
          state_(first_state(log.before ? *log.before : *log.after)) {}

    std::vector<TakenEntries> run() {
        replay(state_.index > old_entries_);
        const auto& snapshot = log_.after->snapshot();
        if (snapshot && snapshot->index > state_.index) {
            state_ = first_state(*log_.after);
            replay(true);
        }
        if (auto* moved = last_of(Withdrawal::Way::shovel); moved != nullptr && has_shovel()) {
            moved->gaps.push_back({moved->last, std::max(moved->last, log_.later->set().instant),
                                   "the shovel was still consuming, and may have taken more"});
        }
        return std::move(taken_);
    }

private:
    // Continues up to the next hole.
    void replay(bool follows_hole) {
        std::optional<Timestamp> start;
        while (log_.entries.has(state_.index + 1)) {
            apply(erlang::TermView::of_message(log_.entries.read(state_.index + 1)));
            start = start.value_or(from_raft_time(state_.now));
        }
        if (follows_hole && start) {
            note_hole(*start);
        }
        if (state_.index < log_.entries.last_index()) {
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
        if (index <= old_entries_) {
            return;
        }
        const auto time = from_raft_time(fifo::time_of(entry));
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

    const ContinuedLog& log_;
    std::uint64_t old_entries_;  // the last index in the earlier backup
    fifo::State state_;
    std::map<fifo::ConsumerId, Withdrawal::Way> takers_;
    std::vector<TakenEntries> taken_;
};

class WithdrawnMessages final : public MessageSource {
public:
    WithdrawnMessages(std::shared_ptr<ContinuedLog> log, QuorumMessages messages)
        : log_(std::move(log)),
          messages_(std::move(messages)),
          version_(log_->later->files().version()) {}

    std::optional<Message> next() override {
        if (next_ == messages_.indexes().size()) {
            return std::nullopt;
        }
        const auto entry = log_->entries.read(messages_.indexes()[next_]);
        const auto stored = messages_.message(next_++, entry);
        auto message = message_of_term(stored.bytes, version_);
        message.expires = stored.expires;
        return message;
    }
    WorkDone work_done() const override {
        return WorkDone::messages(next_, messages_.indexes().size());
    }

private:
    std::shared_ptr<ContinuedLog> log_;
    QuorumMessages messages_;
    RabbitmqVersion version_;
    std::size_t next_ = 0;
};

RemovalEvent withdrawal_event(const BackupInterval& interval,
                              const std::shared_ptr<ContinuedLog>& log, TakenEntries taken) {
    auto event = interval.recorded(RemovalEvent::Kind::withdrawal, QueueType::quorum, taken.first,
                                   taken.position);
    event.messages = taken.entries.size();
    QueueResult result{interval.queue, QueueResult::Source::raft_log, taken.first, taken.first};
    result.gaps = std::move(taken.gaps);
    const auto lost = std::erase_if(
        taken.entries, [&](const fifo::Entry& one) { return !log->entries.has(one.index); });
    if (lost > 0) {
        result.gaps.push_back(
            {taken.first, taken.last,
             "no backup has the log entries of " + plural(lost, "message", "messages")});
    }
    fifo::State only_taken;
    only_taken.returned = std::move(taken.entries);
    const auto open = [log, messages = QuorumMessages(only_taken)] {
        return std::make_unique<WithdrawnMessages>(log, messages);
    };
    const RemovedMessages removed{result, only_taken.returned.size(), interval.before, open};
    event.locate = [removed] { return removed; };
    return event;
}

}  // namespace

std::vector<Withdrawal> find_withdrawals(BackupChain& chain, std::size_t backup,
                                         const QueueName& queue) {
    const auto log = open_continued_log(chain, backup, queue);
    if (!log) {
        return {};
    }
    const auto before = log->earlier ? backup - 1 : backup;
    const BackupInterval interval{chain, queue, before, backup, log->earlier, log->later};
    std::vector<Withdrawal> withdrawals;
    for (auto& taken : WithdrawalScan(*log).run()) {
        const auto way = taken.way;
        withdrawals.push_back({way, withdrawal_event(interval, log, std::move(taken))});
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
