#include "sidecar/transfer/restore/duplicate_guard.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/contents/replay/logged_backup.hpp"
#include "sidecar/transfer/restore/earlier_delivery.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

namespace hot_backup {
namespace {

// Two restores at once would both find the same messages missing.
Receipts lock_and_read_receipts(const SourceContext& job, const TransferPlan& plan) {
    auto* const plugin = job.target.plugin();
    if (plugin != nullptr && job.request.avoids_duplicates() && !job.request.dry_run) {
        for (const auto& queue : plan.queues) {
            lock_live_queue(*plugin, queue.move.to);
        }
    }
    return Receipts::read(job.target);
}

NewRestore describe_new_restore(const SourceContext& job, const BackupOrigin& origin) {
    const auto& target = job.target.identity();
    const bool has_context = job.journal && job.journal->context();
    return {.job = {has_context ? job.journal->context()->task : "", origin.identity,
                    receipt_target(target)},
            .is_same_broker = job.scope.definitions.is_same_broker,
            .since = origin.instant};
}

bool has_delayed_to_deliver(const DelayedMessages& delayed) {
    return delayed.wanted && delayed.messages != 0U && delayed.obstacle.empty();
}

}  // namespace

DuplicateGuard::DuplicateGuard(const SourceContext& job, const ReadingRules& rules,
                               const BackupOrigin& origin, const TransferPlan& plan,
                               Sources sources)
    : job_(job),
      sources_(std::move(sources)),
      receipts_(lock_and_read_receipts(job, plan)),
      restore_(describe_new_restore(job, origin)),
      known_(job, rules, receipts_, restore_) {}

std::string DuplicateGuard::selection_digest(const std::string& source,
                                             const QueueName& name) const {
    const auto& request = job_.request;
    auto choice = request.messages;
    if (!choice.only_ids && !choice.skip_ids) {
        choice.match_by.reset();
    }
    const Json key{source, name.vhost, name.name, to_text(choice),
                   request.rerouting ? request.rerouting->option() : ""};
    return checksum(to_line(key)).hex().substr(0, 16);
}

QueueSelection DuplicateGuard::selection_of(const PlannedQueue& queue) const {
    const auto& from = queue.move.from;
    auto source = sources_.name_of(from);
    if (queue.type == QueueType::stream && !job_.request.rerouting &&
        source.backup == job_.backup.id && job_.files.has_members(from) &&
        sources_.readable(from) != nullptr) {
        // Backups in which a stream ends at the same offset have the same messages of it.
        source.key = to_base64(job_.files.definitions().at(from).placement.directory) + ' ' +
                     std::to_string(job_.files.open(from)->counts().last_offset.value_or(0));
    }
    return {queue, sources_.readable(from), selection_digest(source.key, from), source.since};
}

std::string DuplicateGuard::find_offset_obstacle(const PlannedQueue& queue) const {
    const auto& request = job_.request;
    if (queue.type != QueueType::stream || !request.avoids_duplicates() || request.scope.as ||
        request.rerouting) {
        return {};
    }
    const auto chosen = selection_of(queue);
    if (job_.target.plugin() != nullptr) {
        return known_.is_stream_in_use(chosen) ? "it already has other messages" : "";
    }
    const bool is_whole = !request.period && request.messages.is_all();
    if (!is_whole || chosen.source == nullptr || !job_.files.has_members(queue.move.from)) {
        return {};
    }
    // Over AMQP, messages get consecutive offsets from 0.
    const auto counts = job_.files.open(queue.move.from)->counts();
    const bool is_consecutive = !counts.last_offset || *counts.last_offset + 1 == counts.messages;
    return is_consecutive ? "" : "AMQP cannot set offsets";
}

SkippedMessages DuplicateGuard::decide(const PlannedQueue& queue) {
    const auto chosen = selection_of(queue);
    const auto& name = queue.move.to;
    auto* const journal = job_.journal.get();
    const bool avoids_duplicates = job_.request.avoids_duplicates();
    if (auto resumed = known_.resume(chosen, !avoids_duplicates)) {
        return std::move(*resumed);
    }
    auto skipped = avoids_duplicates ? known_.decide(chosen) : SkippedMessages{chosen.selection};
    if (journal != nullptr) {
        journal->restart(name, skipped);
    }
    return skipped;
}

// Where it cannot tell, the undo compares with the live queue, and reports possible duplicates.
void DuplicateGuard::decide_for_undo(const TransferPlan& plan) {
    for (const auto& queue : plan.queues) {
        const auto& undone = job_.request.undo->queues.at(queue.move.from);
        if (!undone.follows_restore || queue.type == QueueType::stream) {
            continue;
        }
        auto unfiltered = queue;
        unfiltered.only_missing = false;
        auto chosen = selection_of(unfiltered);
        chosen.since = undone.parts.back().event.from;
        try {
            skipped_[queue.move.to] =
                std::make_shared<const SkippedMessages>(known_.decide(chosen));
        } catch (const Error& error) {
            if (!is_about_backup(error)) {
                throw;
            }
        }
    }
}

std::map<QueueName, Error> DuplicateGuard::decide(const TransferPlan& plan) {
    std::map<QueueName, Error> stopped;
    if (job_.request.undo) {
        decide_for_undo(plan);
        return stopped;
    }
    // It compares while it delivers.
    if (job_.request.non_empty == NonEmptyPolicy::only_missing) {
        return stopped;
    }
    for (const auto& queue : plan.queues) {
        try {
            skipped_[queue.move.to] = std::make_shared<const SkippedMessages>(decide(queue));
        } catch (const Error& error) {
            if (!is_about_backup(error)) {
                throw;
            }
            stopped.emplace(queue.move.from, error);
        }
    }
    for (auto delayed : plan.delayed) {
        if (job_.request.avoids_duplicates() && has_delayed_to_deliver(delayed)) {
            known_.decide(delayed, selection_digest(job_.backup.id, delayed.exchange.from));
            delayed_.emplace(delayed.exchange.to, delayed);
        }
    }
    return stopped;
}

// What has been deleted since the decision has none of the messages.
void DuplicateGuard::apply(TransferPlan& plan) const {
    for (auto& queue : plan.queues) {
        if (const auto found = skipped_.find(queue.move.to);
            found != skipped_.end() && !queue.to_declare) {
            queue.skipped = found->second;
        }
    }
    for (auto& delayed : plan.delayed) {
        if (const auto found = delayed_.find(delayed.exchange.to);
            found != delayed_.end() && !delayed.to_declare) {
            delayed.wanted = found->second.wanted;
            delayed.obstacle = found->second.obstacle;
        }
    }
}

std::map<QueueName, DeliveryRecord> DuplicateGuard::records(const TransferPlan& plan) const {
    const auto& request = job_.request;
    std::map<QueueName, DeliveryRecord> all;
    for (const auto& queue : plan.queues) {
        const auto& [from, to] = queue.move;
        const bool is_whole = from == to && request.messages.is_all() && !request.rerouting;
        all[to] = {.selection = request.undo ? "" : selection_of(queue).selection,
                   .backup = is_whole ? sources_.name_of(from).backup : "",
                   .consumed = receipts_.consumed(to),
                   .is_declared = queue.to_declare};
    }
    for (const auto& delayed : plan.delayed) {
        if (has_delayed_to_deliver(delayed)) {
            all[receipt_name_of_exchange(delayed.exchange.to)] = {
                .selection = selection_digest(job_.backup.id, delayed.exchange.from),
                .is_declared = delayed.to_declare};
        }
    }
    return all;
}

}  // namespace hot_backup
