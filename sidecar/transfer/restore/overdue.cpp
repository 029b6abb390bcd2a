#include "sidecar/transfer/restore/overdue.hpp"

#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/messages/delay_levels.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>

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
                           backup.rabbitmq_version, {}, false, true),
        poll);
    RoutedSource::Share expired;
    while (const auto message = gone.next()) {
        if (is_expired(message)) {
            expired.add(all.number());
        }
    }
    return expired.messages;
}

std::vector<RestoreRequest> plan_overdue(const RestoreRequest& request, const BackupSet& backup,
                                         TransferTarget& target, Failures& failures) {
    BackupQueues files(backup, [&](std::uint64_t) { target.poll(); });
    auto metadata = files.metadata();
    const auto selected = choose_queues(metadata, request.scope.selection).queues;
    std::vector<RestoreRequest> jobs;
    for (const auto& [queue, settings] :
         find_overdue_risks(metadata, backup.rabbitmq_version, backup.of_cluster).queues) {
        if (!std::ranges::binary_search(selected, queue) || request.scope.exclusion.covers(queue)) {
            continue;
        }
        auto job = request;
        try {
            job.messages = find_expired(files, backup, queue, target);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
                throw;
            }
            failures.emplace_back(
                error, describe(queue) + " was not checked for overdue messages: " + error.what(),
                error.hint());
        }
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

OverdueRisks find_overdue_risks(Snapshot& metadata, const std::string& rabbitmq_version,
                                bool is_cluster) {
    const auto definitions = read_all_definitions(metadata, rabbitmq_version);
    const QueuePolicies policies(definitions);
    std::set<std::string> late_vhosts;
    std::set<std::string> level_vhosts;
    std::map<QueueName, QueueSettings> queues;
    for (const auto& [key, queue] : in_category(definitions, Category::queues)) {
        if (is_cluster || queue_type_of(queue).is_replicated()) {
            late_vhosts.insert(key.vhost);
        }
        auto settings = policies.settings_of(key.resource(), queue);
        if (settings.limits.message_ttl == highest_delay_level_ttl) {
            level_vhosts.insert(key.vhost);
        }
        if (settings.dead_letter_target && !settings.at_least_once) {
            queues.emplace(key.resource(), std::move(settings));
        }
    }
    std::erase_if(queues,
                  [&](const auto& queue) { return !late_vhosts.contains(queue.first.vhost); });
    return {std::move(queues), {level_vhosts.begin(), level_vhosts.end()}};
}

RestoreResult restore_overdue(const RestoreRequest& request, RestoreEnvironment environment,
                              RestoreListener& listener) {
    RestoreResult total{environment.choose_backup()};
    environment.choose_backup = [&] { return total.origin; };
    const auto backup = find_backup_set(environment.repositories, total.origin.id);
    auto target = environment.connect();
    if (target->plugin() == nullptr) {
        throw Error(ErrorCode::usage, "--overdue needs the plugin on the target",
                    "Pass a node name to --into.");
    }
    listener.started(total.origin, backup, {}, target->identity());
    const auto jobs = plan_overdue(request, backup, *target, total.failures);
    target.reset();
    listener.failed(total.failures);
    for (const auto& job : jobs) {
        auto result = restore_queues(job, environment, listener);
        total.messages += result.messages;
        total.present += result.present;
        total.unroutable += result.unroutable;
        std::ranges::move(result.failures, std::back_inserter(total.failures));
        std::ranges::move(result.queues, std::back_inserter(total.queues));
        std::ranges::move(result.plan.queues, std::back_inserter(total.plan.queues));
    }
    return total;
}

}  // namespace hot_backup
