#include "sidecar/undo/sweep/wal_watch.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/queue/wal_reader.hpp"

#include <algorithm>
#include <cstdlib>

namespace hot_backup {
namespace {

std::string link_name_of(const SweepRequest::Wal& wal) {
    return wal.path.substr(wal.path.rfind('/') + 1);
}

// Ra's numbering may also start again, at a boot.
bool skips_a_wal(const SweepRequest::Wal& previous, const SweepRequest::Wal& next) {
    return std::strtoull(next.name.c_str(), nullptr, 10) >
           std::strtoull(previous.name.c_str(), nullptr, 10) + 1;
}

// Whether only a replay can tell what the entry has discarded. Counts its returns.
bool needs_discard_replay(RaftProgress::Discards& discards, erlang::TermView entry,
                          Timestamp time) {
    const auto& windows = discards.windows;
    if (!windows.empty() && time <= windows.rbegin()->second.watched_until()) {
        return true;
    }
    const auto effect = fifo::effect_of(entry);
    if (discards.spare_returns != fifo::never) {
        if (effect == fifo::Effect::adds_failed_message) {
            discards.spare_returns = 0;
        } else if (effect == fifo::Effect::may_return) {
            return --discards.spare_returns < 0;
        }
    }
    return effect == fifo::Effect::configures;
}

class WalWatch {
public:
    WalWatch(DataDirectory& files, const SweepRequest& request, RaftProgress& progress)
        : files_(files), request_(request), progress_(progress) {}

    std::map<std::string, MemberNews> run() {
        const auto began = now();
        const auto& wals = request_.wals;
        auto first = std::ranges::find(wals, progress_.wal, link_name_of);
        bool is_complete = true;
        if (first == wals.end()) {
            is_complete = progress_.wal.empty();
            first = wals.begin();
        }
        for (auto wal = first; wal != wals.end(); ++wal) {
            throw_if_interrupted();
            const bool is_intact = read_link(*wal);
            const bool follows = wal == first || !skips_a_wal(*std::prev(wal), *wal);
            is_complete = is_complete && is_intact && follows;
        }
        if (!is_complete) {
            progress_.gaps.push_back(
                {{}, true, progress_.swept, began, "the undo log lacks a write-ahead log"});
        }
        progress_.swept = began;
        return std::move(news_);
    }

private:
    // Returns false if it is missing or corrupt. Its last record may still be incomplete.
    bool read_link(const SweepRequest::Wal& wal) {
        if (progress_.wal != link_name_of(wal)) {
            progress_.wal = link_name_of(wal);
            progress_.offset = wal_magic.size();
            progress_.writers.clear();
        }
        const auto file = files_.find(wal.path);
        if (!file) {
            return false;
        }
        const auto add = [&](const std::string& uid, const WalRecord& record) {
            add_entry(uid, record, entry_of(files_, *file, record));
            return true;
        };
        const auto stop = read_wal(files_, *file, progress_.offset, progress_.writers, add);
        return stop == WalStop::end || stop == WalStop::torn;
    }

    // An entry of an unknown shape leaves a hole.
    void add_entry(const std::string& uid, const WalRecord& record, std::string_view bytes) try {
        const auto entry = erlang::TermView::of_message(bytes);
        const auto recorded = fifo::time_of(entry);
        const bool is_removal = fifo::is_purge(entry) || fifo::is_deletion(entry);
        const auto [known, is_new] = progress_.members.try_emplace(uid);
        auto& member = known->second;
        if (is_new && progress_.swept != Timestamp()) {
            member.last = 0;
        }
        const auto time = recorded ? from_raft_time(*recorded) : member.last_time;
        if (member.last && record.index > *member.last + 1) {
            news_[uid].holes.emplace_back(std::min(member.last_time, time),
                                          recorded ? time : now());
        }
        retract_overwritten(uid, member, record);
        watch_discards(member, record.index, entry, time);
        if (is_removal && time >= request_.started &&
            member.removals.emplace(record.index, record.term).second) {
            news_[uid].removals[record.index] = time;
        }
        member.last = record.index;
        member.last_time = time;
    } catch (const Error&) {
        news_[uid].holes = {{Timestamp(), now()}};
    }

    void watch_discards(RaftProgress::Member& member, std::uint64_t index, erlang::TermView entry,
                        Timestamp time) const {
        auto& discards = member.discards;
        const auto expected = member.last ? *member.last + 1 : index;
        if (index != expected) {
            discards.spare_returns = 0;
        }
        // Only a snapshot bridges a hole, and Ra may soon replace it.
        if (index > expected) {
            discards.has_new_hole = true;
        }
        // A replay also takes back what came of overwritten entries.
        if (index < expected && (discards.are_waiting() || !discards.windows.empty())) {
            discards.unreplayed = std::min(discards.unreplayed.value_or(index), index);
        }
        if (!discards.unreplayed && time >= request_.started &&
            needs_discard_replay(discards, entry, time)) {
            discards.unreplayed = index;
        }
    }

    // Terms never decrease along a log. The same entry may also just be written again.
    void retract_overwritten(const std::string& uid, RaftProgress::Member& member,
                             const WalRecord& record) {
        auto removal = member.removals.lower_bound(record.index);
        while (removal != member.removals.end()) {
            const auto [index, term] = *removal;
            if (record.term > term || (record.index == index && record.term != term)) {
                news_[uid].removals.erase(index);
                news_[uid].overwritten.push_back(index);
                removal = member.removals.erase(removal);
            } else {
                ++removal;
            }
        }
    }

    DataDirectory& files_;
    const SweepRequest& request_;
    RaftProgress& progress_;
    std::map<std::string, MemberNews> news_;
};

}  // namespace

std::map<std::string, MemberNews> read_new_entries(DataDirectory& files,
                                                   const SweepRequest& request,
                                                   RaftProgress& progress) {
    return WalWatch(files, request, progress).run();
}

}  // namespace hot_backup
