#include "sidecar/contents/history/readable_backups.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"

#include <utility>

namespace hot_backup {

std::map<QueueName, std::size_t> find_earlier_readable(const BackupSeries& series,
                                                       std::size_t index,
                                                       std::set<QueueName> queues) {
    std::map<QueueName, std::size_t> found;
    if (series.backups[index]->absent_parts.empty()) {
        return found;
    }
    // A node may have failed to copy thousands of backups, so each set of parts is tried once.
    std::set<std::set<std::string>> tried;
    for (std::size_t age = 0; age <= index && !queues.empty(); ++age) {
        const BackupOrigin& origin = *series.backups[index - age];
        try {
            if (!tried.insert(listed_parts(series.repositories, origin)).second) {
                continue;
            }
            const auto backup = find_backup_set(series.repositories, origin.id);
            BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
            for (const auto& queue : std::exchange(queues, {})) {
                if (!files.has_members(queue)) {
                    queues.insert(queue);
                } else if (age > 0 && files.has_queue(queue)) {
                    found[queue] = index - age;
                }
            }
        } catch (const Error&) {
            throw_if_interrupted();  // otherwise the sampler reports the backup as unreadable
        }
    }
    return found;
}

}  // namespace hot_backup
