#include "sidecar/undo/sweep/discard_sweep.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/repository/format/log_pattern.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// An earlier window applies again if a new leader takes back the entries of the later ones.
constexpr std::size_t most_quorum_windows = 4;

// Nothing if the entry is missing or corrupt. The count of the record then shows the loss.
std::optional<std::string_view> read_if_intact(const MergedLog& log, std::uint64_t index) try {
    return log.has(index) ? std::optional(log.read(index)) : std::nullopt;
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace

DiscardSweep::DiscardSweep(const SweepRequest& request, const UndoSpool& spool, MemberLinks& links,
                           RaftProgress& progress)
    : request_(request), cursor_(spool.cursor), links_(links), progress_(progress) {
    for (const auto& [uid, member] : progress_.members) {
        spooled_ += member.discards.journal_size;
    }
    for (const auto& file : spool.removals) {
        if (read_first_record(spool.files, file.path)) {
            const auto removal = read_removal_head(spool.files, file.path).removal;
            if (removal.discard && !cursor_.stored.contains(removal.id())) {
                spooled_ += file.size;
            }
        }
    }
}

std::set<std::string> DiscardSweep::due_members() const {
    const bool frees_wal = std::ranges::any_of(request_.wals, &SweepRequest::Wal::is_retained);
    std::set<std::string> due;
    for (const auto& [uid, member] : progress_.members) {
        const auto& discards = member.discards;
        if (discards.unreplayed &&
            (seals() || frees_wal || discards.has_new_hole || links_.loses_entries(uid))) {
            due.insert(uid);
        }
    }
    return due;
}

void DiscardSweep::run(LinkedRaSystem& system, std::uint64_t room) {
    // A seal needs the same space again, for a moment.
    bound_ = std::min(request_.discard_room, room / 2);
    for (const auto& uid : due_members()) {
        replay(system, uid);
    }
    for (const auto& [uid, member] : progress_.members) {
        if (member.discards.unreplayed) {
            links_.keep_snapshots_before(uid, *member.discards.unreplayed);
        }
    }
    if (seals()) {
        seal();
    }
}

DiscardJournal DiscardSweep::open_journal(const std::string& uid, std::uint64_t from_index) {
    DiscardJournal journal(request_.directory, uid, from_index);
    if (journal.intact_size() < progress_.members[uid].discards.journal_size) {
        progress_.gaps.push_back({{}, true, {}, now(), "the spool of the undo log was corrupt"});
    }
    return journal;
}

void DiscardSweep::replay(LinkedRaSystem& system, const std::string& uid) {
    auto& member = progress_.members.at(uid);
    auto& discards = member.discards;
    auto& windows = discards.windows;
    const auto first = std::exchange(discards.unreplayed, std::nullopt).value();
    windows.erase(windows.lower_bound(first), windows.end());
    auto journal = open_journal(uid, first);
    const auto config = links_.config_of(uid);
    const auto queue = config ? queue_of_ra_config(*config) : std::nullopt;
    discards.spare_returns = 0;
    if (queue && !is_excluded_by(request_.exclude, *queue)) {
        MergedLog log;
        const auto start = [&] {
            log.add(std::make_shared<RaLog>(system.open_log(uid)));
            auto state = system.state_between(uid, 0, first);
            return state ? std::move(*state)
                         : fifo::initial_state(erlang::TermView::of_message(*config));
        };
        const auto snapshot_at = [&](std::uint64_t index) {
            return system.state_between(uid, index, index + 1);
        };
        const auto write = [&](const DiscardStep& step) {
            write_step({.queue = *queue, .is_quorum = true, .log = uid}, step, log, journal);
        };
        overflowed_.clear();
        const DiscardReplayRequest entries{log, first, member.last.value_or(0), start, snapshot_at};
        discards.spare_returns = replay_discards(entries, windows, write).spare_returns;
        if (log.members() == 0) {
            progress_.gaps.push_back(
                {*queue, true, {}, member.last_time, "the undo log cannot read its Raft log"});
        }
    }
    while (windows.size() > most_quorum_windows) {
        windows.erase(windows.begin());
    }
    discards.journal_size = journal.size();
}

// The first step whose bodies exceed the bound is still written, with a `cut_off` that tells the
// user that the record is incomplete. The later steps of that record are dropped.
void DiscardSweep::write_step(LoggedRemoval removal, const DiscardStep& step, const MergedLog& log,
                              DiscardJournal& journal) {
    const auto is_its_record = [&](const Discard& one) {
        return is_same_record(one, step.discard);
    };
    if (std::ranges::any_of(overflowed_, is_its_record)) {
        return;
    }
    const auto size_before = journal.size();
    removal.time = step.discard.first;
    removal.position = step.index;
    removal.messages = step.messages.size();
    removal.discard = step.discard;
    if (!write_bodies(step, log, journal)) {
        removal.discard->cut_off = "the undo log had no more room for discarded messages";
        overflowed_.push_back(step.discard);
    }
    journal.add_step(removal, step.messages);
    spooled_ += journal.size() - size_before;
}

// Returns false at the bound. Dead letters are seldom lost, so they get only half of the space.
bool DiscardSweep::write_bodies(const DiscardStep& step, const MergedLog& log,
                                DiscardJournal& journal) const {
    const auto bound = step.discard.dead_letters ? bound_ / 2 : bound_;
    if (spooled_ >= bound) {
        return step.messages.empty();
    }
    const auto largest_journal = journal.size() + (bound - spooled_);
    const auto new_since = cursor_.lacks_since(step.discard.first);
    for (const auto index : step.messages) {
        throw_if_interrupted();
        const auto bytes = read_if_intact(log, index);
        if (!bytes) {
            continue;
        }
        QuorumMessages discarded;
        discarded.add_discarded(index, *step.state);
        const auto entered =
            from_raft_time(fifo::time_of_command(erlang::TermView::of_message(*bytes)));
        if (entered < new_since && !discarded.is_annotated(index)) {
            continue;
        }
        if (journal.size() + bytes->size() > largest_journal) {
            return false;
        }
        journal.add_body({index, {}, discarded.message(0, *bytes).bytes});
    }
    return true;
}

// The progress may have been lost, so the directory is asked as well.
void DiscardSweep::seal() {
    std::set<std::string> uids;
    for (const auto& name : names_in_directory(request_.directory)) {
        if (name.ends_with(discard_journal_suffix)) {
            uids.insert(name.substr(0, name.size() - discard_journal_suffix.size()));
        }
    }
    for (const auto& [uid, member] : progress_.members) {
        if (member.discards.journal_size > 0) {
            uids.insert(uid);
        }
    }
    for (const auto& uid : uids) {
        auto journal = open_journal(uid, UINT64_MAX);
        journal.seal(request_.seal);
        progress_.members[uid].discards.journal_size = journal.size();
    }
    progress_.sealed = request_.seal;
}

}  // namespace hot_backup
