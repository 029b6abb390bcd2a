#include "sidecar/rabbitmq/salvage/classic_check.hpp"

#include "sidecar/rabbitmq/queue/classic_index.hpp"
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/salvage/classic_index_v1.hpp"
#include "sidecar/rabbitmq/salvage/classic_index_v2.hpp"
#include "sidecar/rabbitmq/salvage/classic_names.hpp"

#include <algorithm>

namespace hot_backup {
namespace classic_salvage {
namespace {

// Returns the subdirectories that contain files and are named by a hash.
std::set<std::string> hashed_subdirectories(const DataDirectory& data, const std::string& parent) {
    std::set<std::string> names;
    for (const auto& file : data.list(parent)) {
        const auto begin = parent.size() + 1;
        const auto end = file.path.find_first_not_of("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ", begin);
        if (end != std::string::npos && file.path[end] == '/') {
            names.insert(file.path.substr(begin, end - begin));
        }
    }
    return names;
}

// The directories that the known queues of this vhost would have.
std::set<std::string> expected_directories(const NodeCheck& check, const std::string& vhost) {
    std::set<std::string> paths;
    for (const QueueName& known : check.known_names) {
        auto path = classic_queue_directories(known.vhost, known.name, std::nullopt).front();
        if (path.starts_with(vhost + '/')) {
            paths.insert(std::move(path));
        }
    }
    return paths;
}

std::vector<QueueDirectory> queue_directories(NodeCheck& check, const std::string& vhost) {
    const std::string parent = vhost + "/queues";
    auto names = hashed_subdirectories(check.data, parent);
    const auto states = read_shutdown_states(check.data, vhost);
    // The key of a state may be damaged, so the metadata must confirm a directory that is gone.
    std::optional<std::set<std::string>> expected;
    for (const auto& [name, state] : states) {
        if (state.persistent_messages > 0 && !names.contains(name)) {
            if (!expected) {
                expected = expected_directories(check, vhost);
            }
            if (expected->contains(parent + '/' + name)) {
                names.insert(name);
            }
        }
    }
    std::vector<QueueDirectory> queues;
    for (const std::string& name : names) {
        queues.push_back({parent + '/' + name});
        if (const auto state = states.find(name); state != states.end()) {
            queues.back().shutdown = state->second;
        }
    }
    return queues;
}

// Returns the number of entries; none if the reader does not know the index.
std::optional<std::uint64_t> add_references(NodeCheck& check, SharedStore& shared,
                                            const std::string& vhost, QueueDirectory& queue) {
    std::uint64_t entries = 0;
    try {
        read_classic_index(check.data, vhost, queue.path, [&](const ClassicIndexEntry& entry) {
            if (entry.store == ClassicIndexEntry::Store::shared) {
                shared.add_reference(queue, entries, entry.id, entry.file->path);
            }
            entries += entry.store == ClassicIndexEntry::Store::none ? 0U : 1U;
        });
    } catch (const UnsupportedQueue&) {
        return std::nullopt;
    }
    return entries;
}

void compare_with_shutdown(NodeCheck& check, QueueDirectory& queue, std::uint64_t readable) {
    const std::uint64_t expected = queue.shutdown->persistent_messages;
    const std::uint64_t lost = expected - std::min(expected, readable);
    if (lost > queue.loss.known && !queue.loss.possible) {
        check.findings.damage.push_back(
            {queue.path, std::nullopt,
             "an index file is missing or truncated: the queue had " + messages_text(expected) +
                 " at shutdown, but its files contain " + std::to_string(readable),
             "read the remaining files"});
        // A lost journal takes acknowledgements with it, and those hide further losses.
        queue.loss.possible = queue.loss.duplicates = readable > 0 && !queue.is_version_2;
    }
    queue.loss.known = std::max(queue.loss.known, lost);
}

void add_found_queues(NodeCheck& check, const std::string& vhost,
                      const std::vector<QueueDirectory>& directories) {
    std::map<std::string, FoundQueue> queues;
    for (const QueueDirectory& directory : directories) {
        if (!directory.name) {
            continue;
        }
        const auto [name, priority] = split_priority(*directory.name);
        FoundQueue& queue =
            queues.try_emplace(name, FoundQueue{{vhost, name}, QueueType::classic}).first->second;
        queue.name_is_derived |= directory.name_is_derived;
        queue.index_version_2 |= directory.is_version_2;
        if (priority) {
            queue.max_priority = std::max(*priority, queue.max_priority.value_or(1));
        }
        queue.loss.known += directory.loss.known;
        queue.loss.possible |= directory.loss.possible;
        queue.loss.duplicates |= directory.loss.duplicates;
    }
    for (auto& named : queues) {
        check.findings.queues.push_back(std::move(named.second));
    }
}

void check_vhost(NodeCheck& check, const std::string& vhost) {
    auto queues = queue_directories(check, vhost);
    SharedStore shared(check, vhost);
    check_indexes_v1(check, shared, vhost, queues);
    std::map<const QueueDirectory*, std::optional<std::uint64_t>> entries;
    for (QueueDirectory& queue : queues) {
        check_index_v2(check, shared, queue);
        entries[&queue] = add_references(check, shared, vhost, queue);
    }
    auto absent = shared.finish();
    for (QueueDirectory& queue : queues) {
        if (queue.shutdown && entries[&queue]) {
            compare_with_shutdown(check, queue, *entries[&queue] - absent[&queue]);
        }
    }
    add_found_queues(check, resolve_names(check, shared, vhost, queues), queues);
}

}  // namespace
}  // namespace classic_salvage

void check_classic_queues(NodeCheck& check) {
    const std::string parent = "msg_stores/vhosts";
    for (const std::string& name : classic_salvage::hashed_subdirectories(check.data, parent)) {
        classic_salvage::check_vhost(check, parent + '/' + name);
    }
}

}  // namespace hot_backup
