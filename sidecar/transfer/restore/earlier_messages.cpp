#include "sidecar/transfer/restore/earlier_messages.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/history/queue_history.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/storage/object/object_cache.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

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

// Nothing if none of the backups has messages of the queue. It may return the chosen one.
std::optional<EarlierMessages> last_messages_among(const std::vector<BackupOrigin>& origins,
                                                   const ChosenForRestore& chosen,
                                                   const QueueMeanings& names) {
    const BackupSeries series{
        chosen.repositories, history_up_to(origins, chosen.backup),
        ReadBudget{default_read_budget(chosen.repositories.front()).bytes, earlier_search_time},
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
    return EarlierMessages{.queue = *history.queue,
                           .backup = last->backup->id,
                           .instant = last->backup->instant,
                           .messages = *messages_of(*last->queue),
                           .is_exact = last->queue->exact,
                           .has_read_all = history.unread == 0};
}

std::vector<EarlierMessages> search_earlier_backups(const ChosenForRestore& chosen,
                                                    std::vector<QueueMeanings> queues) try {
    const auto& request = chosen.request;
    if (queues.empty() || request.period || request.definitions_only ||
        request.scope.delayed_only) {
        return {};
    }
    queues.resize(std::min(queues.size(), most_earlier_searches));
    const auto& repository = chosen.repositories.front();
    const auto nearby = nearby_origins(repository, chosen.backup);
    std::vector<BackupOrigin> all;
    std::vector<EarlierMessages> found;
    for (const auto& names : queues) {
        auto last = last_messages_among(nearby, chosen, names);
        if (!last) {
            if (all.empty()) {
                all = read_origins(repository).readable;
            }
            last = last_messages_among(all, chosen, names);
        }
        if (last && last->backup != chosen.backup) {
            found.push_back(std::move(*last));
        }
    }
    return found;
} catch (const Error&) {
    return {};
}

}  // namespace

std::vector<EarlierMessages> find_earlier_messages(const ChosenForRestore& chosen,
                                                   const std::vector<QueueName>& queues) {
    const auto& selection = chosen.request.scope.selection;
    std::vector<QueueMeanings> named;
    for (const auto& argument : selection.queues) {
        const auto names = meanings_in(selection, argument);
        if (const auto queue = std::ranges::find_first_of(names, queues); queue != names.end()) {
            named.push_back({*queue});
        }
    }
    return search_earlier_backups(chosen, std::move(named));
}

AbsentSelection find_absent_selection(const ChosenForRestore& chosen) {
    const auto& selection = chosen.request.scope.selection;
    const auto backup = find_backup_set(chosen.repositories, chosen.backup);
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    auto snapshot = files.metadata();
    for (const auto& argument : selection.queues) {
        if (selects_nothing(snapshot, {{argument}, selection.vhosts})) {
            const auto found = search_earlier_backups(chosen, {meanings_in(selection, argument)});
            return found.empty() ? AbsentSelection() : AbsentSelection{.earlier = found.front()};
        }
    }
    for (const auto& vhost : selection.vhosts) {
        if (selection.queues.empty() && selects_nothing(snapshot, {{}, {vhost}})) {
            return {.vhost = vhost};
        }
    }
    return {};
}

}  // namespace hot_backup
