#include "sidecar/transfer/restore/restore_request.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/pins.hpp"

#include <filesystem>

namespace hot_backup {
namespace {

std::string canonical_location(const Repository& repository) {
    const Path& directory = repository.directory();
    return is_in_store(directory) ? directory : std::filesystem::weakly_canonical(directory);
}

// The journals of this request, for any backup and target.
std::vector<Journal> journals_of_request(const RestoreRequest& request,
                                         const Repository& repository) {
    std::vector<Journal> journals;
    if (!request.journal) {
        journals = list_journals(request.scratch);
    } else if (auto named = try_inspect_journal(*request.journal)) {
        journals.push_back(std::move(*named));
    }
    std::erase_if(journals, [&](const Journal& journal) {
        BackupSet backup;
        backup.id = journal.identity().backup;
        return locate_journal(request, repository, backup, journal.identity().target).path !=
               journal.path();
    });
    return journals;
}

bool is_abandoned(const Journal& journal) {
    return now() - journal.modified() > persistent_pin_lifetime;
}

// Why the request does not resume a journal; empty if it does.
std::string resume_obstacle(const RestoreRequest& request, const Journal& journal) {
    if (!journal.is_own()) {
        return "belongs to another user";
    }
    // Version 1.0.0 did not record the selector.
    if ((journal.context() ? journal.context()->selector : "latest") != request.selector) {
        return "selected its backup differently";
    }
    return is_abandoned(journal) ? "is more than 7 days old" : "";
}

}  // namespace

std::string RequestedUndo::Queue::delivery_key() const {
    std::string key;
    for (const auto& part : parts) {
        key += part.event.id;
    }
    return key;
}

TransferRequest RestoreRequest::full_scope() const {
    auto full = scope;
    full.definitions.allow_eviction |= allow_eviction;
    full.selects_messages = !definitions_only && (period || !messages.is_all());
    if (auto& wanted = full.definitions; wanted.everything && wanted.whole_vhosts.empty()) {
        wanted.guards_users = !wanted.users && !restore_access;
        wanted.guards_permissions = !wanted.permissions && !restore_access;
        wanted.users = wanted.permissions = wanted.parameters = true;
        auto& selection = full.selection;
        selection.all = selection.all || selection.vhosts.empty();
        if (!selection.all) {
            wanted.whole_vhosts = {selection.vhosts.begin(), selection.vhosts.end()};
        }
    }
    return full;
}

// Changing the key of an existing kind of request orphans the journals of interrupted restores.
JournalLocation locate_journal(const RestoreRequest& request, const Repository& repository,
                               const BackupSet& backup, const std::string& cluster) {
    const auto& scope = request.scope;
    if (const auto& undo = request.undo) {
        const auto name = journal_name(
            "undo-" + undo->id, {cluster, scope.as.value_or(""), canonical_location(repository)});
        return {name,
                (request.scratch / name).string(),
                {"undo " + undo->id, "", cluster, scope.as.value_or("")}};
    }
    const auto& period = request.period;
    const auto& [queues, vhosts, all] = scope.selection;
    Json key{cluster, scope.as.value_or(""), queues, vhosts, all, canonical_location(repository)};
    if (scope.to_vhost) {
        key.push_back(*scope.to_vhost);
    }
    // Exclusions do not change the positions in a queue, and neither does --match-by for --missing.
    // So they may be added when resuming.
    auto choice = request.messages;
    if (!period && !choice.only_ids && !choice.skip_ids) {
        choice.match_by.reset();
    }
    const auto messages =
        (request.rerouting ? request.rerouting->option() + " " : "") + to_text(choice);
    if (!messages.empty()) {
        key.push_back({{"messages", messages}});
    }
    if (scope.delayed_only) {
        key.push_back("delayed");
    }
    if (period) {
        key.push_back({{"period", period->text}, {"source", period->source}});
    }
    const auto name = journal_name("restore-" + (period ? "period" : backup.id), key);
    return {name,
            request.journal.value_or((request.scratch / name).string()),
            {period ? period->text : backup.id, period ? period->source : backup.name, cluster,
             scope.as.value_or(""), messages}};
}

void forget_outdated_deliveries(Journal& journal, const RestoreRequest& request) {
    if (!request.undo) {
        return;
    }
    const auto begun = journal.progress();
    for (const auto& [name, queue] : request.undo->queues) {
        const QueueName target{name.vhost, request.scope.as.value_or(name.name)};
        if (!queue.resumes && begun.contains(target)) {
            journal.forget(target);
        }
    }
}

void record_context(Journal& journal, const RestoreRequest& request,
                    const std::vector<Repository>& repositories, const JournalLocation& location) {
    JournalContext context{request.selector, location.name};
    for (const auto& repository : repositories) {
        if (!repository.id().empty()) {
            context.repositories.push_back(canonical_location(repository));
        }
    }
    // An attempt by ID does not keep the original command from resuming.
    if (context.selector.empty() && journal.context()) {
        context.selector = journal.context()->selector;
    }
    const bool has_task = journal.context() && !journal.context()->task.empty();
    context.task = has_task ? journal.context()->task : random_uuid();
    if (const auto& undo = request.undo) {
        context.undo = UndoAttempt{undo->since, undo->until};
        for (const auto& [name, queue] : undo->queues) {
            if (!queue.only_missing) {
                context.undo->deliveries.push_back(queue.delivery_key());
            }
        }
    }
    journal.write_context(context);
}

std::optional<std::string> find_interrupted_backup(const RestoreRequest& request,
                                                   const Repository& repository,
                                                   const std::function<std::string()>& cluster,
                                                   const WarningSink& warn) {
    if (request.selector.empty() || request.definitions_only) {
        return std::nullopt;
    }
    for (const auto& journal : journals_of_request(request, repository)) {
        if (journal.identity().target != cluster()) {
            continue;
        }
        const auto& id = journal.identity().backup;
        const auto discard = discard_command(journal.path());
        if (const auto obstacle = resume_obstacle(request, journal); !obstacle.empty()) {
            warn("an interrupted restore of these queues from backup " + id + " " + obstacle +
                 ", so it does not determine the backup. To abandon it, run " + discard);
            continue;
        }
        if (!repository.has_backup(id)) {
            throw Error(ErrorCode::not_found,
                        "the interrupted restore cannot resume: its backup " + id + " was deleted",
                        "Run " + discard + ", then restore another backup with --missing.");
        }
        warn("resuming from backup " + id +
             ", which the interrupted restore began with. To use another backup, name its ID or "
             "run " +
             discard);
        return id;
    }
    return std::nullopt;
}

void warn_of_other_restores(const RestoreRequest& request, const JournalLocation& own,
                            const TransferPlan& plan, const WarningSink& warn) {
    for (const auto& journal : list_journals(request.scratch)) {
        const auto& other = journal.identity();
        if (journal.path() == own.path || other.target != own.identity.target ||
            other.backup.empty()) {
            continue;
        }
        const auto shared = std::ranges::find_if(plan.queues, [&](const PlannedQueue& queue) {
            return !queue.to_declare && journal.find(queue.move.to).sent > 0;
        });
        if (shared != plan.queues.end()) {
            warn("an unfinished restore of " + other.backup + " has delivered messages to " +
                 describe(shared->move.to) +
                 ". This command does not resume it, because its backup or options differ. To "
                 "abandon it, run " +
                 discard_command(journal.path()));
        }
    }
}

std::optional<Period> find_interrupted_period(const RestoreRequest& request,
                                              const Repository& repository,
                                              const std::string& cluster, const WarningSink& warn) {
    const auto journal = try_inspect_journal(locate_journal(request, repository, {}, cluster).path);
    auto period = journal && journal->is_own() ? journal->period() : std::nullopt;
    // The same text means a later period in each attempt. A prompt one still means the first.
    constexpr std::chrono::hours prompt_attempt{1};
    if (period && request.period && period->since != request.period->since && !request.journal &&
        (is_abandoned(*journal) ||
         (request.period->since > period->until.value_or(journal->modified()) &&
          now() - journal->modified() > prompt_attempt))) {
        throw Error(ErrorCode::usage,
                    "an interrupted restore with these options was for an earlier period, from " +
                        moment_text(period->first_time()),
                    "Nothing was restored. To restore the new period, first run " +
                        discard_command(journal->path()) +
                        ". To resume the earlier one, add --journal " +
                        shell_word(journal->path()) + '.');
    }
    if (!period || request.non_empty != NonEmptyPolicy::only_missing) {
        return period;
    }
    // --missing is the way to finish a restore that has lost a backup.
    for (auto* ids : {&period->earlier, &period->backups, &period->later}) {
        std::erase_if(*ids, [&](const std::string& id) {
            const bool deleted = !repository.has_backup(id);
            if (deleted) {
                warn("backup " + id + " of the interrupted restore was deleted, and is skipped");
            }
            return deleted;
        });
    }
    return period->all_backups().empty() ? std::nullopt : period;
}

}  // namespace hot_backup
