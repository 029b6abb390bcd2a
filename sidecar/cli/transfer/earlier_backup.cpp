#include "sidecar/cli/transfer/earlier_backup.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/transfer/lead_texts.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/history/queue_history.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/storage/object/object_cache.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/undo/plan/event_choice.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::size_t most_earlier_searches = 3;
constexpr std::chrono::seconds earlier_search_time{4};
constexpr std::ptrdiff_t nearby_manifests = 100;

// The possible meanings of one --queue.
using QueueMeanings = std::vector<QueueName>;

QueueMeanings meanings_in(const Selection& selection, const std::string& argument) {
    QueueMeanings names;
    for (const auto& vhost : selection.vhosts) {
        names.push_back({vhost, argument});
    }
    return names.empty() ? possible_queue_names(argument, std::nullopt) : names;
}

bool selects_nothing(Snapshot& snapshot, const Selection& selection) try {
    return choose_queues(snapshot, selection).queues.empty();
} catch (const Error&) {
    return true;
}

// Oldest first, ending with the chosen backup.
std::vector<const BackupOrigin*> history_up_to(const std::vector<BackupOrigin>& origins,
                                               const std::string& id) {
    std::vector<const BackupOrigin*> backups;
    if (const auto last = std::ranges::find(origins, id, &BackupOrigin::id);
        last != origins.end()) {
        for (const auto& origin : origins) {
            if (origin.lineage == last->lineage && origin.position <= last->position &&
                is_in_history_of(origin, *last)) {
                backups.push_back(&origin);
            }
        }
    }
    return backups;
}

std::string earlier_backup_advice(const QueueHistory& history, const QueueDepth& depth,
                                  const RestoreArguments& arguments) {
    auto text = std::string("The last backup ") + (history.unread > 0 ? "found " : "") +
                "with messages of " + describe(*history.queue) + " is " + depth.backup->id + " (" +
                moment_text(depth.backup->instant) + ", " + (depth.queue->exact ? "" : "about ") +
                plural(*messages_of(*depth.queue), "message", "messages") + ").";
    if (!arguments.reusable_options) {
        return text;
    }
    const auto command = "rabbitmq-hot-backup restore " + depth.backup->id + " --queue " +
                         shell_word(queue_argument(*history.queue)) + " --missing" +
                         *arguments.reusable_options;
    // Escaped for the terminal, it would be another command.
    return printable(command) == command
               ? text + " If they were lost rather than consumed, run: " + command
               : text;
}

// The backups from shortly before the chosen one on. None if no others exist, or if IDs may not
// give the order of their data.
std::vector<BackupOrigin> nearby_origins(const Repository& repository, const std::string& chosen) {
    std::vector<std::string> ids;
    std::ranges::merge(repository.list_manifests(), repository.clusters(), std::back_inserter(ids));
    const auto place = std::ranges::lower_bound(ids, chosen);
    if (place - ids.begin() <= nearby_manifests) {
        return {};
    }
    ids.erase(ids.begin(), place - nearby_manifests);
    auto origins = read_origins_of(repository, ids).readable;
    if (std::ranges::any_of(origins, [&](const BackupOrigin& origin) {
            return origin.offline || origin.timeline != origins.front().timeline;
        })) {
        origins.clear();
    }
    return origins;
}

// Nothing if none of the backups has messages of the queue; empty if the chosen one does.
std::optional<std::string> advice_among(const std::vector<BackupOrigin>& origins,
                                        const EarlierBackupSearch& search,
                                        const QueueMeanings& names) {
    const BackupSeries series{
        search.repositories, history_up_to(origins, search.backup),
        ReadBudget{default_read_budget(search.repositories.front()).bytes, earlier_search_time},
        configured_cache_directory()};
    if (series.backups.empty()) {
        return std::nullopt;
    }
    const auto history = read_queue_history(series, names);
    const auto last =
        std::find_if(history.depths.rbegin(), history.depths.rend(), [](const QueueDepth& depth) {
            return depth.queue && !depth.damaged && messages_of(*depth.queue) > 0U;
        });
    if (last == history.depths.rend()) {
        return std::nullopt;
    }
    return last->backup->id == search.backup
               ? ""
               : earlier_backup_advice(history, *last, search.arguments);
}

std::vector<std::string> search_earlier_backups(const EarlierBackupSearch& search,
                                                std::vector<QueueMeanings> queues) try {
    const auto& request = search.arguments.request;
    if (queues.empty() || request.period || request.definitions_only ||
        request.scope.delayed_only) {
        return {};
    }
    queues.resize(std::min(queues.size(), most_earlier_searches));
    const auto& repository = search.repositories.front();
    const auto nearby = nearby_origins(repository, search.backup);
    std::vector<BackupOrigin> all;
    std::vector<std::string> advice;
    for (const auto& names : queues) {
        auto text = advice_among(nearby, search, names);
        if (!text) {
            if (all.empty()) {
                all = read_origins(repository).readable;
            }
            text = advice_among(all, search, names);
        }
        if (text && !text->empty()) {
            advice.push_back(std::move(*text));
        }
    }
    return advice;
} catch (const Error&) {
    return {};
}

// The plan of the same request decides, so that a definition outside its scope does not count.
void add_lost_definitions(std::vector<std::string>& advice, BackupChain& chain,
                          const RecentPast& past, const RestoreRequest& request,
                          const RestoreEnvironment& environment) {
    DefinitionDifference difference;
    const auto removed = past.last_with_removed_definitions([&](std::size_t candidate) {
        const auto backup = chain.open(candidate);
        auto snapshot = backup->files().metadata();
        try {
            difference = plan_transfer(snapshot, backup->set().rabbitmq_version,
                                       *environment.connect(), request.full_scope())
                             .difference;
        } catch (const Error&) {
            // The backup may be older than a selected queue.
            throw_if_interrupted();
            return false;
        }
        std::erase_if(difference.missing, [](const auto& missing) { return missing.may_exist; });
        return !difference.missing.empty();
    });
    if (removed) {
        const auto& example = difference.findings[difference.missing.front().finding];
        advice.push_back("Backup " + dated_backup(chain, *removed) + " has " +
                         plural(difference.missing.size(), "definition", "definitions") +
                         " that the broker lacks, such as " + example.kind + ' ' + example.name +
                         '.');
    }
}

void add_lost_messages(std::vector<std::string>& advice, BackupChain& chain, const RecentPast& past,
                       const TransferPlan& plan) {
    std::vector<QueueName> queues;
    std::ranges::transform(plan.queues, std::back_inserter(queues),
                           [](const PlannedQueue& queue) { return queue.move.from; });
    if (const auto shrunken = past.last_shrunken(queues)) {
        advice.push_back(describe_shrunken(chain, *shrunken) + " Consumers may have taken them.");
    }
}

}  // namespace

Error EarlierBackupSearch::explain(const Error& error) const {
    if (error.code() != ErrorCode::usage) {
        return error;
    }
    const auto& selection = arguments.request.scope.selection;
    const auto chosen = find_backup_set(repositories, backup);
    BackupQueues files(chosen, [](std::uint64_t) { throw_if_interrupted(); });
    auto snapshot = files.metadata();
    for (const auto& argument : selection.queues) {
        if (selects_nothing(snapshot, {{argument}, selection.vhosts})) {
            const auto advice = search_earlier_backups(*this, {meanings_in(selection, argument)});
            return advice.empty() ? error : Error(error, error.what(), advice.front());
        }
    }
    for (const auto& vhost : selection.vhosts) {
        if (selection.queues.empty() && selects_nothing(snapshot, {{}, {vhost}})) {
            return {error, error.what(),
                    error.hint() +
                        " If it was deleted before this backup, run `rabbitmq-hot-backup undo "
                        "--vhost " +
                        shell_word(vhost) + "`."};
        }
    }
    return error;
}

std::vector<std::string> EarlierBackupSearch::warnings(const std::vector<QueueName>& queues,
                                                       const std::string& state) const {
    const auto& selection = arguments.request.scope.selection;
    std::vector<QueueMeanings> named;
    for (const auto& argument : selection.queues) {
        const auto names = meanings_in(selection, argument);
        if (const auto queue = std::ranges::find_first_of(names, queues); queue != names.end()) {
            named.push_back({*queue});
        }
    }
    auto advice = search_earlier_backups(*this, std::move(named));
    for (auto& text : advice) {
        text.insert(0, "a selected queue is " + state + " in backup " + backup + ". ");
    }
    return advice;
}

std::vector<std::string> EarlierBackupSearch::alternatives(
    const TransferPlan& plan, const RestoreEnvironment& environment) const try {
    const auto origins = read_origins(repositories.front()).readable;
    const auto history = history_up_to(origins, backup);
    if (history.empty()) {
        return {};
    }
    std::vector<std::string> ids;
    std::ranges::transform(history, std::back_inserter(ids), &BackupOrigin::id);
    BackupChain chain(repositories, std::move(ids), [](std::uint64_t) { throw_if_interrupted(); });
    const RecentPast past(chain, history.back()->instant - recent_event_age);
    std::vector<std::string> advice;
    add_lost_definitions(advice, chain, past, arguments.request, environment);
    if (!arguments.request.definitions_only) {
        add_lost_messages(advice, chain, past, plan);
    }
    if (const auto* former = last_backup_of_former_host(origins, backup)) {
        advice.push_back(describe_former_host(*former));
    }
    return advice;
} catch (const Error&) {
    return {};
}

}  // namespace hot_backup
