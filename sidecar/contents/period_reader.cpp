#include "sidecar/contents/period_reader.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// A backup this long after the period has every stream message of it that later ones have.
constexpr std::chrono::minutes stream_settling_time{1};

std::uint64_t stream_time_of(Timestamp time) {
    const auto since_1970 = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
    return static_cast<std::uint64_t>(std::max<std::int64_t>(since_1970.count(), 0));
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
              .poll = [this] { callbacks_.before_read(0); }} {
    if (period_.since) {
        filter_.earliest = stream_time_of(*period_.since);
    }
    if (period_.until) {
        filter_.latest = stream_time_of(*period_.until);
    }
}

std::optional<Message> PeriodReader::next() {
    for (;;) {
        if (open_) {
            if (auto message = read_queue()) {
                return message;
            }
        } else if (next_queue_ < chosen_.size()) {
            open_next_queue();
        } else if (!open_next_backup()) {
            report_doubts();
            return std::nullopt;
        }
    }
}

// False: there is no other.
bool PeriodReader::open_next_backup() {
    const auto within = period_.backups.size();
    const bool is_later = next_backup_ >= within;
    if (next_backup_ == within + period_.later.size() ||
        (complete_ && period_.until &&
         backups_.back().instant > *period_.until + stream_settling_time)) {
        return false;
    }
    const auto& id =
        is_later ? period_.later[next_backup_ - within] : period_.backups[next_backup_];
    ++next_backup_;
    files_.reset();
    chosen_.clear();
    next_queue_ = 0;
    try {
        backup_ = find_backup_set(repositories_, id);
        files_.emplace(*backup_, callbacks_.before_read, &caches_);
        if (callbacks_.minority) {
            files_->allow_minority([this](const std::string& text) {
                if (minority_warnings_.insert(text).second) {
                    callbacks_.minority(text);
                }
            });
        }
        if (const auto digest = files_->queues_digest(); digest != last_choice_.first) {
            auto metadata = files_->metadata();
            last_choice_ = {digest, callbacks_.choose(metadata)};
        }
        auto chosen = last_choice_.second;
        std::erase_if(chosen,
                      [&](const QueueName& name) { return is_later && !files_->is_stream(name); });
        chosen_ = std::move(chosen);
        backups_.push_back({id, backup_->instant});
        complete_ = true;
    } catch (const Error& error) {
        report(error, "backup " + id);
    }
    return true;
}

void PeriodReader::open_next_queue() {
    const auto& name = chosen_[next_queue_++];
    callbacks_.before_read(0);
    following_ = &followed_.try_emplace(name, filter_, name.name).first->second;
    try {
        if (following_->fingerprint &&
            *following_->fingerprint == files_->fingerprint(name, following_->uses_shared_store)) {
            following_->messages.repeat(backups_.size() - 1);
            return;
        }
        following_->fingerprint.reset();
        open_ = files_->open(name);
        following_->messages.begin(*open_, backups_.size() - 1);
        damaged_ = false;
    } catch (const Error& error) {
        report_queue(error);
    }
}

// Damage concerns only the messages that it has hit.
std::optional<Message> PeriodReader::read_queue() {
    try {
        if (auto message = following_->messages.next()) {
            return message;
        }
        if (!damaged_) {
            following_->uses_shared_store = open_->counts().in_shared_store > 0;
            following_->fingerprint = files_->fingerprint(queue(), following_->uses_shared_store);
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
    return std::nullopt;
}

void PeriodReader::report_doubts() {
    if (const auto warn = std::exchange(callbacks_.warning, {})) {
        for (const auto& [name, followed] : followed_) {
            std::ranges::for_each(followed.messages.warnings(describe(name) + " in the period"),
                                  warn);
        }
    }
}

void PeriodReader::report_queue(const Error& error) {
    if (error.code() == ErrorCode::not_found &&
        dynamic_cast<const MembersNeeded*>(&error) == nullptr) {
        next_queue_ = chosen_.size();
        report(error, "backup " + backup_->id);
    } else if (dynamic_cast<const UnsupportedQueue*>(&error) != nullptr) {
        report({error.code(), error.what(),
                "`messages " + backup_->id + "` and `restore " + backup_->id +
                    "` read it from a booted broker."},
               describe(queue()) + " of backup " + backup_->id);
    } else {
        report(error, describe(queue()) + " of backup " + backup_->id);
    }
}

void PeriodReader::report(const Error& error, const std::string& what) {
    const auto code = error.code();
    if (code != ErrorCode::failed && code != ErrorCode::damaged && code != ErrorCode::not_found) {
        throw error;
    }
    complete_ = false;
    callbacks_.left_out({code == ErrorCode::damaged ? code : ErrorCode::failed,
                         what + " cannot be read: " + error.what(), error.hint()});
}

}  // namespace hot_backup
