#include "sidecar/contents/replay/queue_replay.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/rabbitmq/message/death_history.hpp"

#include <algorithm>

namespace hot_backup {

void QueueReplay::begin(std::size_t backup) {
    backup_ = backup;
    if (context_.is_new_timeline()) {
        report_rollback();
    }
    quorum_.begin();
    quorum_.update_tracked(backup);
    if (is_logged_ && !period_.as_of) {
        classic_.begin();
    }
    // If the type has changed, the present one comes last.
    reads_quorum_ = classic_.is_following();
    types_left_ = 2;
}

void QueueReplay::report_rollback() {
    const auto from = context_.previous()->set().instant;
    Timestamp to;
    for (const auto& slice : context_.backup().slices()) {
        to = std::max(to, slice.from > from ? slice.from : context_.backup().set().instant);
    }
    gaps_.add(from, to, "the broker was restored or rolled back");
}

std::optional<Message> QueueReplay::next() {
    for (; types_left_ > 0; --types_left_, reads_quorum_ = !reads_quorum_) {
        while (auto replayed = reads_quorum_ ? quorum_.next() : classic_.next()) {
            if ((filter_.accepts && !filter_.accepts(replayed->message)) || is_repeat(*replayed) ||
                skips_retry(replayed->message)) {
                continue;
            }
            if (tracks_) {
                last_backups_.push_back(backup_);
                if (reads_quorum_ && !is_logged_) {
                    quorum_.track(&last_backups_.back());
                }
            }
            gaps_.flush();
            return std::move(replayed->message);
        }
    }
    return std::nullopt;
}

// Equal messages are given as often as they entered at any one attempt.
bool QueueReplay::skips_retry(const Message& message) {
    const auto deaths = count_deaths_in(queue_.name, message.properties);
    if (!period_.skips_retries) {
        retries_ += deaths > 0 && !period_.as_of ? 1 : 0;
        return false;
    }
    const auto stable = stable_identity_of(message, {{queue_.name}, filter_.key});
    const auto identity = (stable.high ^ stable.route) + stable.received;
    auto& given = given_[identity];
    const bool skips = deaths > 0 && ++attempts_[identity ^ (deaths << 48U)] <= given;
    ++(skips ? retries_ : given);
    return skips;
}

bool QueueReplay::is_repeat(const ReplayedMessage& replayed) {
    if (!period_.has_restores) {
        return false;
    }
    const auto identity = replay_identity(replayed.message);
    if (replayed.publisher && context_.is_restorer(*replayed.publisher)) {
        if (restorers_.insert(*replayed.publisher).second) {
            std::ranges::sort(identities_);
            sorted_ = std::ssize(identities_);
        }
        if (std::binary_search(identities_.begin(), identities_.begin() + sorted_, identity)) {
            ++repeats_;
            return true;
        }
    }
    identities_.push_back(identity);
    return false;
}

void QueueReplay::finish() {
    quorum_.finish();
    classic_.check_nodes();
    if (retries_ > 0) {
        context_.reports().warning(
            describe(queue_) + " got " + plural(retries_, "message", "messages") +
            " back through a dead letter exchange. " +
            (period_.skips_retries
                 ? "These retries are skipped"
                 : "Each retry is repeated; --skip-retries gives every message once"));
    }
    if (repeats_ > 0) {
        context_.reports().warning(describe(queue_) + " got " +
                                   plural(repeats_, "message", "messages") +
                                   " again from a restore in the period; each is included once");
    }
}

}  // namespace hot_backup
