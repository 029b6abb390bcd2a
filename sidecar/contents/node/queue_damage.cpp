#include "sidecar/contents/node/queue_damage.hpp"

#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/storage/file_system.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// Where the files of a queue are.
struct QueueFootprint {
    std::string area;                   // also has the files that it shares
    std::size_t depth = 0;              // the slashes in the path of a file of any one queue
    std::vector<std::string> own = {};  // directories; empty if they are unknown
};

std::vector<std::string> ra_directory_of(DataDirectory& data, const std::string& node,
                                         const QueueName& queue) {
    try {
        if (const auto log = RaSystem(data, node).open(queue.vhost, queue.name)) {
            return {log->directory()};
        }
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
    }
    return {};
}

QueueFootprint footprint_of(DataDirectory& data, const std::string& node, const FoundQueue& queue) {
    const auto& [vhost, name] = queue.name;
    if (queue.type == QueueType::classic) {  // msg_stores/vhosts/VHOST/queues/QUEUE/FILE
        return {Path(shared_store_directory(vhost)).parent_path(), 5,
                classic_queue_directories(vhost, name, queue.max_priority)};
    }
    if (queue.type == QueueType::stream) {  // stream/STREAM/FILE
        return {"stream", 2, {"stream/" + queue.stream}};
    }
    return {"quorum", 3, ra_directory_of(data, node, queue.name)};  // quorum/NODE/UID/FILE
}

}  // namespace

std::vector<FileDamage> damage_of_queue(CheckedNode& checked, const std::string& node,
                                        const FoundQueue& queue) {
    auto damage = checked.findings().damage;
    if (damage.empty()) {
        return damage;
    }
    const auto footprint = footprint_of(checked.files(), node, queue);
    // A repair may have moved the files of a queue that lost its name.
    const bool located = !footprint.own.empty() && !queue.name_is_derived;
    const bool affected = queue.loss.known > 0 || queue.loss.possible || queue.loss.duplicates;
    std::erase_if(damage, [&](const FileDamage& one) {
        const bool own = std::ranges::any_of(
            footprint.own, [&](const auto& directory) { return is_within(one.path, directory); });
        const bool shared = std::cmp_less(std::ranges::count(one.path, '/'), footprint.depth);
        return !own && !(is_within(one.path, footprint.area) && (!located || (affected && shared)));
    });
    return damage;
}

}  // namespace hot_backup
