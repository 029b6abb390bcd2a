#include "sidecar/transfer/restore/restore_forecast.hpp"

#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"
#include "sidecar/transfer/target/deadlines.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::map<QueueName, ExpectedCount> estimate_from_statistics(const BackupSet& backup) {
    std::map<QueueName, ExpectedCount> messages;
    for (const auto& node : backup.nodes) {
        read_statistics(*node.repository, node.backup, [&](const QueueStatistics& queue) {
            auto& count = messages[{queue.vhost, queue.name}].messages;
            // Each replica of a stream has its own count.
            count =
                std::max(count, queue.last_offset
                                    ? *queue.last_offset - queue.first_offset.value_or(0) + 1
                                    : queue.ready.value_or(0) + queue.unacknowledged.value_or(0));
        });
    }
    return messages;
}

std::map<QueueName, ExpectedCount> counts_in_sandbox(const SandboxSource& sandbox) {
    std::map<QueueName, ExpectedCount> counts;
    for (const auto& [queue, contents] : sandbox.contents()) {
        if (contents.messages) {
            counts[queue] = {*contents.messages, false};
        }
    }
    return counts;
}

std::uint64_t count_remaining(MessageSource& messages) {
    std::uint64_t count = 0;
    while (messages.next()) {
        ++count;
    }
    return count;
}

}  // namespace

std::map<QueueName, ExpectedCount> RestoreForecast::predict() {
    auto expected = estimate_from_statistics(backup_);
    for (const auto& queue : plan_.queues) {
        if (survey_.readable.contains(queue.move.from)) {
            expected[queue.move.from] = {count_to_deliver(queue), false};
        } else if (only_missing(queue)) {
            listener_.warning("which messages " + describe(queue.move.to) +
                              " lacks is known only after a boot: the count includes all messages");
        }
        if (const auto earlier = earlier_.find(queue.move.to);
            earlier != earlier_.end() && expected.contains(queue.move.from)) {
            auto& count = expected.at(queue.move.from);
            count.messages -=
                std::min(count.messages, earlier->second.position + earlier->second.ahead);
            count.estimated = count.estimated || !earlier->second.exact;
        }
    }
    return expected;
}

std::uint64_t RestoreForecast::count_to_deliver(const PlannedQueue& queue) {
    const auto& name = queue.move.from;
    if (!is_period()) {
        const auto total = survey_.readable.at(name).messages;
        require_numbers(choice_, name, total);
        const bool skips =
            only_missing(queue) || (queue.skipped && !queue.skipped->numbers.empty());
        const bool may_drop_expired =
            queue.settings.limits.message_ttl && !queue.settings.dead_letter_target;
        if (!skips && !may_drop_expired && choice_.is_all()) {
            return total;
        }
    }
    WantedMessages wanted(source_, queue, rules_, poll_);
    std::uint64_t count = 0;
    while (const auto message = wanted.next()) {
        count += is_expired(*message, queue) ? 0U : 1U;
    }
    if (const auto present = wanted.present()) {
        present_[name] = *present;
        listener_.already_present(queue.move.to, *present);
    }
    warn_of_caveats(name, wanted.chosen().caveats(), request_, listener_);
    return count;
}

bool RestoreForecast::is_expired(const Message& message, const PlannedQueue& queue) const {
    return rules_.keep_deadlines && !request_.rerouting && queue.type != QueueType::stream &&
           is_dropped_as_expired(message, queue.settings);
}

void warn_of_caveats(const QueueName& queue, const FilterCaveats& caveats,
                     const RestoreRequest& request, RestoreListener& listener) {
    for (const auto& text :
         caveats.warnings(queue, request.period ? CaveatNumbers::omitted : CaveatNumbers::shown)) {
        listener.warning(text);
    }
}

void RestoreForecast::try_regex() {
    for (const auto& [queue, counts] : survey_.readable) {
        const auto reader = source_.open(queue, poll_);
        ChosenMessages chosen(*reader, choice_, poll_);
        try {
            count_remaining(chosen);
        } catch (const Error& error) {
            // The delivery reports corruption, and continues with the other queues.
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
        }
    }
}

std::map<QueueName, Error> RestoreForecast::assess(const SandboxSource* sandbox) {
    const auto booted = sandbox != nullptr ? counts_in_sandbox(*sandbox)
                        : request_.dry_run ? estimate_from_statistics(backup_)
                                           : std::map<QueueName, ExpectedCount>();
    const auto evictions = assess_plan(
        plan_, [&](const PlannedQueue& queue) { return pending(queue, booted); },
        rules_.keep_deadlines);
    listener_.assessed(plan_, evictions);
    if (request_.allow_eviction) {
        return {};
    }
    refuse_evictions(plan_.policy_evictions);
    std::map<QueueName, Error> full;
    for (const auto& eviction : evictions) {
        const auto queue = std::ranges::find(plan_.queues, eviction.queue,
                                             [](const PlannedQueue& one) { return one.move.to; });
        // A stream's original may have exceeded the same limit by a segment.
        if (eviction.live > 0 || queue->type != QueueType::stream) {
            full.try_emplace(queue->move.from, queue_too_small(eviction));
        }
    }
    return full;
}

// `booted` has the lengths of the queues that only a sandbox can read.
PendingMessages RestoreForecast::pending(const PlannedQueue& queue,
                                         const std::map<QueueName, ExpectedCount>& booted) {
    const auto& from = queue.move.from;
    const auto entry =
        journal_ != nullptr && !queue.to_declare ? journal_->find(queue.move.to) : QueueJournal();
    // A stream that an earlier run began has only restored messages, and its original may have
    // exceeded the limit by a segment.
    if (request_.definitions_only ||
        (queue.type == QueueType::stream && entry.sent > 0 && entry.stream.start_offset == 0)) {
        return {0};
    }
    const auto delivered = queue.to_declare ? 0 : earlier_[queue.move.to].position;
    if (survey_.readable.contains(from)) {
        return {is_period() ? std::nullopt : std::optional(survey_.readable.at(from).messages),
                [this, &queue, delivered] { return measure(queue, delivered); }};
    }
    if (!booted.contains(from) || only_missing(queue) || !choice_.is_all()) {
        return {};
    }
    return {std::max(booted.at(from).messages, delivered) - delivered};
}

QueueLoad RestoreForecast::measure(const PlannedQueue& queue, std::uint64_t delivered) {
    WantedMessages wanted(source_, queue, rules_, poll_);
    const auto rule = size_rule(queue.type, target_.identity().rabbitmq_version);
    const auto resumes_after = only_missing(queue) ? 0 : delivered;
    QueueLoad load;
    for (std::uint64_t number = 1; const auto message = wanted.next(); ++number) {
        if (number > resumes_after && !is_expired(*message, queue)) {
            load.add(*message, rule);
        }
    }
    return load;
}

std::map<QueueName, Error> RestoreForecast::check_earlier_attempts(
    const std::function<std::uint64_t(const QueueName&)>& consumed) {
    std::map<QueueName, Error> failures;
    for (const auto& queue : plan_.queues) {
        const auto& to = queue.move.to;
        if (journal_ == nullptr || queue.to_declare) {
            continue;
        }
        const auto earlier = earlier_[to] = find_earlier_delivery(target_, *journal_, to);
        if (earlier.messages() == 0 || queue.type == QueueType::stream) {
            continue;
        }
        const bool may_have_expired = queue.settings.limits.message_ttl.has_value();
        const auto explained =
            may_have_expired ? UINT64_MAX : consumed(to) + journal_->find(to).expired;
        const auto finding = check_earlier_delivery(to, earlier, target_.look_at_queues({to}).at(0),
                                                    count_absent(queue, earlier), warn_, explained);
        if (finding && request_.dry_run) {
            warn_(*finding);
        } else if (finding) {
            failures.try_emplace(queue.move.from, ErrorCode::failed, *finding,
                                 absence_hint(target_, *journal_, request_.undo.has_value()));
        }
    }
    return failures;
}

// New messages can hide a purge from the queue's length. Nothing: no comparison is possible.
std::optional<std::uint64_t> RestoreForecast::count_absent(const PlannedQueue& queue,
                                                           const EarlierDelivery& earlier) {
    if (target_.plugin() == nullptr || !survey_.readable.contains(queue.move.from) ||
        !journal_->find(queue.move.to).from_files) {
        return std::nullopt;
    }
    try {
        WantedMessages wanted(source_, queue, rules_, poll_);
        FirstMessages delivered(wanted, earlier.position, poll_);
        MissingMessages absent(delivered, read_live_messages(queue, source_, rules_), poll_);
        return count_remaining(absent);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted || error.code() == ErrorCode::unreachable) {
            throw;
        }
        warn_(std::string(error.what()) + "; only its length is checked for a purge");
        return std::nullopt;
    }
}

}  // namespace hot_backup
