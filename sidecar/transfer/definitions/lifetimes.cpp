#include "sidecar/transfer/definitions/lifetimes.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace hot_backup {
namespace {

// What the queue's argument and its policy say: the shorter one counts.
std::optional<std::chrono::milliseconds> shortest(const QueueDefinition& queue,
                                                  const std::string& key) {
    std::optional<std::chrono::milliseconds> shortest;
    for (const auto& [from, name] : {std::pair(part_of(queue.text, "arguments"), "x-" + key),
                                     std::pair(queue.policy(), key)}) {
        const auto found = from.find(name);
        if (found != from.end() && found->is_number_integer()) {
            const std::chrono::milliseconds value(found->get<std::int64_t>());
            shortest = std::min(shortest.value_or(value), value);
        }
    }
    return shortest;
}

std::string seconds(std::chrono::milliseconds time) {
    return time < std::chrono::seconds(1) ? std::to_string(time.count()) + " ms"
                                          : std::to_string(time.count() / 1000) + " s";
}

}  // namespace

std::optional<std::chrono::milliseconds> expiry_of(const QueueDefinition& queue) {
    return shortest(queue, "expires");
}

std::vector<QueueNotice> find_lifetimes(const std::vector<RestoredQueue>& queues) {
    std::map<std::string, std::vector<QueueName>> by_notice;
    for (const auto& [name, queue] : queues) {
        if (const auto expires = expiry_of(*queue)) {
            by_notice["RabbitMQ deletes it with its messages when it has had no consumer for " +
                      seconds(*expires) + "."]
                .push_back(name);
        }
        if (const auto lifetime = shortest(*queue, "message-ttl")) {
            by_notice["its messages expire in " + seconds(*lifetime) +
                      " and are then dropped or dead-lettered."]
                .push_back(name);
        }
    }
    std::vector<QueueNotice> notices;
    for (auto& [what, names] : by_notice) {
        notices.push_back({what, std::move(names)});
    }
    return notices;
}

}  // namespace hot_backup
