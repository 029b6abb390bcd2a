#include "sidecar/transfer/source/queue_gaps.hpp"

#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/definitions/shortfall.hpp"
#include "sidecar/repository/maintenance/complete_backup.hpp"

#include <algorithm>

namespace hot_backup {

std::string earlier_backup_hint(const BackupSet& backup) {
    return omitted_messages_hint(*backup.with_metadata().repository, backup.id);
}

QueueGaps::QueueGaps(const BackupSet& backup, std::function<void(const std::string&)> warn)
    : warn_(std::move(warn)), unavailable_(backup.unavailable), instant_(backup.instant) {
    for (const auto& part : unavailable_) {
        if (part.reason.code() != ErrorCode::not_found) {
            warn_(part.reason.what());
        }
    }
    for (const auto& node : backup.nodes) {
        if (node.summary.coverage && node.summary.coverage->omits_requested()) {
            omitting_.push_back(*node.summary.coverage);
        }
    }
    if (!omitting_.empty()) {
        omission_hint_ = earlier_backup_hint(backup);
    }
    try {
        recorded_ = RecordedCounts(backup);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
        warn_("cannot compare the queues with their recorded counts: " + std::string(error.what()));
    }
}

void QueueGaps::warn_of_omissions(const QueueName& queue) const {
    const auto& recorded = recorded_.of(queue);
    if (const auto omitted = recorded.transient_omitted) {
        warn_("the backup omits " + plural(*omitted, "transient message", "transient messages") +
              " of " + describe(queue) + ". " +
              (omission_hint_.empty() ? transient_hint : omission_hint_));
    }
    if (recorded.unflushed) {
        warn_(describe(queue) +
              " did not respond to the flush: the backup may lack messages that were "
              "published without confirms, and contain acknowledged ones");
    }
}

void QueueGaps::check_files(const QueueName& queue, const QueueCounts& counts) {
    check_omissions(queue);
    check_count(queue, counts.messages, counts.transient);
}

// A queue that hibernated could not even be counted. Only the coverage names it, among at most ten.
bool QueueGaps::omits_requested(const QueueName& queue) const {
    const auto& recorded = recorded_.of(queue);
    const auto is_queue = [&](const TransientBacklog& omitted) {
        return omitted.vhost == queue.vhost && omitted.name == queue.name;
    };
    return std::ranges::any_of(omitting_, [&](const Coverage& coverage) {
        const bool names_all = coverage.largest_omitted.size() == coverage.transient_omitted_queues;
        return recorded.transient_omitted ||
               std::ranges::any_of(coverage.largest_omitted, is_queue) ||
               (!names_all && !recorded.transient_included);
    });
}

void QueueGaps::check_omissions(const QueueName& queue) {
    if (omits_requested(queue)) {
        losses_.emplace_back(
            ErrorCode::failed,
            "the backup could not include the transient messages of " + describe(queue),
            omission_hint_);
    }
}

void QueueGaps::check_booted(const QueueName& queue, std::optional<std::uint64_t> messages) {
    check_omissions(queue);
    if (const auto transient = recorded_.of(queue).transient_included) {
        losses_.emplace_back(ErrorCode::failed,
                             "a booted broker discards the " +
                                 plural(*transient, "transient message", "transient messages") +
                                 " of " + describe(queue),
                             "Only the backup's files have them: `messages` without --boot prints "
                             "them, and `import` delivers them.");
        lost_[queue] = losses_.back().what();
    }
    if (messages) {
        check_count(queue, *messages, std::nullopt);
    }
}

void QueueGaps::check_node_local(const std::string& what) {
    for (const auto& [node, reason] : unavailable_) {
        losses_.emplace_back(reason,
                             "any " + what + " of " + node + " are left out: " + reason.what(),
                             reason.hint());
    }
}

void QueueGaps::check_count(const QueueName& queue, std::uint64_t messages,
                            std::optional<std::uint64_t> transient) {
    if (const auto shortfall = find_shortfall(recorded_.of(queue), messages, transient)) {
        losses_.emplace_back(
            ErrorCode::failed, describe(queue) + ' ' + to_text(*shortfall),
            "Another backup may have the others: see `history`. Please report this.");
        lost_[queue] = "it " + to_text(*shortfall);
    }
}

QueueResult QueueGaps::result_of(const QueueName& queue) const {
    QueueResult result{queue, QueueResult::Source::backup, instant_, instant_};
    const auto& recorded = recorded_.of(queue);
    if (const auto loss = lost_.find(queue); loss != lost_.end()) {
        result.gaps.push_back({instant_, instant_, loss->second});
    }
    if (recorded.transient_omitted) {
        result.not_covered.push_back(omitted_transient(*recorded.transient_omitted));
    } else if (omits_requested(queue)) {
        result.not_covered.emplace_back("any transient messages, which could not be read");
    }
    if (recorded.unflushed) {
        result.not_covered.emplace_back("unconfirmed messages, because the queue was not flushed");
    }
    return result;
}

}  // namespace hot_backup
