#include "sidecar/contents/replay/quorum_replay.hpp"

#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/queue_members.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<std::uint64_t> waiting_indexes(const BackupQueue& queue) {
    std::vector<std::uint64_t> indexes(queue.counts().messages);
    for (std::size_t position = 0; position < indexes.size(); ++position) {
        indexes[position] = queue.key(position);
    }
    std::ranges::sort(indexes);
    return indexes;
}

}  // namespace

QuorumReplay::Log& QuorumReplay::add_log() {
    const auto* previous = context_.is_earlier() ? &context_.backup() : context_.previous();
    const auto covered = previous != nullptr ? previous->set().instant : period_.first_time();
    // A new timeline repeats entries of the one that it was restored from.
    const auto from =
        context_.is_new_timeline() ? std::max(covered, period_.first_time()) : period_.first_time();
    return logs_.emplace_back(
        Log{LogFollower({to_raft_time(from), to_raft_time(period_.last_time())},
                        covered > Timestamp() ? std::optional(to_raft_time(covered)) : std::nullopt,
                        [this](LogFollower::Interval gap, const std::string& cause) {
                            gaps_.add(from_raft_time(gap.from), from_raft_time(gap.to), cause);
                        })});
}

QuorumReplay::Log* QuorumReplay::find_log(const std::string& uid, Timestamp opened) {
    auto log = std::ranges::find_if(logs_, [&](const Log& one) { return one.uids.contains(uid); });
    if (log == logs_.end() && opened != Timestamp()) {
        log = std::ranges::find_if(logs_,
                                   [&](const Log& one) { return one.opened.contains(opened); });
    }
    return log != logs_.end() ? &*log : nullptr;
}

// Members belong to one log if they exist together, or if they have the same first entry.
void QuorumReplay::assign_members() {
    auto sliced = context_.backup().logs_of(queue_, true);
    std::erase_if(sliced,
                  [&](const auto& member) { return retired_.contains(member.entries->log().id); });
    auto current = context_.backup().files().member_uids(queue_);
    Log* existing = nullptr;
    for (const auto& member : sliced) {
        if (const auto& log = member.entries->log(); log.is_open) {
            current.insert(log.id);
        }
    }
    std::erase_if(current, [&](const std::string& uid) { return retired_.contains(uid); });
    for (const auto& uid : current) {
        existing = existing != nullptr ? existing : find_log(uid, {});
    }
    for (const auto& member : sliced) {
        const auto& log = member.entries->log();
        const bool is_current = current.contains(log.id);
        if (context_.is_earlier() && !is_current) {
            retired_.insert(log.id);
            continue;
        }
        auto* owner = is_current && existing != nullptr ? existing : find_log(log.id, log.opened);
        if (owner == nullptr) {
            // Without entry 1, a member that is gone belongs to a log that had begun before.
            owner = !is_current && log.opened == Timestamp() && !logs_.empty() ? &logs_.back()
                                                                               : &add_log();
        }
        existing = is_current ? owner : existing;
        owner->uids.insert(log.id);
        owner->opened.insert(log.opened);
        owner->slices.push_back(member);
    }
    if (!current.empty()) {
        existing = existing != nullptr ? existing : &add_log();
        existing->uids.merge(current);
    } else if (!logs_.empty() && context_.backup().files().has_type(queue_, QueueType::quorum)) {
        existing = &logs_.back();  // none of its nodes is in the backup
    } else if (retired_.empty() && context_.backup().files().has_type(queue_, QueueType::quorum)) {
        existing = &add_log();
    }
    if (existing != nullptr) {
        existing->exists = true;
    }
}

void QuorumReplay::begin() {
    reading_ = logs_.end();
    version_ = context_.backup().files().version();
    if (context_.is_new_timeline()) {
        logs_.clear();
        retired_.clear();
    }
    std::erase_if(logs_, [&](const Log& log) {
        const bool is_retired = log.is_gone || (log.is_started && log.uids.empty());
        if (is_retired) {
            retired_.insert(log.uids.begin(), log.uids.end());
        }
        return is_retired;
    });
    for (auto& log : logs_) {
        log.exists = false;
        log.slices.clear();
        log.entries = {};
        log.waiting.reset();
    }
    assign_members();
    if (context_.is_earlier() || (period_.as_of && !context_.is_start())) {
        return;
    }
    for (auto& log : logs_) {
        begin(log);
    }
    if (period_.as_of && !has_existed_) {
        throw Error(
            ErrorCode::failed,
            "it was not a quorum queue at " + to_text(period_.first_time()) + ", or did not exist",
            "See `rabbitmq-hot-backup history`.");
    }
    reading_ = logs_.begin();
}

void QuorumReplay::begin(Log& log) {
    const bool starts = !std::exchange(log.is_started, true) && context_.is_start();
    const auto before =
        starts && !context_.is_new_timeline() ? open_image(context_.previous(), log) : nullptr;
    const bool has_majority = add_slices(log);
    auto instant = context_.backup().set().instant;
    std::optional waiting = std::vector<std::uint64_t>();
    if (!has_majority ||
        !log.entries.is_complete_after(before ? before->last().second : log.follower.position())) {
        waiting = add_images(log);
    }
    if (!waiting && context_.previous() != nullptr) {
        instant = lacks_members_ ? lacks_members_->first : context_.previous()->set().instant;
    } else if (waiting && log.exists) {
        lacks_members_.reset();
    }
    log.is_gone = !log.exists && log.entries.members() == 0;
    if (before) {
        log.entries.add(before);
    }
    if (starts) {
        start(log, before.get());
    }
    if (!waiting || period_.entered_only || (context_.is_new_timeline() && !starts)) {
        waiting.emplace();
    }
    log.follower.begin(
        {log.entries, to_raft_time(instant), log.exists ? std::move(waiting) : std::nullopt});
}

// Returns whether the slices show where the log ends.
bool QuorumReplay::add_slices(Log& log) const {
    std::size_t present = 0;
    std::size_t members = 0;
    for (const auto& [slice, entries] : log.slices) {
        const auto& sliced = entries->log();
        present += sliced.committed > 0 ? 1 : 0;
        members = std::max<std::size_t>(members, sliced.members);
        log.entries.reaches(sliced.committed);
        // A node that returns brings entries that other leaders have replaced since.
        if (!sliced.blocks.empty() && entries->last().first >= log.follower.highest_term()) {
            log.entries.add(entries);
        }
    }
    return log.exists ? is_majority(present, members) : !log.slices.empty();
}

// Returns the waiting messages. Nothing: the image does not show where the log ends either.
std::optional<std::vector<std::uint64_t>> QuorumReplay::add_images(Log& log) try {
    auto& files = context_.backup().files();
    // The ordinary reader checks for a majority of the members and for unknown commands.
    auto waiting = log.exists && files.has_type(queue_, QueueType::quorum)
                       ? waiting_indexes(*files.open(queue_))
                       : std::vector<std::uint64_t>();
    for (auto& member : files.open_logs(log.uids)) {
        log.entries.add(std::make_shared<RaLog>(std::move(member)));
    }
    return waiting;
} catch (const Error& error) {
    if (!period_.logs(queue_) || period_.as_of) {
        throw;
    }
    if (dynamic_cast<const MembersNeeded*>(&error) == nullptr ||
        context_.backup().files().lacks_part(queue_)) {
        context_.reports().unreadable(queue_, error);
    } else if (!lacks_members_) {
        // They may bring their entries to a later backup.
        const auto* previous = context_.previous();
        lacks_members_ = {previous != nullptr ? previous->set().instant : period_.first_time(),
                          error.what()};
    }
    return std::nullopt;
}

std::shared_ptr<RaLog> QuorumReplay::open_image(LoggedBackup* backup, const Log& log) const try {
    auto member = backup != nullptr ? backup->files().open_newest_log(queue_) : std::nullopt;
    return member && log.uids.contains(Path(member->directory()).filename())
               ? std::make_shared<RaLog>(std::move(*member))
               : nullptr;
} catch (const Error& error) {
    context_.reports().unreadable(queue_, error);
    return nullptr;
}

// Replays the log from the previous backup, from the queue's declaration, or from a snapshot in
// this backup that is old enough.
std::optional<PastState> QuorumReplay::state_at_start(const Log& log, const RaLog* before) const {
    const auto time = to_raft_time(period_.first_time()) + (period_.as_of ? 1 : 0);
    std::optional<PastState> past;
    if (before != nullptr) {
        past = replay_until(first_state(*before), log.entries, time);
    }
    for (const auto& member : log.slices) {
        if (const auto& config = member.entries->log().config; !past && !config.empty()) {
            past = replay_until(fifo::initial_state(erlang::TermView::of_message(config)),
                                log.entries, time);
        }
    }
    if (const auto own = past && past->is_exact ? nullptr : open_image(&context_.backup(), log)) {
        auto later = replay_until(first_state(*own), log.entries, time);
        const bool is_old_enough = !own->snapshot() || later.state.index > own->snapshot()->index;
        if (later.is_exact && is_old_enough) {
            past = std::move(later);
        }
    }
    // The restored state was not that of the live queue before the new timeline began.
    if (past && context_.is_new_timeline() && past->state.index > 0 &&
        past->state.now <= to_raft_time(context_.previous()->set().instant)) {
        past.reset();
    }
    return past;
}

void QuorumReplay::start(Log& log, const RaLog* before) {
    std::optional<PastState> past;
    try {
        past = state_at_start(log, before);
    } catch (const Error& error) {
        context_.reports().unreadable(queue_, error);
    }
    // The end of a deleted queue's log may be lost.
    const bool is_exact =
        past && past->is_exact &&
        (log.exists || past->is_deleted || past->state.index < log.entries.last_index());
    if (!is_exact && period_.as_of) {
        throw Error(ErrorCode::failed,
                    "no backup has its complete log up to " + to_text(period_.first_time()),
                    "--at restores the last backup before that time. To restore any instant in "
                    "future, set hot_backup.message_log.queues.");
    }
    const bool has_waiting = past && (is_exact || !log.exists);
    if (past) {
        log.follower.start_at(past->state, has_waiting);
    }
    if (period_.entered_only) {
        return;
    }
    if (has_waiting && !past->is_deleted && past->state.index > 0) {
        has_existed_ = true;
        log.waiting.emplace(past->state);
    }
    if ((past ? !past->is_exact : log.exists) && period_.logs(queue_)) {
        gaps_.add_unknown_start();
    }
}

std::optional<ReplayedMessage> QuorumReplay::next_of(Log& log) {
    if (log.waiting && log.next_waiting < log.waiting->indexes().size()) {
        const auto position = log.next_waiting++;
        last_index_ = log.waiting->indexes()[position];
        if (!log.entries.has(last_index_)) {
            throw Error(ErrorCode::damaged, "its log lacks message " + std::to_string(last_index_));
        }
        const auto stored = log.waiting->message(position, log.entries.read(last_index_));
        auto message = message_of_term(stored.bytes, version_);
        message.state = stored.state;
        message.expires = stored.expires;
        return ReplayedMessage{std::move(message)};
    }
    auto logged = period_.as_of ? std::nullopt : log.follower.next();
    if (!logged) {
        log.waiting.reset();
        log.entries = {};
        return std::nullopt;
    }
    last_index_ = logged->index;
    auto message = message_of_term(logged->term, version_);
    message.enqueued = static_cast<std::uint64_t>(logged->time);
    return ReplayedMessage{std::move(message), std::move(logged->publisher)};
}

std::optional<ReplayedMessage> QuorumReplay::next() {
    for (; reading_ != logs_.end(); ++reading_) {
        if (auto message = next_of(*reading_)) {
            return message;
        }
    }
    return std::nullopt;
}

void QuorumReplay::update_tracked(std::size_t backup) const {
    for (const auto& log : logs_) {
        for (const auto& [index, last_backup] : log.tracked) {
            if (log.entries.has(index)) {
                *last_backup = backup;
            }
        }
    }
}

void QuorumReplay::finish() const {
    if (lacks_members_) {
        gaps_.add(lacks_members_->first, context_.backup().set().instant, lacks_members_->second);
    }
}

}  // namespace hot_backup
