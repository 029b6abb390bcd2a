#include "sidecar/transfer/definitions/lifetimes.hpp"

#include <map>
#include <string>

namespace hot_backup {
namespace {

std::string seconds(std::chrono::milliseconds time) {
    return time < std::chrono::seconds(1) ? std::to_string(time.count()) + " ms"
                                          : std::to_string(time.count() / 1000) + " s";
}

std::string fate_of_expired(const QueueSettings& settings) {
    const auto& next = settings.dead_letter_target;
    if (!next) {
        return "dropped";
    }
    const auto name = next->name.empty() ? "the default exchange" : describe(*next);
    return settings.limits.dead_letters ? "dead-lettered to " + name
                                        : "dropped, because their dead letter target, " + name +
                                              ", is missing or has no bindings";
}

}  // namespace

std::vector<QueueNotice> find_lifetimes(const std::vector<RestoredQueue>& queues,
                                        bool keeps_deadlines) {
    std::map<std::string, std::vector<QueueName>> by_notice;
    for (const auto& [name, settings, gets_messages] : queues) {
        if (const auto expires = settings.expires) {
            by_notice["RabbitMQ deletes it with its messages when it has had no consumer for " +
                      seconds(*expires) + "."]
                .push_back(name);
        }
        if (const auto ttl = settings.limits.message_ttl; ttl && gets_messages) {
            const bool is_delay = settings.limits.dead_letters;
            by_notice["its messages expire " +
                      (keeps_deadlines ? "at their original times"
                                       : "in " + seconds(std::chrono::milliseconds(*ttl))) +
                      " and are then " + fate_of_expired(settings) +
                      (is_delay && !keeps_deadlines ? std::string(". Their ") + restarted_delays
                                                    : "") +
                      (keeps_deadlines ? ". If it has had consumers, its TTL restarts." : ".")]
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
