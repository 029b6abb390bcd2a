#include "sidecar/contents/history/deleted_queues.hpp"

#include "sidecar/contents/history/readable_backups.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/annotations.hpp"

#include <map>
#include <set>

namespace hot_backup {
namespace {

struct QueueSighting {
    std::size_t index = 0;
    StoredQueue queue = {};
    bool lags = true;  // the recorded depth is not from the flush
};
using Sightings = std::map<QueueName, QueueSighting>;

// The next backup to read when bisecting for a queue's last sighting, most recent sightings first.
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

// Moves each sighting back to a backup that has the queue's parts.
void skip_incomplete_sightings(const BackupSeries& series, Sightings& sightings) {
    std::map<std::size_t, std::set<QueueName>> by_backup;
    for (const auto& [name, sighting] : sightings) {
        by_backup[sighting.index].insert(name);
    }
    for (const auto& [index, queues] : by_backup) {
        for (const auto& [name, earlier] : find_earlier_readable(series, index, queues)) {
            sightings.at(name).index = earlier;
            sightings.at(name).lags = true;
        }
    }
}

// A sample must be fast, so it counts only a few queues, in few backups.
class DeletedQueueCounter {
public:
    DeletedQueueCounter(const BackupSeries& series, const BackupSampler& sampler)
        : series_(series), sampler_(sampler) {}

    // Returns whether it found damage.
    bool count(std::size_t index, const std::vector<QueueSighting*>& sightings) {
        constexpr std::size_t most_queues = 50;
        constexpr std::size_t most_backups = 4;
        std::vector<StoredQueue*> queues;
        for (auto* sighting : sightings) {
            if (sighting->lags || !series_.trusts_flush()) {
                queues.push_back(&sighting->queue);
            }
        }
        if (series_.samples > 0 &&
            (queues.empty() || queues.size() > most_queues || ++backups_ > most_backups)) {
            return false;
        }
        return sampler_.count(index, queues);
    }

private:
    const BackupSeries& series_;
    const BackupSampler& sampler_;
    std::size_t backups_ = 0;
};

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
                sighting = {index, queues.queue(position),
                            queues.depths[position].basis != RecordedDepth::Basis::flush};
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

    std::map<std::size_t, std::vector<QueueSighting*>, std::greater<>> by_backup;
    const auto absent =
        read.empty() ? std::set<QueueName>() : sampler.on_absent_nodes(*read.rbegin());
    if (!with_newest) {
        std::erase_if(sightings, [&](const auto& entry) {
            return entry.second.index == *read.rbegin() || absent.contains(entry.first);
        });
    }
    skip_incomplete_sightings(series, sightings);
    for (auto& [name, sighting] : sightings) {
        by_backup[sighting.index].push_back(&sighting);
    }
    DeletedQueues deleted{{}, sampler.unreadable(), sampler.unread()};
    const ReadDeadline deadline(series.budget);
    DeletedQueueCounter counter(series, sampler);
    for (std::size_t done = 0; const auto& [index, queues] : by_backup) {
        sampler.report_counted(done++, by_backup.size(), deadline);
        const auto& id = series.backups[index]->id;
        if (!deadline.has_passed() &&
            (counter.count(index, queues) || was_found_damaged(series.repositories.front(), id))) {
            deleted.unreadable.push_back({id, "some of its files are corrupt; see `verify`"});
        }
        for (auto* sighting : queues) {
            deleted.queues.push_back({std::move(sighting->queue), series.backups[index]});
        }
    }
    return deleted;
}

}  // namespace hot_backup
