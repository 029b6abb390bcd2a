#include "sidecar/contents/replay/classic_replay.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/contents/replay/tapped_messages.hpp"
#include "sidecar/definitions/shortfall.hpp"
#include "sidecar/rabbitmq/message/stable_identity.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {

std::uint64_t replay_identity(const Message& message) {
    const auto identity = stable_identity_of(message, {});
    return identity.high + identity.received;
}

void ClassicReplay::note_residence(const std::string& node, Timestamp from, Timestamp to) {
    if (residences_.empty() || residences_.back().node != node) {
        residences_.push_back({node, from, to});
    }
    residences_.back().last_seen = std::max(residences_.back().last_seen, to);
}

// Reports the queue's own gaps. Returns whether the slices are complete since the previous backup.
bool ClassicReplay::check_slices() {
    auto& backup = context_.backup();
    const auto* previous = context_.previous();
    const auto instant = backup.set().instant;
    bool is_continued = false;
    exists_ = backup.files().has_type(queue_, QueueType::classic);
    for (const auto& [slice, run] : runs_) {
        const auto& log = run->log();
        note_residence(slice->summary->node, log.opened,
                       log.is_open ? instant : std::max(log.opened, log.last_message));
        // What a rollback has brought back did not enter the queue again.
        is_continued =
            previous != nullptr && (previous->is_continued_by(*slice) ||
                                    (context_.is_new_timeline() && !context_.is_start()));
        if (log.rejects) {
            context_.reports().warning(
                describe(queue_) +
                " rejects messages when it is full, and the message log includes those");
        }
    }
    if (exists_) {
        note_residence(backup.files().home_of(queue_), instant, instant);
    }
    for (const auto& slice : backup.slices()) {
        for (const auto& gap : slice.table.gaps) {
            const bool is_own = gap.queue == queue_.name && gap.vhost == queue_.vhost;
            if (is_own) {
                gaps_.add(gap.from, gap.to, gap.cause);
            }
            if (is_own ||
                (gap.queue.empty() && exists_ && residences_.back().node == slice.summary->node)) {
                last_gap_end_ = std::max(last_gap_end_, gap.to);
            }
        }
    }
    return is_continued && last_gap_end_ < previous->set().instant;
}

// The last known time up to --since at which the queue was empty; 0 if there is none.
Timestamp ClassicReplay::last_empty(const std::vector<LoggedBackup::Log>& runs) const {
    Timestamp last;
    const auto note = [&](Timestamp time) {
        last = time <= period_.first_time() ? std::max(last, time) : last;
    };
    for (const auto& run : runs) {
        note(run.entries->log().empty_at);
        scan_run(*run.entries, [&](std::uint64_t, const TappedMessage& tapped) {
            note(tapped.empty_at);
            return tapped.time <= period_.first_time();
        });
    }
    return last;
}

// Null if the backup does not have it. An absent node is reported as a gap, unless it returns.
std::unique_ptr<BackupQueue> ClassicReplay::open_image(LoggedBackup* backup) const try {
    return backup != nullptr && backup->files().has_type(queue_, QueueType::classic)
               ? backup->files().open(queue_)
               : nullptr;
} catch (const MembersNeeded&) {
    if (backup->files().lacks_part(queue_)) {
        throw;
    }
    return nullptr;
}

void ClassicReplay::begin() {
    auto* previous = context_.previous();
    version_ = context_.backup().files().version();
    const bool had_runs = !std::exchange(runs_, context_.backup().logs_of(queue_, false)).empty();
    image_.reset();
    next_run_ = 0;
    before_.reset();
    backlog_.reset();
    held_.reset();
    supplement_ = {};
    const bool is_complete = check_slices();
    if (context_.is_earlier()) {
        for (const auto& run : std::exchange(runs_, {})) {
            read_counts_[run.entries->log().id] = run.entries->last().second;
        }
        return;
    }
    // Otherwise a later slice may still cover this time.
    if (!runs_.empty()) {
        check_nodes();
    }
    try {
        if (context_.is_start()) {
            begin_at_start();
        }
        if (runs_.empty() && !had_runs && context_.backup().set().instant <= period_.last_time()) {
            begin_unlogged();
            return;
        }
        unlogged_.reset();
        if (!is_complete &&
            (previous == nullptr || previous->set().instant <= period_.last_time())) {
            find_supplement();
        }
    } catch (const Error& error) {
        image_.reset();
        supplement_ = {};
        context_.reports().unreadable(queue_, error);
    }
}

void ClassicReplay::begin_at_start() {
    auto* previous = context_.previous();
    start_ = period_.entered_only ? period_.first_time() : last_empty(runs_);
    if (previous == nullptr) {
        if (start_ == Timestamp() && !runs_.empty() &&
            runs_.front().entries->log().opened < period_.first_time()) {
            gaps_.add_unknown_start();
        }
        return;
    }
    if (start_ >= previous->set().instant || period_.entered_only) {
        return;
    }
    before_ = open_image(previous);
    auto runs = previous->logs_of(queue_, false);
    std::erase_if(runs, [&](const auto& run) {
        const auto& log = run.entries->log();
        return log.opened > previous->set().instant || (!log.is_open && !before_);
    });
    const auto* run = runs.empty() ? nullptr : &runs.back();
    if (run == nullptr && !previous->files().has_type(queue_, QueueType::classic)) {
        return;
    }
    const auto& recorded = previous->recorded().of(queue_);
    const bool is_flushed =
        before_ && previous->files().is_durable(queue_) && !recorded.unflushed &&
        !find_shortfall(recorded, before_->counts().messages, before_->counts().transient);
    if (run != nullptr && find_backlog(*run, is_flushed)) {
        before_.reset();
    } else if (start_ == Timestamp() && (!is_flushed || recorded.transient_omitted ||
                                         (run != nullptr && lacks_last_message(*run->entries)))) {
        gaps_.add_unknown_start();
    }
}

// An image lacks transient messages, and may lack those between the flush and the pause. Returns
// false if the run has no inventory.
bool ClassicReplay::find_backlog(const LoggedBackup::Log& run, bool is_flushed) {
    const auto& log = run.entries->log();
    auto inventory = log.backlog.empty() ? Inventory() : parse_inventory(log.backlog);
    if (inventory.lanes.empty()) {
        return false;
    }
    const auto emptied = std::max(start_, last_empty({run}));
    if (emptied > inventory.time) {
        for (auto& lane : inventory.lanes) {
            lane = {lane.next};
        }
    }
    auto& past = context_.past();
    auto found = search_inventory(past, {queue_, past.ids().size() - 1, log.id, inventory, emptied,
                                         is_flushed && !inventory.has_transient()});
    if (!found.gaps.empty()) {
        gaps_.add(period_.first_time(), period_.first_time(),
                  "its backlog at --since is not proven: " + found.gaps.front().cause);
    }
    backlog_.emplace(past, queue_, std::move(found.places));
    return true;
}

// Whether a message that entered just before the pause is not in the image.
bool ClassicReplay::lacks_last_message(const SliceReader& run) const {
    const auto count = before_->counts().messages;
    if (count == 0 ||
        run.log().last_message + std::chrono::seconds(1) < context_.previous()->set().instant) {
        return false;
    }
    const auto last = replay_identity(
        decode_tapped(parse_tapped_message(run.read(run.last().second)), version_).message);
    for (auto position = count; position-- > 0;) {
        if (const auto message = before_->read(position);
            message && replay_identity(*message) == last) {
            return false;
        }
    }
    return true;
}

// Unlike a supplement, this reads only what has changed between the images.
void ClassicReplay::begin_unlogged() {
    image_ = open_image(&context_.backup());
    if (!image_) {
        return;
    }
    if (!unlogged_) {
        unlogged_.emplace(filter_, queue_.name);
        if (const auto given = open_image(context_.last_backup_of(residences_.back().node).get())) {
            for (unlogged_->begin(*given, 0); unlogged_->next();) {
            }
        }
    }
    unlogged_->begin(*image_, 0);
}

void ClassicReplay::find_supplement() {
    auto& [image, is_missing, positions, next_position, due] = supplement_;
    image = open_image(&context_.backup());
    std::vector<std::uint64_t> identities;
    while (const auto message = image ? image->next() : std::nullopt) {
        identities.push_back(replay_identity(*message));
        positions.try_emplace(identities.back(), identities.size() - 1);
    }
    if (identities.empty()) {
        return;
    }
    // How many of each were given. The previous backup may have one both in its slice and its
    // image.
    std::unordered_map<std::uint64_t, std::array<std::uint64_t, 3>> known;
    const auto count = [&](const Message& message, std::size_t source) {
        if (const auto identity = replay_identity(message);
            supplement_.positions.contains(identity)) {
            ++known[identity].at(source);
        }
        return true;
    };
    const auto count_runs = [&](const std::vector<LoggedBackup::Log>& runs, std::size_t source) {
        for (const auto& run : runs) {
            scan_run(*run.entries, [&](std::uint64_t, const TappedMessage& tapped) {
                return count(decode_tapped(tapped, version_).message, source);
            });
        }
    };
    count_runs(runs_, 0);
    if (const auto earlier = context_.last_backup_of(residences_.back().node)) {
        for (const auto queue = open_image(earlier.get());
             const auto message = queue ? queue->next() : std::nullopt;) {
            count(*message, 1);
        }
        if (!context_.is_start()) {
            count_runs(earlier->logs_of(queue_, false), 2);
        }
    }
    if (backlog_) {
        while (const auto message = backlog_->next()) {
            count(*message, 2);
        }
        backlog_->rewind();
    }
    for (auto& [identity, counts] : known) {
        counts[0] += std::max(counts[1], counts[2]);
    }
    for (const auto identity : identities) {
        auto& given = known[identity][0];
        is_missing.push_back(given == 0);
        given -= given > 0 ? 1 : 0;
    }
}

std::optional<ReplayedMessage> ClassicReplay::next() {
    if (auto message = backlog_ ? backlog_->next() : before_ ? before_->next() : std::nullopt) {
        warn_of_early_start();
        if (read_counts_.empty()) {
            ++supplied_[replay_identity(*message)];  // that backup has no slice
        }
        return ReplayedMessage{std::move(*message)};
    }
    before_.reset();
    backlog_.reset();
    if (auto message = image_ && unlogged_ ? unlogged_->next() : std::nullopt) {
        ++supplied_[replay_identity(*message)];
        return ReplayedMessage{std::move(*message)};
    }
    image_.reset();
    if (!held_) {
        held_ = next_tapped();
        if (const auto& positions = supplement_.positions; !held_) {
            supplement_.due = supplement_.is_missing.size();
        } else if (!positions.empty()) {
            const auto found = positions.find(replay_identity(held_->message));
            supplement_.due = found != positions.end() ? found->second : 0;
        }
    }
    if (auto message = next_missing()) {
        return message;
    }
    if (!held_) {
        supplement_ = {};
    }
    return std::exchange(held_, std::nullopt);
}

std::optional<ReplayedMessage> ClassicReplay::next_missing() {
    while (supplement_.next < supplement_.due) {
        const auto position = supplement_.next++;
        auto message =
            supplement_.is_missing[position] ? supplement_.image->read(position) : std::nullopt;
        if (message && (context_.backup().set().instant <= period_.last_time() ||
                        message->received.value_or(0) <= message_time_of(period_.last_time()))) {
            ++supplied_[replay_identity(*message)];
            return ReplayedMessage{std::move(*message)};
        }
    }
    return std::nullopt;
}

std::optional<ReplayedMessage> ClassicReplay::next_tapped() {
    for (; next_run_ < runs_.size(); ++next_run_) {
        const auto& run = *runs_[next_run_].entries;
        for (auto& count = read_counts_[run.log().id]; run.index_after(count) != UINT64_MAX;) {
            count = run.index_after(count);
            const auto tapped = parse_tapped_message(run.read(count));
            if (tapped.time < start_ || tapped.time > period_.last_time()) {
                continue;
            }
            auto replayed = decode_tapped(tapped, version_);
            if (context_.previous() != nullptr &&
                tapped.time <= context_.previous()->set().instant) {
                if (const auto same = supplied_.find(replay_identity(replayed.message));
                    same != supplied_.end() && same->second > 0) {
                    --same->second;
                    continue;
                }
            }
            if (tapped.time < period_.first_time()) {
                warn_of_early_start();
            }
            return replayed;
        }
    }
    return std::nullopt;
}

void ClassicReplay::warn_of_early_start() {
    if (!std::exchange(has_warned_, true)) {
        const auto* previous = context_.previous();
        const auto start = std::max(start_, previous != nullptr ? previous->set().instant : start_);
        context_.reports().warning(
            describe(queue_) +
            " is a classic queue that may not have been empty at --since, so its messages are read "
            "from " +
            (start > Timestamp() ? to_text(start) : "the start of the message log") +
            " on. Some may have been consumed before --since");
    }
}

void ClassicReplay::check_nodes() {
    if (residences_.empty()) {
        return;
    }
    const auto from = checked_until_;
    for (; residences_.size() > 1; residences_.erase(residences_.begin())) {
        context_.add_node_gaps(gaps_, residences_[0].node, checked_until_,
                               residences_[1].first_seen);
        checked_until_ = std::max(checked_until_, residences_[0].last_seen);
    }
    const auto instant = context_.backup().set().instant;
    context_.add_node_gaps(gaps_, residences_[0].node, checked_until_, instant);
    gaps_.prove(from, instant);
    checked_until_ = std::max(checked_until_, instant);
}

}  // namespace hot_backup
