#include "sidecar/message_log/tap_audit.hpp"

#include "sidecar/repository/format/log_pattern.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// Queues send their records concurrently, so a file is only roughly ordered by time.
constexpr std::chrono::seconds tap_disorder{1};

}  // namespace

void TapAudit::add(const TapRecord& record) {
    using enum TapRecord::Type;
    if (record.type == untapped) {
        is_untapped_ = true;
        return;
    }
    if (record.type == start) {
        restart(record);
    } else if (is_interrupted_) {
        report({}, node_proven(), record.time + tap_disorder, "the node lost a part of its spool");
    }
    if (record.type == message || record.type == mark) {
        count(record);
    }
    is_stopped_ = record.type == stop;
    is_interrupted_ = is_new_spool_ = false;
    last_record_ = std::max(last_record_, record.time);
}

// A queue that opened after this time may be unknown.
Timestamp TapAudit::node_proven() const {
    return is_stopped_ ? last_record_
                       : std::max(spool_.cursor.instant, last_record_ - tap_disorder);
}

void TapAudit::restart(const TapRecord& record) {
    const bool is_clean = is_stopped_ && !is_interrupted_;
    const std::string cause = is_clean ? "the node may have run without the message log"
                                       : "the node or its message log stopped unexpectedly";
    const bool has_gap = !(is_clean && record.is_seamless) && (!is_new_spool_ || is_interrupted_);
    if (has_gap) {
        report({}, node_proven(), record.time, cause);
    }
    for (const auto& [number, run] : std::exchange(runs_, {})) {
        report(run.queue, run.proven, record.time, cause, !has_gap);
    }
}

void TapAudit::count(const TapRecord& record) {
    const bool is_mark = record.type == TapRecord::Type::mark;
    const auto from = spool_.cursor.instant;
    auto found = runs_.find(record.run);
    if (found == runs_.end()) {
        if (!is_mark) {
            return;  // its next mark reports it
        }
        // The pattern may have changed during a restart.
        const auto& pattern = spool_.cursor.pattern;
        const bool was_selected = pattern == spool_.pattern || is_logged_by(pattern, record.queue);
        if (!(record.is_seamless && was_selected) && record.opened >= from) {
            report(record.queue, from, record.opened, "the queue was not logged",
                   pattern == spool_.pattern);
        }
        found = runs_
                    .emplace(record.run,
                             SpoolCursor::Run{record.queue, 0, std::max(from, record.opened)})
                    .first;
    }
    auto& run = found->second;
    if (const auto before = record.count - (is_mark ? 0 : 1); before > run.count) {
        auto& drops = drops_[record.run];
        if (drops.empty() || run.proven > drops.back().to + tap_disorder) {
            drops.push_back({run.queue, run.proven, record.time});
        }
        drops.back().to = record.time;
        drops.back().messages += before - run.count;
    }
    run.count = std::max(run.count, record.count);
    run.proven = record.time;
    if (record.is_deselected) {
        report(run.queue, record.time, std::max(record.time, spool_.instant),
               "the queue was not logged", false);
    }
    if (record.has_ended || record.is_deselected) {
        runs_.erase(found);
    }
}

std::map<std::uint64_t, SpoolCursor::Run> TapAudit::finish() {
    const std::string cause = spool_.is_of_stopped_node
                                  ? "the node stopped unexpectedly"
                                  : "the message log was stalled or could not write";
    is_interrupted_ = is_interrupted_ || (spool_.is_of_stopped_node && !is_stopped_);
    if (is_interrupted_) {
        report({}, node_proven(), spool_.sealed, cause);
    }
    // Otherwise a queue without a run counts as one without messages.
    if (is_untapped_) {
        report({}, spool_.cursor.instant, spool_.sealed,
               "the message log is turned off for classic queues on this version of RabbitMQ");
    }
    for (const auto& [number, run] : runs_) {
        if (run.proven < spool_.instant) {
            report(run.queue, run.proven, spool_.sealed,
                   is_interrupted_ ? cause : "the queue was not logged", !is_interrupted_);
        }
    }
    // A stalled writer may still deliver their records.
    if (!is_interrupted_) {
        std::erase_if(runs_, [&](const auto& run) { return run.second.proven < spool_.instant; });
    }
    for (const auto& [number, drops] : drops_) {
        for (const auto& [queue, from, to, messages] : drops) {
            report(queue, from, to,
                   "the spool was full or too slow (messages dropped: " + std::to_string(messages) +
                       ")");
        }
    }
    return std::move(runs_);
}

void TapAudit::report(const QueueName& queue, Timestamp from, Timestamp to,
                      const std::string& cause, bool is_fault) {
    slice_.table.gaps.push_back(
        {"", queue.vhost, queue.name, std::min(from, to), std::max(from, to), cause});
    if (is_fault) {
        slice_.faults.push_back(slice_.table.gaps.back());
    }
}

}  // namespace hot_backup
