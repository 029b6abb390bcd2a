#include "sidecar/contents/replay/queue_watch.hpp"

#include "sidecar/contents/replay/logged_backup.hpp"

#include <utility>

namespace hot_backup {
namespace {

// Empty if the node's files cannot be read. Opening its queues reports that.
FileTable readable_files_of(BackupQueues& backup, const std::string& node) try {
    return backup.files_of(node);
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return {};
}

std::string_view parent_path_of(std::string_view path) {
    const auto slash = path.rfind('/');
    return slash != std::string_view::npos ? path.substr(0, slash) : std::string_view();
}

}  // namespace

void QueueWatch::add(BackupQueues& backup, const QueueName& queue, bool with_shared_store) {
    const auto& home = backup.home_of(queue);
    auto& node = nodes_[home];
    node.files = backup.files_of(home);
    for (auto& path : backup.classic_paths(queue, with_shared_store)) {
        node.queues[std::move(path)].insert(queue);
    }
    watched_.insert(queue);
}

std::set<QueueName> QueueWatch::take_changed(BackupQueues& backup) {
    std::set<QueueName> changed;
    for (auto& [name, node] : nodes_) {
        for (const auto& queue : advance(node, readable_files_of(backup, name))) {
            if (watched_.erase(queue) > 0) {
                changed.insert(queue);
            }
        }
    }
    return changed;
}

std::set<QueueName> QueueWatch::take_all() {
    nodes_.clear();
    return std::exchange(watched_, {});
}

// Returns the queues of the changed paths.
std::set<QueueName> QueueWatch::advance(Node& node, const FileTable& files) {
    std::set<QueueName> changed;
    const auto earlier = std::exchange(node.files, files);
    // A queue without files is unreadable too.
    if (files.lists.empty()) {
        for (auto& [path, queues] : std::exchange(node.queues, {})) {
            changed.merge(queues);
        }
    }
    for (const auto& change : changes_between(earlier, files)) {
        for (auto path = data_path_of(change.either()); !path.empty();
             path = parent_path_of(path)) {
            if (const auto found = node.queues.find(path); found != node.queues.end()) {
                changed.merge(node.queues.extract(found).mapped());
            }
        }
    }
    return changed;
}

}  // namespace hot_backup
