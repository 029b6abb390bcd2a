#include "sidecar/transfer/source/queue_gaps.hpp"

#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/definitions/shortfall.hpp"

namespace hot_backup {

QueueGaps::QueueGaps(const BackupSet& backup, std::function<void(const std::string&)> warn)
    : warn_(std::move(warn)), unavailable_(backup.unavailable), instant_(backup.instant) {
    for (const auto& part : unavailable_) {
        if (part.reason.code() != ErrorCode::not_found) {
            warn_(part.reason.what());
        }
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
              " of " + describe(queue) + ". " + transient_hint);
    }
    if (recorded.unflushed) {
        warn_(describe(queue) +
              " did not respond to the flush: the backup may lack messages that were "
              "published without confirms, and contain acknowledged ones");
    }
}

void QueueGaps::check_files(const QueueName& queue, const QueueCounts& counts) {
    check_count(queue, counts.messages, counts.transient);
}

void QueueGaps::check_booted(const QueueName& queue, std::optional<std::uint64_t> messages) {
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
    }
    if (recorded.unflushed) {
        result.not_covered.emplace_back("unconfirmed messages, because the queue was not flushed");
    }
    return result;
}

}  // namespace hot_backup
