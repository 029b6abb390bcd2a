#include "sidecar/contents/replay/period_reader.hpp"

#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// A backup this long after the period has all of the period's stream messages that later ones have.
constexpr std::chrono::minutes stream_settling_time{1};

std::vector<std::string> backups_before(const Period& period) {
    auto ids = period.older;
    ids.append_range(period.earlier);
    return ids;
}

}  // namespace

PeriodReader::PeriodReader(const std::vector<Repository>& repositories, Period period,
                           Callbacks callbacks, std::optional<MessageKey> key)
    : repositories_(repositories),
      period_(std::move(period)),
      callbacks_(std::move(callbacks)),
      filter_{.make_test = callbacks_.make_test,
              .key = std::move(key),
              .skips_stream_copies = callbacks_.warning != nullptr,
              .poll = [this] { callbacks_.before_read(0); }},
      past_(repositories, backups_before(period_), callbacks_.before_read),
      context_(period_, past_,
               {callbacks_.gap,
                [this](const std::string& text) { warn_once(callbacks_.log_warning, text); },
                [this](const QueueName& name, const Error& error) {
                    report(error, describe(name) + " around backup " + backup_id(), &name);
                }}) {
    if (period_.since) {
        filter_.earliest = message_time_of(*period_.since);
    }
    if (period_.until) {
        filter_.latest = message_time_of(*period_.until);
    }
}

std::optional<Message> PeriodReader::next() {
    for (;;) {
        if (open_ || log_ != nullptr) {
            if (auto message = read_queue()) {
                return message;
            }
        } else if (next_queue_ < chosen_.size()) {
            open_next_queue();
        } else if (!open_next_backup()) {
            finish();
            return std::nullopt;
        }
    }
}

WorkDone PeriodReader::work_done() const {
    auto queues =
        WorkDone{.done = std::max<std::size_t>(next_queue_, 1) - 1, .total = chosen_.size()};
    if (open_ && following_ != nullptr) {
        queues.part = WorkDone::messages(following_->messages.position(), open_->counts().messages)
                          .fraction();
    }
    // Of the later backups, usually only the first few are read.
    const auto expected = std::max(next_backup_, ids_.size() - period_.later.size());
    return WorkDone::backups(std::max<std::size_t>(next_backup_, 1) - 1, expected,
                             queues.fraction());
}

Sighting PeriodReader::last_seen(const QueueName& name, std::size_t number, bool from_log) {
    if (from_log) {
        return logged_.at(name).last_seen(number);
    }
    auto& messages = followed_.at(name).messages;
    if (watched_.contains(name)) {
        messages.repeat(backups_.size() - 1);
    }
    return messages.last_seen(number);
}

// Returns false if no backup is left.
bool PeriodReader::open_next_backup() {
    const bool is_earlier = next_backup_ < period_.earlier.size();
    const bool is_later = next_backup_ >= ids_.size() - period_.later.size();
    if (next_backup_ == ids_.size() ||
        (complete_ && period_.until &&
         backups_.back().instant > *period_.until + stream_settling_time)) {
        return false;
    }
    const auto& id = ids_[next_backup_++];
    context_.close_backup();
    chosen_.clear();
    next_queue_ = 0;
    try {
        callbacks_.before_read(0);
        LoggedBackup::Options options{callbacks_.before_read, &caches_};
        if (callbacks_.minority) {
            options.minority = [this](const std::string& text) {
                warn_once(callbacks_.minority, text);
            };
        }
        options.unreadable = [this, &id](const Error& error) {
            report(error, "the message log of backup " + id);
        };
        auto backup =
            std::make_unique<LoggedBackup>(find_backup_set(repositories_, id), std::move(options));
        backup->files().queues_digest();  // an unreadable backup must not count as covered
        context_.advance(std::move(backup), is_earlier);
        update_choice(is_later);
        chosen_ = choose_queues(is_earlier, is_later);
        backups_.push_back({id, context_.backup().set().instant});
        check_deleted_streams();
        // Nothing enters a queue that does not exist.
        std::set<QueueName> present;
        std::ranges::transform(chosen_, std::inserter(present, present.end()), &Chosen::queue);
        for (const auto& name : unwatched_) {
            if (!present.contains(name) && gaps_.contains(name) && !files().has_queue(name)) {
                prove_current(name);
            }
        }
        // A node that returns brings its part of the message log.
        complete_ = period_.patterns.empty() || context_.backup().set().missing.empty();
    } catch (const Error& error) {
        report(error, "backup " + id);
    }
    return true;
}

void PeriodReader::update_choice(bool is_later) {
    auto active =
        period_.patterns.empty() ? std::set<QueueName>() : context_.backup().active_queues();
    if (const auto digest = files().queues_digest();
        digest != last_choice_.first || !std::ranges::includes(in_slices_, active)) {
        if (digest == last_choice_.first) {
            active.merge(in_slices_);
        }
        auto metadata = files().metadata();
        last_choice_ = {digest, callbacks_.choose(metadata, active)};
        in_slices_ = std::move(active);
        end_watch(watched_.take_all());
        unwatched_.insert_range(last_choice_.second);
    }
    end_watch(is_later ? watched_.take_all() : watched_.take_changed(files()));
}

// The current backup is not yet in backups_.
void PeriodReader::end_watch(const std::set<QueueName>& names) {
    for (const auto& name : names) {
        followed_.at(name).messages.repeat(backups_.size() - 1);
        unwatched_.insert(name);
    }
}

// All of the queue's messages in the current backup have been seen.
void PeriodReader::watch_if_classic(const QueueName& name) {
    if (files().has_type(name, QueueType::classic) && !period_.logs(name)) {
        watched_.add(files(), name, following_->uses_shared_store);
        unwatched_.erase(name);
    }
}

std::vector<PeriodReader::Chosen> PeriodReader::choose_queues(bool is_earlier, bool is_later) {
    std::vector<Chosen> chosen;
    const auto& names = last_choice_.second;
    for (const auto& [name, replay] : logged_) {
        if (replay.is_following() &&
            (!std::ranges::binary_search(names, name) || !is_replayed(name))) {
            chosen.push_back({name, true});
        }
    }
    for (const auto& name : unwatched_) {
        if (!std::ranges::binary_search(names, name)) {
            continue;
        }
        const bool from_log = is_replayed(name);
        if (from_log || (!is_earlier && (!is_later || files().is_stream(name)) &&
                         (files().has_queue(name) || !in_slices_.contains(name)))) {
            chosen.push_back({name, from_log});
        }
        if (period_.warns_of_classic && !period_.logs(name) &&
            files().has_type(name, QueueType::classic)) {
            warn_once(
                callbacks_.log_warning,
                describe(name) + " is a classic queue, so its consumed messages cannot be read");
        }
    }
    return chosen;
}

// Until the message log has a classic queue, it is read like any other.
bool PeriodReader::is_replayed(const QueueName& name) {
    if (!period_.reads_logs() || period_.as_of) {
        return period_.as_of;
    }
    const bool is_quorum = files().has_type(name, QueueType::quorum);
    if (!period_.logs(name)) {
        return is_quorum && period_.consumed;
    }
    auto& backup = context_.backup();
    return is_quorum ||
           (!files().is_stream(name) &&
            (logged_.contains(name) || backup.has_log(name) ||
             (files().has_type(name, QueueType::classic) && !backup.slices().empty())));
}

void PeriodReader::warn_once(const std::function<void(const std::string&)>& warn,
                             const std::string& text) {
    if (warnings_.insert(text).second) {
        warn(text);
    }
}

ReplayGaps& PeriodReader::gaps_of(const QueueName& name) {
    const auto [gaps, is_new] = gaps_.try_emplace(name, period_, name, callbacks_.gap);
    if (is_new && context_.previous() != nullptr) {
        gaps->second.prove({}, context_.previous()->set().instant);
    }
    return gaps->second;
}

// The queue's source has checked the time since the previous backup.
void PeriodReader::prove_current(const QueueName& name) {
    const auto* previous = context_.previous();
    gaps_of(name).prove(previous != nullptr ? previous->set().instant : Timestamp(),
                        context_.backup().set().instant);
}

void PeriodReader::check_deleted_streams() {
    auto before = std::exchange(streams_, {});
    for (const auto& name : unwatched_) {
        if (files().is_stream(name) && period_.logs(name) &&
            std::ranges::binary_search(last_choice_.second, name)) {
            streams_[name] = files().definitions().at(name).placement.directory;
        }
    }
    for (const auto& [name, directory] : before) {
        if (!streams_.contains(name) || streams_.at(name) != directory) {
            gaps_of(name).add(context_.previous()->set().instant, context_.backup().set().instant,
                              "the stream was deleted, and no backup has its end");
        }
    }
}

void PeriodReader::open_log(const QueueName& name) try {
    auto& log =
        logged_.try_emplace(name, context_, filter_, gaps_of(name), callbacks_.tracks_consumed)
            .first->second;
    log.begin(backups_.size() - 1);
    log_ = &log;
} catch (const Error& error) {
    report_queue(error);
}

void PeriodReader::open_next_queue() {
    const auto& [name, from_log] = chosen_[next_queue_++];
    callbacks_.before_read(0);
    damaged_ = false;
    if (from_log) {
        open_log(name);
        return;
    }
    following_ = &followed_.try_emplace(name, filter_, name.name).first->second;
    following_->is_stream = following_->is_stream && files().is_stream(name);
    gaps_of(name);
    try {
        if (following_->fingerprint &&
            *following_->fingerprint == files().fingerprint(name, following_->uses_shared_store)) {
            following_->messages.repeat(backups_.size() - 1);
            if (files().is_stream(name)) {
                prove_current(name);
            }
            watch_if_classic(name);
            return;
        }
        following_->fingerprint.reset();
        open_ = files().open(name);
        if (files().is_stream(name) && period_.logs(name)) {
            check_stream(name);
        }
        following_->messages.begin(*open_, backups_.size() - 1);
    } catch (const Error& error) {
        report_queue(error);
    }
}

// A stream is its own log, unless its retention is faster than the backups.
void PeriodReader::check_stream(const QueueName& name) try {
    auto* previous = context_.previous();
    auto end = std::exchange(following_->stream_end, open_->counts().end_offset);
    if (!end && previous != nullptr) {
        end = previous->files().is_stream(name) ? previous->files().open(name)->counts().end_offset
                                                : 0;
    }
    if (const auto first = open_->counts().first_offset;
        previous != nullptr && end && first && *first > *end) {
        const auto time = open_->read(0).value_or(Message()).in_stream.value_or(StreamPlace()).time;
        auto& gaps = gaps_of(name);
        gaps.add(previous->set().instant, from_raft_time(static_cast<std::int64_t>(time)),
                 "its retention removed the offsets " + std::to_string(*end) + " to " +
                     std::to_string(*first - 1) + " before a backup stored them");
        gaps.flush();
    }
} catch (const Error& error) {
    context_.reports().unreadable(name, error);
}

// Damage concerns only the messages that it has hit.
std::optional<Message> PeriodReader::read_queue() {
    try {
        if (auto message = log_ != nullptr ? log_->next() : following_->messages.next()) {
            return message;
        }
        // The image of a queue proves nothing about the time between two backups.
        if (log_ != nullptr || files().is_stream(queue())) {
            prove_current(queue());
        }
        if (open_ && !damaged_) {
            following_->uses_shared_store = open_->counts().in_shared_store > 0;
            following_->fingerprint = files().fingerprint(queue(), following_->uses_shared_store);
            watch_if_classic(queue());
        }
    } catch (const Error& error) {
        const bool is_damage = error.code() == ErrorCode::damaged;
        if (!is_damage || !std::exchange(damaged_, true)) {
            report_queue(error);
        }
        if (is_damage) {
            return std::nullopt;
        }
    }
    open_.reset();
    log_ = nullptr;
    return std::nullopt;
}

void PeriodReader::finish() {
    if (std::exchange(is_finished_, true)) {
        return;
    }
    for (auto& [name, replay] : logged_) {
        replay.finish();
    }
    for (auto& [name, gaps] : gaps_) {
        if (auto result = conclude(gaps); callbacks_.result) {
            callbacks_.result(std::move(result));
        }
    }
    if (const auto& warn = callbacks_.warning) {
        for (const auto& [name, followed] : followed_) {
            std::ranges::for_each(followed.messages.warnings(describe(name) + " in the period"),
                                  warn);
        }
    }
}

// Without a log, the request is only for what the backups have.
QueueResult PeriodReader::conclude(ReplayGaps& gaps) {
    using enum QueueResult::Source;
    const auto& name = gaps.queue();
    const bool is_logged = period_.logs(name);
    const auto last = context_.backup().set().instant;
    const auto end = period_.until.value_or(last);
    QueueResult result{name, backups, period_.first_time(), is_logged ? end : std::min(end, last)};
    if (logged_.contains(name)) {
        result.source = is_logged ? message_log : raft_log;
    }
    if (const auto followed = followed_.find(name); !is_logged && followed != followed_.end()) {
        gaps.prove(result.from, result.to);
        result.not_covered.emplace_back(
            followed->second.is_stream
                ? "messages that were removed between two backups, because the stream is not logged"
                : "messages that were consumed between two backups, because the queue is not "
                  "logged");
    }
    if (!period_.until) {
        result.not_covered.emplace_back("messages that arrived after the last backup");
    }
    for (const auto& gap : unreadable_) {
        gaps.add_unreadable(gap);
    }
    result.gaps = gaps.conclude(result.to, last);
    return result;
}

void PeriodReader::report_queue(const Error& error) {
    if (error.code() == ErrorCode::not_found &&
        dynamic_cast<const MembersNeeded*>(&error) == nullptr) {
        next_queue_ = chosen_.size();
        report(error, "backup " + backup_id());
    } else if (dynamic_cast<const UnsupportedQueue*>(&error) != nullptr) {
        report({error, error.what(),
                "`messages " + backup_id() + "` and `restore " + backup_id() +
                    "` read it from a booted broker."},
               describe(queue()) + " of backup " + backup_id(), &queue());
    } else {
        report(error, describe(queue()) + " of backup " + backup_id(), &queue());
    }
}

// `name`: null if the error concerns all queues.
void PeriodReader::report(const Error& error, const std::string& what, const QueueName* name) {
    if (!is_about_backup(error)) {
        throw error;
    }
    const auto code = error.code();
    const auto& id = ids_[next_backup_ - 1];
    const bool is_open = !backups_.empty() && backups_.back().id == id;
    const auto before = backups_.size() - (is_open ? 1 : 0);
    const auto from = before > 0 ? backups_[before - 1].instant : period_.first_time();
    ResultGap gap{from, std::max(from, is_open ? backups_.back().instant : time_of_backup(id)),
                  what + " cannot be read"};
    if (name != nullptr) {
        gaps_of(*name).add_unreadable(std::move(gap));
    } else {
        unreadable_.push_back(std::move(gap));
    }
    complete_ = false;
    callbacks_.left_out({code == ErrorCode::damaged ? code : ErrorCode::failed,
                         what + " cannot be read: " + error.what(), error.hint()});
}

}  // namespace hot_backup
