#include "sidecar/transfer/restore/overdue.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// The numbers of the messages that have expired and left the live queue.
MessageChoice find_expired(BackupQueues& files, const BackupSet& backup, const QueueName& queue,
                           TransferTarget& target) {
    const auto reader = files.open(queue);
    const auto is_expired = [](const std::optional<Message>& message) {
        return message && message->expires &&
               std::chrono::milliseconds(*message->expires) <= now().time_since_epoch();
    };
    // Only the head of a queue expires. A transient one may have no recorded time.
    if (const auto head = reader->read(0);
        !head || (head->expires ? !is_expired(head) : reader->counts().transient == 0)) {
        return {};
    }
    const Poll poll = [&] { target.poll(); };
    ChosenMessages all(*reader, {}, poll);
    MissingMessages gone(
        all,
        read_live_messages(*target.plugin(), {queue, queue}, files.definitions().at(queue).type,
                           backup.rabbitmq_version, {}, false),
        poll);
    RoutedSource::Share expired;
    while (const auto message = gone.next()) {
        if (is_expired(message)) {
            expired.add(all.number());
        }
    }
    return expired.messages;
}

OverdueRisks select_risks(const TransferRequest& scope, const BackupSet& backup) {
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    auto metadata = files.metadata();
    const auto selected = choose_queues(metadata, scope.selection).queues;
    const auto is_omitted = [&](const QueueName& queue) {
        return !std::ranges::binary_search(selected, queue) || scope.exclusion.covers(queue);
    };
    auto risks = find_overdue_risks(read_all_definitions(metadata, backup.rabbitmq_version),
                                    backup.of_cluster);
    std::erase_if(risks.queues, [&](const auto& queue) { return is_omitted(queue.first); });
    std::erase_if(risks.chains, [&](const DelayChain& chain) {
        return std::ranges::any_of(chain, is_omitted, &DelayLevel::queue);
    });
    return risks;
}

// A failure that concerns only some queues does not end the command.
void record_failure(const std::string& consequence, Failures& failures,
                    const std::function<void()>& work) try {
    work();
} catch (const Error& error) {
    if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
        throw;
    }
    failures.emplace_back(error, consequence + ": " + error.what(), error.hint());
}

std::vector<RestoreRequest> plan_overdue(const RestoreRequest& request, const OverdueRisks& risks,
                                         const BackupSet& backup, TransferTarget& target,
                                         Failures& failures) {
    BackupQueues files(backup, [&](std::uint64_t) { target.poll(); });
    std::vector<RestoreRequest> jobs;
    for (const auto& [name, settings] : risks.queues) {
        const auto& queue = name;
        auto job = request;
        record_failure(describe(queue) + " was not checked for overdue messages", failures,
                       [&] { job.messages = find_expired(files, backup, queue, target); });
        if (!job.messages.is_all()) {
            job.scope.selection = {{queue_argument(queue)}, {}};
            job.selector.clear();
            job.non_empty = NonEmptyPolicy::only_missing;
            job.rerouting = Rerouting{false, settings.dead_letter_exchange,
                                      settings.dead_letter_key, queue.name};
            jobs.push_back(std::move(job));
        }
    }
    return jobs;
}

}  // namespace

OverdueRisks find_overdue_risks(const DefinitionSet& definitions, bool is_cluster) {
    const QueuePolicies policies(definitions);
    std::set<std::string> late_vhosts;
    std::map<QueueName, QueueSettings> queues;
    for (const auto& [key, queue] : in_category(definitions, Category::queues)) {
        if (is_cluster || queue_type_of(queue).is_replicated()) {
            late_vhosts.insert(key.vhost);
        }
        auto settings = policies.settings_of(key.resource(), queue);
        if (settings.dead_letter_target) {
            queues.emplace(key.resource(), std::move(settings));
        }
    }
    auto chains = find_delay_chains(queues);
    std::erase_if(queues, [&](const auto& queue) {
        return queue.second.at_least_once || !late_vhosts.contains(queue.first.vhost);
    });
    return {std::move(queues), std::move(chains)};
}

RestoreResult restore_overdue(const RestoreRequest& request, RestoreEnvironment environment,
                              RestoreListener& listener) {
    RestoreResult total{environment.choose_backup()};
    environment.choose_backup = [&] { return total.origin; };
    const auto backup = find_backup_set(environment.repositories, total.origin.id);
    const auto risks = select_risks(request.scope, backup);
    auto target = environment.connect();
    if (target->plugin() == nullptr) {
        throw Error(ErrorCode::usage, "--overdue needs the plugin on the target",
                    "Pass a node name to --into.");
    }
    listener.started(total.origin, backup, {}, target->identity());
    const auto jobs = plan_overdue(request, risks, backup, *target, total.failures);
    target.reset();
    listener.failed(total.failures);
    for (const auto& job : jobs) {
        auto result = restore_queues(job, environment, listener);
        total.messages += result.messages;
        total.present += result.present;
        total.unroutable += result.unroutable;
        total.failures.append_range(std::views::as_rvalue(result.failures));
        total.queues.append_range(std::views::as_rvalue(result.queues));
        total.plan.queues.append_range(std::views::as_rvalue(result.plan.queues));
    }
    Failures late;
    for (const auto& chain : risks.chains) {
        // The end of a session releases what a failure has left held.
        target = environment.connect();
        BackupQueues files(backup, [&](std::uint64_t) { target->poll(); });
        FileSource levels(files);
        record_failure(
            "messages may be late by up to the age of the backup in the delay levels from " +
                describe(chain.front().queue),
            late, [&] {
                total.rescheduled +=
                    reschedule(chain, levels, backup.rabbitmq_version, *target, request.dry_run,
                               [&](const std::string& text) { listener.warning(text); });
            });
    }
    listener.failed(late);
    total.failures.append_range(std::views::as_rvalue(late));
    return total;
}

}  // namespace hot_backup
