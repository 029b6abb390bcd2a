#include "sidecar/transfer/restore/dead_letter_paths.hpp"

namespace hot_backup {

DeadLetterPaths::DeadLetterPaths(const DefinitionSet& definitions) : routes_(definitions) {
    const QueuePolicies policies(definitions);
    for (const auto& [key, queue] : in_category(definitions, Category::queues)) {
        const auto settings = policies.settings_of(key.resource(), queue);
        if (settings.limits.dead_letters && !settings.dead_letter_key) {
            next_exchanges_[key.resource()] = settings.dead_letter_exchange;
        }
    }
}

bool DeadLetterPaths::are_alike(const QueueName& exchange,
                                const DeadLetterRoutes::KeyPair& keys) const {
    std::set<DefinitionKey> visited;
    std::vector<DefinitionKey> pending{exchange_key(exchange)};
    while (!pending.empty()) {
        const auto stop = std::move(pending.back());
        pending.pop_back();
        if (!visited.insert(stop).second) {
            continue;
        }
        if (stop.category == Category::exchanges) {
            const auto onward = routes_.common_destinations(stop.resource(), keys);
            if (!onward) {
                return false;
            }
            pending.append_range(*onward);
        } else if (next_exchanges_.contains(stop.resource())) {
            pending.push_back(exchange_key({stop.vhost, next_exchanges_.at(stop.resource())}));
        }
    }
    return true;
}

}  // namespace hot_backup
