#include "sidecar/rabbitmq/queue/log_follower.hpp"

#include "erlang_port/external_term.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t unknown_raft_term = UINT64_MAX;

LogFollower::Logged logged_message(std::uint64_t index, erlang::TermView entry) {
    return {index, std::string(1, erlang::version_byte).append(fifo::message_in(entry).bytes())};
}

}  // namespace

void LogFollower::begin(View view) {
    view_ = std::move(view);
    std::ranges::sort(view_.members, std::greater(), &RaLog::last);
    next_waiting_ = 0;
    rewind_replaced();
    attempted_ = visited_;
}

// The newest log decides what follows its snapshot. Before that, any member may have an entry that
// a later leader replaced.
const RaLog* LogFollower::holder_of(std::uint64_t index) const {
    if (view_.members.empty() || index > view_.members.front().last().second) {
        return nullptr;
    }
    const auto& newest = view_.members.front();
    if (const auto& snapshot = newest.snapshot();
        newest.has(index) && (!snapshot || index > snapshot->index)) {
        return &newest;
    }
    const RaLog* holder = nullptr;
    for (const auto& member : view_.members) {
        if (member.has(index) && (holder == nullptr || member.entries().term_of(index) >
                                                           holder->entries().term_of(index))) {
            holder = &member;
        }
    }
    return holder;
}

erlang::TermView LogFollower::read(std::uint64_t index) const {
    return erlang::TermView::of_message(holder_of(index)->read(index));
}

std::optional<std::uint64_t> LogFollower::next_index() const {
    auto next = attempted_ + 1;
    if (has(next)) {
        return next;
    }
    next = UINT64_MAX;
    for (const auto& member : view_.members) {
        const auto& entries = member.entries().all();
        const auto later = std::ranges::upper_bound(entries, attempted_, {}, &RaEntry::index);
        next = later != entries.end() ? std::min(next, later->index) : next;
    }
    return has(next) ? std::optional(next) : std::nullopt;
}

// A new leader may have replaced the uncommitted end of the previous backup's log.
void LogFollower::rewind_replaced() {
    const auto last =
        view_.members.empty() ? 0 : std::min(visited_, view_.members.front().last().second);
    auto kept = last;
    for (; kept > 0 && has(kept); --kept) {
        const auto term = std::prev(terms_.upper_bound(kept))->second;
        if (term == unknown_raft_term || (holder_of(kept)->entries().term_of(kept) <= term &&
                                          fifo::time_of(read(kept)) <= newest_time_)) {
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
    while (const auto index = next_index()) {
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
        if (const auto entry = read(index); fifo::time_of(entry) < period_.from) {
            given_.insert(index);
            return logged_message(index, entry);
        }
        next_waiting_ = SIZE_MAX;
    }
    return std::nullopt;
}

std::optional<LogFollower::Logged> LogFollower::visit(std::uint64_t index) {
    const auto entry = read(index);
    const auto time = fifo::time_of(entry);
    skip_to(index - 1, time);
    const auto term = holder_of(index)->entries().term_of(index);
    if (const auto before = terms_.empty() ? unknown_raft_term : terms_.rbegin()->second;
        term != before) {
        // Each leader begins with a noop. Where two logs meet, a whole term may be missing.
        const bool may_skip_term =
            view_.members.size() > 1 && term - 1 > before && !holder_of(index)->has(index - 1);
        if (before != unknown_raft_term && (!entry.is_record("noop") || may_skip_term)) {
            report_gap(time, "no backup has the first entries of a new leader");
        }
        terms_[index] = term;
    }
    const bool is_new = adds_message(entry);
    visited_ = index;
    newest_time_ = std::max(newest_time_, time);
    covered_until_ = std::max(covered_until_.value_or(time), time);
    ended_ = ended_ || fifo::is_deletion(entry);
    if (time < period_.from || time > period_.to) {
        return std::nullopt;
    }
    given_.insert(index);
    return is_new ? std::optional(logged_message(index, entry)) : std::nullopt;
}

bool LogFollower::adds_message(erlang::TermView entry) {
    if (!entry.is_record("$usr")) {
        return false;
    }
    const auto command = entry[2];
    if (const auto publication = fifo::publication_in(command, entry.after(command))) {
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
    if (!view_.members.empty()) {
        skip_to(view_.members.front().last().second, view_.instant);
    }
    if (!view_.waiting && !ended_) {
        ended_ = true;
        report_gap(view_.instant, "the queue was deleted, and no backup has the end of its log");
    }
    covered_until_ = view_.instant;
    view_.members.clear();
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
