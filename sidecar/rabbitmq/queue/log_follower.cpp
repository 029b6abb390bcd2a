#include "sidecar/rabbitmq/queue/log_follower.hpp"

#include "erlang_port/external_term.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t unknown_raft_term = UINT64_MAX;

LogFollower::Logged logged_message(std::uint64_t index, erlang::TermView entry,
                                   std::optional<fifo::Pid> publisher = {}) {
    return {index, std::string(1, erlang::version_byte).append(fifo::message_in(entry).bytes()),
            std::move(publisher), fifo::time_of_command(entry)};
}

}  // namespace

void LogFollower::start_at(const fifo::State& state, bool is_given) {
    visited_ = state.index;
    newest_time_ = state.now;
    covered_until_ = std::max(covered_until_.value_or(state.now), state.now);
    terms_[0] = unknown_raft_term;
    for (const auto& [publisher, next_sequence] : state.publishers) {
        publishers_[publisher].accepted =
            IntervalSet(0, static_cast<std::uint64_t>(next_sequence - 1));
    }
    if (is_given) {
        given_ = IntervalSet(0, visited_);
    }
}

void LogFollower::begin(View view) {
    view_ = std::move(view);
    next_waiting_ = 0;
    rewind_replaced();
    attempted_ = visited_;
}

erlang::TermView LogFollower::read(std::uint64_t index) const {
    return erlang::TermView::of_message(view_.log.read(index));
}

// A new leader may have replaced the uncommitted end of the previous backup's log.
void LogFollower::rewind_replaced() {
    const auto last = std::min(visited_, view_.log.last_index());
    auto kept = last;
    for (; kept > 0 && has(kept); --kept) {
        const auto term = std::prev(terms_.upper_bound(kept))->second;
        if (term == unknown_raft_term ||
            (view_.log.term_of(kept) <= term &&
             fifo::time_at(view_.log, kept, view_.instant) <= newest_time_)) {
            break;
        }
    }
    if (kept < last) {
        visited_ = kept;
        terms_.erase(terms_.upper_bound(kept), terms_.end());
    }
}

std::optional<LogFollower::Logged> LogFollower::next() {
    if (auto message = next_waiting()) {
        return message;
    }
    while (const auto index = view_.log.index_after(attempted_)) {
        attempted_ = *index;
        if (auto message = visit(*index)) {
            return message;
        }
    }
    finish();
    return std::nullopt;
}

std::optional<LogFollower::Logged> LogFollower::next_waiting() {
    while (view_.instant >= period_.from && view_.waiting &&
           next_waiting_ < view_.waiting->size()) {
        const auto index = (*view_.waiting)[next_waiting_++];
        if (given_.contains(index) || !has(index)) {
            continue;
        }
        if (const auto entry = read(index); fifo::time_of_command(entry) < period_.from) {
            given_.insert(index);
            return logged_message(index, entry);
        }
        next_waiting_ = SIZE_MAX;
    }
    return std::nullopt;
}

std::optional<LogFollower::Logged> LogFollower::visit(std::uint64_t index) {
    const auto entry = read(index);
    fifo::require_known_version(entry);
    const auto recorded = fifo::time_of(entry);
    if (!recorded) {
        // No leader wrote it, so its term need not have begun with a noop.
        skip_to(index - 1, fifo::time_at(view_.log, index, view_.instant));
        terms_.try_emplace(0, unknown_raft_term);  // it may be the first entry
        visited_ = index;
        return std::nullopt;
    }
    const auto time = *recorded;
    skip_to(index - 1, time);
    const auto term = view_.log.term_of(index);
    if (const auto before = terms_.empty() ? unknown_raft_term : terms_.rbegin()->second;
        term != before) {
        // Each leader begins with a noop. Where two logs meet, a whole term may be missing.
        const bool may_skip_term = view_.log.members() > 1 && term - 1 > before &&
                                   !view_.log.holder_of(index)->is_contiguous_at(index);
        if (before != unknown_raft_term && (!entry.is_record("noop") || may_skip_term)) {
            report_gap(time, "no backup has the first entries of a new leader");
        }
        terms_[index] = term;
        highest_term_ = std::max(highest_term_, term);
    }
    std::optional<fifo::Pid> publisher;
    const bool is_new = adds_message(entry, publisher);
    visited_ = index;
    newest_time_ = std::max(newest_time_, time);
    covered_until_ = std::max(covered_until_.value_or(time), time);
    ended_ = ended_ || fifo::is_deletion(entry);
    if (time < period_.from || time > period_.to) {
        return std::nullopt;
    }
    given_.insert(index);
    return is_new ? std::optional(logged_message(index, entry, std::move(publisher)))
                  : std::nullopt;
}

bool LogFollower::adds_message(erlang::TermView entry, std::optional<fifo::Pid>& publisher) {
    if (!entry.is_record("$usr")) {
        return false;
    }
    const auto command = entry[2];
    if (const auto publication = fifo::publication_in(command, entry.after(command))) {
        publisher = publication->publisher;
        return accept(*publication);
    }
    if (command.is_record("down") && !command[2].is_atom("noconnection")) {
        publishers_.erase(fifo::decode_pid(command[1]));
    }
    // A requeue copies the message of an earlier entry.
    return command.is_record("requeue") &&
           !given_.contains(static_cast<std::uint64_t>(command[3].integer()));
}

// After a hole, the sequence number that the queue expected is unknown: each is taken once.
bool LogFollower::accept(const fifo::Publication& publication) {
    if (!publication.publisher) {
        return true;
    }
    auto& [accepted, known_since] = publishers_[*publication.publisher];
    const auto sequence = static_cast<std::uint64_t>(publication.sequence);
    if (accepted.contains(sequence)) {
        return false;
    }
    if (sequence == 1) {
        known_since = holes_;
    } else if (known_since.value_or(0) == holes_ && !accepted.contains(sequence - 1)) {
        return false;
    }
    accepted.insert(sequence);
    return true;
}

void LogFollower::finish() {
    skip_to(view_.log.last_index(), view_.instant);
    if (!view_.waiting && !ended_) {
        ended_ = true;
        report_gap(view_.instant, "the queue was deleted, and no backup has the end of its log");
    }
    covered_until_ = view_.instant;
    view_.log = {};
    view_.waiting = std::vector<std::uint64_t>();
}

// The entries up to `index` that were not visited are lost. None of them is later than `time`.
void LogFollower::skip_to(std::uint64_t index, std::int64_t time) {
    if (index > visited_) {
        report_gap(time, "no backup has its log entries " + std::to_string(visited_ + 1) + " to " +
                             std::to_string(index));
        terms_[visited_ + 1] = unknown_raft_term;
        visited_ = index;
    }
}

void LogFollower::report_gap(std::int64_t end, const std::string& cause) {
    ++holes_;
    if (covered_until_ && *covered_until_ <= period_.to && end >= period_.from) {
        report_({std::clamp(*covered_until_, period_.from, end), std::min(end, period_.to)}, cause);
    }
}

}  // namespace hot_backup
