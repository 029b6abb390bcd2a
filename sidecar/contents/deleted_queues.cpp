#include "sidecar/contents/deleted_queues.hpp"

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/annotations.hpp"

#include <map>
#include <set>

namespace hot_backup {
namespace {

struct QueueSighting {
    std::size_t index = 0;
    StoredQueue queue = {};
};
using Sightings = std::map<QueueName, QueueSighting>;

// The next backup to read so that the most recent uncertain sighting becomes the last one.
std::optional<std::size_t> next_to_bisect(const Sightings& sightings,
                                          const std::set<std::size_t>& read,
                                          const BackupSampler& sampler) {
    std::set<std::size_t, std::greater<>> last;
    for (const auto& [name, sighting] : sightings) {
        last.insert(sighting.index);
    }
    for (const std::size_t index : last) {
        if (const auto next = read.upper_bound(index); next != read.end()) {
            if (const auto unread = sampler.unread_between(index, *next)) {
                return unread;
            }
        }
    }
    return std::nullopt;
}

}  // namespace

DeletedQueues find_deleted_queues(const BackupSeries& series, bool with_newest) {
    Sightings sightings;
    std::set<std::size_t> read;
    std::map<std::string, std::size_t> last_with_catalogue;
    BackupSampler sampler(series, [&](std::size_t index, const BackupListing& queues, bool) {
        read.insert(index);
        auto& last = last_with_catalogue[queues.catalogue->id()];
        if (index < last) {
            return;
        }
        last = index;
        for (std::size_t position = 0; position < queues.depths.size(); ++position) {
            auto& sighting = sightings[queues.catalogue->entries()[position].name];
            if (index >= sighting.index) {
                sighting = {index, queues.queue(position)};
            }
        }
    });
    sampler.sample(ReadDeadline(series.budget));
    for (const ReadDeadline deadline(series.budget); !deadline.has_passed();) {
        const auto index = next_to_bisect(sightings, read, sampler);
        if (!index) {
            break;
        }
        sampler.read(*index);
    }

    std::map<std::size_t, std::vector<StoredQueue*>, std::greater<>> by_backup;
    for (auto& [name, sighting] : sightings) {
        if (with_newest || sighting.index != *read.rbegin()) {
            by_backup[sighting.index].push_back(&sighting.queue);
        }
    }
    DeletedQueues deleted{{}, sampler.unreadable(), sampler.unread()};
    const ReadDeadline deadline(series.budget);
    for (const auto& [index, queues] : by_backup) {
        const auto& id = series.backups[index]->id;
        if (!deadline.has_passed() &&
            (sampler.count(index, queues) || was_found_damaged(series.repositories.front(), id))) {
            deleted.unreadable.push_back({id, "some of its files are corrupt; see `verify`"});
        }
        for (auto* queue : queues) {
            deleted.queues.push_back({std::move(*queue), series.backups[index]});
        }
    }
    return deleted;
}

}  // namespace hot_backup
