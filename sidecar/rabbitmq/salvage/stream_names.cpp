#include "sidecar/rabbitmq/salvage/stream_names.hpp"

#include "sidecar/rabbitmq/salvage/queue_names.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::string_view stream_time_digits = "0123456789";

std::string as_in_stream_directory(std::string text) {
    std::ranges::replace_if(
        text,
        [](char c) {
            return !((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                     c == '-' || c == '=');
        },
        '_');
    return text;
}

// Runs of `_` count as one: releases differ in whether they replace bytes or graphemes.
std::string stream_name_key(const std::string& text) {
    std::string key = as_in_stream_directory(text);
    const auto rest = std::ranges::unique(key, [](char a, char b) { return a == '_' && b == '_'; });
    key.erase(rest.begin(), rest.end());
    return key;
}

std::string stream_name_key(const QueueName& queue) {
    return stream_name_key(queue.vhost + '_' + queue.name);
}

struct StreamDirectory {
    explicit StreamDirectory(const std::string& directory) : name(directory), stem(directory) {
        const auto last = name.find_last_not_of(stream_time_digits);
        if (last != std::string::npos && name[last] == '_') {
            stem = name.substr(0, last);
            time = name.substr(last + 1);
        }
    }

    std::string name;
    std::string stem;
    std::string time;
    // The matching name that is nearest to the directory's own in the metadata.
    std::optional<QueueName> recorded;
    std::size_t distance = std::string::npos;
};

// The record of a stream has the name of its directory a few fields away from that of the queue.
void find_recorded_streams(DataDirectory& data, std::vector<StreamDirectory>& directories) {
    constexpr std::size_t reach = 1000;
    std::map<std::string, std::multimap<std::string_view, StreamDirectory*>> by_key_and_time;
    for (auto& directory : directories) {
        by_key_and_time[stream_name_key(directory.stem)].emplace(directory.time, &directory);
    }
    for_each_name_in_metadata(data, [&](QueueName name, std::string_view bytes, std::size_t place) {
        const auto matching = by_key_and_time.find(stream_name_key(name));
        if (matching == by_key_and_time.end()) {
            return;
        }
        const std::size_t time_size = matching->second.rbegin()->first.size();
        const auto near = bytes.substr(0, place + reach);
        for (auto at = near.find('_', place - std::min(place, reach)); at != std::string_view::npos;
             at = near.find('_', at + 1)) {
            const std::size_t distance = std::max(at, place) - std::min(at, place);
            for (auto [each, last] = matching->second.equal_range(near.substr(at + 1, time_size));
                 each != last; ++each) {
                if (distance < each->second->distance) {
                    each->second->distance = distance;
                    each->second->recorded = name;
                }
            }
        }
    });
}

// The vhosts, keyed by their prefix in directory names. More reliable sources take precedence.
std::map<std::string, std::string> vhosts_by_stream_prefix(NodeCheck& check) {
    constexpr std::uint64_t longest_name = 255;
    std::map<std::string, std::string> vhosts;
    const auto add = [&](const std::string& vhost) {
        if (!vhost.empty() && !vhost.contains('\0')) {
            vhosts.emplace(as_in_stream_directory(vhost) + '_', vhost);
        }
    };
    for (const auto& name : check.known_names) {
        add(name.vhost);
    }
    add("/");
    for (const auto& file : check.data.list("msg_stores/vhosts")) {
        if (file.path.ends_with("/.vhost")) {
            add(std::string(check.data.read(file, 0, longest_name)));
        }
    }
    return vhosts;
}

QueueName derive_stream_name(const std::string& stem,
                             const std::map<std::string, std::string>& vhosts) {
    for (std::size_t size = stem.size(); size-- > 1;) {
        if (const auto vhost = vhosts.find(stem.substr(0, size)); vhost != vhosts.end()) {
            return {vhost->second, stem.substr(size)};
        }
    }
    return {"/", stem};
}

}  // namespace

std::vector<FoundQueue> name_streams(NodeCheck& check, const std::set<std::string>& directories) {
    std::vector<StreamDirectory> streams(directories.begin(), directories.end());
    // Of two directories of one queue, the older one is left over from a deleted stream.
    std::ranges::stable_sort(streams, std::greater(), &StreamDirectory::time);
    find_recorded_streams(check.data.original(), streams);
    std::ranges::stable_partition(
        streams, [](const StreamDirectory& stream) { return stream.recorded.has_value(); });

    std::set<QueueName> taken;
    for (const auto& queue : check.findings.queues) {
        taken.insert(queue.name);
    }
    std::map<std::string, std::set<QueueName>> unused;
    for (const auto& name : check.known_names) {
        if (!taken.contains(name)) {
            unused[stream_name_key(name)].insert(name);
        }
    }
    const auto vhosts = vhosts_by_stream_prefix(check);

    std::vector<FoundQueue> queues;
    for (const auto& stream : streams) {
        auto& candidates = unused[stream_name_key(stream.stem)];
        auto exact = stream.recorded;
        if (!exact && candidates.size() == 1) {
            exact = *candidates.begin();
        }
        FoundQueue queue{.name = exact.value_or(derive_stream_name(stream.stem, vhosts)),
                         .type = QueueType::stream,
                         .name_is_derived = !exact,
                         .stream = stream.name};
        while (!taken.insert(queue.name).second) {
            queue.name.name += '_' + stream.time;
            queue.name_is_derived = true;
        }
        candidates.erase(queue.name);
        queues.push_back(std::move(queue));
    }
    return queues;
}

}  // namespace hot_backup
