#include "sidecar/undo/log/discard_replay.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::optional<std::uint64_t> unsigned_limit(std::optional<std::int64_t> limit) {
    if (!limit) {
        return std::nullopt;
    }
    return static_cast<std::uint64_t>(std::max<std::int64_t>(*limit, 0));
}

class DiscardReplay {
public:
    DiscardReplay(const DiscardReplayRequest& request, QuorumWindows& windows,
                  const std::function<void(const DiscardStep&)>& consume)
        : request_(request), windows_(windows), consume_(consume) {}

    DiscardReplayResult run() {
        attempt([&] { adopt(request_.start()); });
        index_ = state_ ? state_->index : request_.first - 1;
        while (index_ < request_.last) {
            throw_if_interrupted();
            const auto next = request_.log.index_after(index_).value_or(UINT64_MAX);
            if (next == index_ + 1) {
                ++index_;
                attempt([&] { apply(); });
            } else {
                index_ = std::min(next - 1, request_.last);
                state_.reset();
            }
            if (index_ >= request_.first) {
                report();
            }
            if (!state_) {
                result_.last_unknown = index_;
                attempt([&] { resume(); });
            }
        }
        result_.spare_returns = state_ ? fifo::spare_returns(*state_) : 0;
        return result_;
    }

private:
    void attempt(const std::function<void()>& step) try { step(); } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        state_.reset();
        failure_ = error.what();
    }

    void adopt(fifo::State state) {
        settings_ = state.settings;
        state_ = std::move(state);
        failure_.clear();
    }

    bool is_tightened_by(const fifo::Settings& next) const {
        const bool ends_guarantee = settings_.at_least_once && !next.at_least_once;
        return ends_guarantee ||
               opens_discard_window(discard_limits_of(settings_), discard_limits_of(next));
    }

    void resume() {
        if (auto snapshot = request_.snapshot_at(index_)) {
            if (index_ >= request_.first && is_tightened_by(snapshot->settings)) {
                result_.has_missed_change = true;
            }
            adopt(std::move(*snapshot));
        }
    }

    // The settings and windows are followed even without a state.
    void apply() {
        const auto entry = erlang::TermView::of_message(request_.log.read(index_));
        if (state_ && index_ < request_.first) {
            fifo::apply_entry(*state_, index_, entry);
            settings_ = state_->settings;
            time_ = from_raft_time(state_->now);
            return;
        }
        time_ = from_raft_time(fifo::time_of(entry).value_or(to_raft_time(time_)));
        effect_ = fifo::effect_of(entry);
        if (effect_ == fifo::Effect::configures) {
            auto next = fifo::decode_settings(entry[2][1], fifo::newest_version);
            if (index_ >= request_.first && is_tightened_by(next)) {
                windows_[index_] = {time_, discard_limits_of(next)};
            }
            settings_ = std::move(next);
        }
        if (state_) {
            fifo::apply_entry(*state_, index_, entry);
        }
    }

    const QuorumWindow* watched_window() const {
        const auto* last = windows_.empty() ? nullptr : &windows_.rbegin()->second;
        return last != nullptr && time_ <= last->watched_until() ? last : nullptr;
    }

    // The limits are those of the window: messages keep their TTL when its policy is removed.
    Discard discard_by(fifo::Limit limit) const {
        Discard discard{.first = time_, .dead_letters = discard_limits_of(settings_).dead_letters};
        if (limit == fifo::Limit::deliveries) {
            discard.cause = Discard::Cause::delivery_limit;
            discard.limit = unsigned_limit(settings_.delivery_limit);
            return discard;
        }
        const auto& window = windows_.rbegin()->second;
        discard.episode = window.opened;
        discard.first = std::max(time_, window.opened);
        if (limit == fifo::Limit::ttl) {
            discard.cause = Discard::Cause::ttl;
            discard.limit = window.limits.ttl;
        } else {
            discard.limit = window.limits.max_length;
            discard.byte_limit = window.limits.max_bytes;
        }
        return discard;
    }

    void report() {
        if (!state_) {
            report_unknown();
            return;
        }
        const auto* window = watched_window();
        for (const auto& [limit, messages] : state_->discarded) {
            if (limit == fifo::Limit::deliveries || (window != nullptr && time_ <= window->end())) {
                consume_({index_, discard_by(limit), messages, &*state_});
            } else if (window != nullptr) {
                cut_off(limit, "the queue went on discarding after the time that is recorded");
            } else if (windows_.empty() && routine_.insert(limit).second) {
                note_routine(limit, messages.front());
            }
        }
    }

    // A hole is reported as such, and is no reason to suspect the delivery limit.
    void report_unknown() {
        if (settings_.at_least_once) {
            return;
        }
        const auto reason = failure_.empty() ? "entries of its Raft log were missing"
                                             : "its Raft log could not be replayed: " + failure_;
        if (const auto* window = watched_window(); window != nullptr && time_ <= window->end()) {
            const auto limits = discard_limits_of(settings_);
            const auto& opening = window->limits;
            if (limits.max_length || limits.max_bytes) {
                cut_off(fifo::Limit::length, reason);
            }
            if (opening.ttl) {
                cut_off(fifo::Limit::ttl, reason);
            }
        }
        if (!failure_.empty() && settings_.delivery_limit && effect_ == fifo::Effect::may_return) {
            cut_off(fifo::Limit::deliveries, reason);
        }
    }

    void cut_off(fifo::Limit limit, const std::string& reason) {
        auto discard = discard_by(limit);
        if (cut_off_.emplace(limit, discard.episode).second) {
            discard.cut_off = reason;
            consume_({index_, std::move(discard), {}, state_ ? &*state_ : nullptr});
        }
    }

    // An expired message's age stands for a TTL that the queue no longer has.
    void note_routine(fifo::Limit limit, std::uint64_t message) {
        QuorumWindow window{time_, discard_limits_of(settings_)};
        if (limit == fifo::Limit::ttl && request_.log.has(message)) {
            const auto entry = erlang::TermView::of_message(request_.log.read(message));
            const auto age = unsigned_limit(to_raft_time(time_) - fifo::time_of_command(entry));
            window.limits.ttl = std::max(window.limits.ttl, age);
        }
        const auto reach = window.watched_until() - window.opened;
        result_.routine_since = std::min(result_.routine_since, time_ - reach);
    }

    const DiscardReplayRequest& request_;
    QuorumWindows& windows_;
    const std::function<void(const DiscardStep&)>& consume_;
    // Of the current entry.
    std::uint64_t index_ = 0;
    Timestamp time_;
    fifo::Effect effect_ = fifo::Effect::other;
    fifo::Settings settings_;
    std::optional<fifo::State> state_;  // none after a hole or a failure
    std::string failure_;
    std::set<std::pair<fifo::Limit, Timestamp>> cut_off_;
    std::set<fifo::Limit> routine_;
    DiscardReplayResult result_;
};

}  // namespace

bool is_same_record(const Discard& one, const Discard& other) {
    return one.cause == other.cause && one.episode == other.episode &&
           one.dead_letters == other.dead_letters;
}

void extend_record(Discard& record, const Discard& step) {
    record.first = std::min(record.first, step.first);
    if (record.cut_off.empty()) {
        record.cut_off = step.cut_off;
    }
}

DiscardLimits discard_limits_of(const fifo::Settings& settings) {
    DiscardLimits limits{.ttl = unsigned_limit(settings.message_ttl)};
    if (settings.drop_head) {
        limits.max_length = unsigned_limit(settings.max_length);
        limits.max_bytes = unsigned_limit(settings.max_bytes);
    }
    if (settings.dead_letter_exchange) {
        limits.dead_letters = {*settings.dead_letter_exchange, settings.dead_letter_key};
    }
    return limits;
}

DiscardReplayResult replay_discards(const DiscardReplayRequest& request, QuorumWindows& windows,
                                    const std::function<void(const DiscardStep&)>& consume) {
    return DiscardReplay(request, windows, consume).run();
}

}  // namespace hot_backup
