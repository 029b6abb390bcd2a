#include "sidecar/contents/dead_letter_routes.hpp"

#include "sidecar/definitions/declaration.hpp"
#include "sidecar/definitions/policy_matching.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// An empty key has no words.
std::vector<std::string_view> topic_words(std::string_view key) {
    std::vector<std::string_view> words;
    for (std::size_t start = 0; !key.empty() && start <= key.size();) {
        const auto end = std::min(key.find('.', start), key.size());
        words.push_back(key.substr(start, end - start));
        start = end + 1;
    }
    return words;
}

bool matches_topic(std::string_view pattern, std::string_view key) {
    const auto words = topic_words(key);
    std::set<std::size_t> matched{0};  // how many words the pattern so far can match
    for (const auto part : topic_words(pattern)) {
        std::set<std::size_t> next;
        for (std::size_t count = 0; count <= words.size() && !matched.empty(); ++count) {
            const bool takes_word = count > 0 && matched.contains(count - 1) &&
                                    (part == "*" || part == words[count - 1]);
            if (part == "#" ? count >= *matched.begin() : takes_word) {
                next.insert(count);
            }
        }
        matched = std::move(next);
    }
    return matched.contains(words.size());
}

// As if the binding led to a queue.
DeadLetterFate fate_at_binding(const std::string& type, const std::string& binding_key,
                               const std::optional<std::string>& key) {
    if (type == "fanout" || (type == "topic" && binding_key == "#")) {
        return DeadLetterFate::queued;
    }
    if (!key || (type != "direct" && type != "topic")) {
        return DeadLetterFate::unknown;
    }
    const bool matches = type == "topic" ? matches_topic(binding_key, *key) : binding_key == *key;
    return matches ? DeadLetterFate::queued : DeadLetterFate::lost;
}

std::optional<std::string> alternate_exchange_in(const Json& settings) {
    constexpr const char* name = "alternate-exchange";
    return settings.contains(name) ? std::optional(text_of(settings, name)) : std::nullopt;
}

}  // namespace

DeadLetterRoutes::DeadLetterRoutes(const DefinitionSet& definitions) {
    for (const auto& [key, definition] : definitions) {
        if (key.category == Category::vhosts) {
            for (const std::string type : {"direct", "fanout", "topic"}) {
                exchanges_[{key.name, "amq." + type}].type = type;
            }
        } else if (key.category == Category::queues) {
            queues_.insert(key.resource());
        } else if (key.category == Category::exchanges) {
            exchanges_[key.resource()] = {
                text_of(definition.text, "type"),
                alternate_exchange_in(part_of(definition.text, "arguments"))};
        } else if (key.category == Category::bindings) {
            add_binding(definition.declaration);
        }
    }
    add_alternates_of_policies(definitions);
}

void DeadLetterRoutes::add_transient(Snapshot& snapshot) {
    const auto name = [](const Resource& resource) {
        return QueueName{std::string(resource.vhost), std::string(resource.name)};
    };
    snapshot.for_each(Category::queues, [&](const erlang::Term& record) {
        queues_.insert(name(queue_of(record).resource));
    });
    snapshot.for_each(Category::exchanges, [&](const erlang::Term& record) {
        const auto exchange = exchange_of(record);
        if (!exchange.durable) {
            transient_exchanges_.insert(name(exchange.resource));
            exchanges_[name(exchange.resource)].type = exchange.type;
        }
    });
    snapshot.for_each(Category::bindings, [&](const erlang::Term& record) {
        add_binding(declaration_of(Category::bindings, record));
    });
}

void DeadLetterRoutes::add_binding(const erlang::Term& declaration) {
    constexpr std::size_t routing_key_at = 5;
    exchanges_[binding_source(declaration).resource()].bindings.emplace(
        declaration.element(routing_key_at)->as<erlang::Binary>()->bytes,
        binding_destination(declaration));
}

// An argument wins over a policy.
void DeadLetterRoutes::add_alternates_of_policies(const DefinitionSet& definitions) {
    std::map<QueueName, const Definition*> effective;
    for (const auto& [key, policy] : in_category(definitions, Category::policies)) {
        try {
            const PolicyMatcher matcher(policy);
            for (const auto& [name, router] : exchanges_) {
                if (name.vhost != key.vhost || !matcher.applies_to_exchange(name.name)) {
                    continue;
                }
                auto& best = effective[name];
                if (best == nullptr || policy_priority(policy) > policy_priority(*best)) {
                    best = &policy;
                }
            }
        } catch (const UnknownShape&) {
            continue;
        }
    }
    for (const auto& [name, policy] : effective) {
        if (auto& alternate = exchanges_.at(name).alternate; !alternate) {
            alternate = alternate_exchange_in(part_of(policy->text, "definition"));
        }
    }
}

DeadLetterFate DeadLetterRoutes::fate(const QueueName& from, const DeadLetterRoute& route) const {
    std::set<std::string> visited;
    return follow(from, route, visited);
}

std::optional<std::set<DefinitionKey>> DeadLetterRoutes::common_destinations(
    const QueueName& exchange, const KeyPair& keys) const {
    static const std::set<std::string> known_types{"direct", "fanout", "headers", "topic"};
    const auto found = exchanges_.find(exchange);
    if (found == exchanges_.end() || !known_types.contains(found->second.type)) {
        return std::nullopt;
    }
    const auto& router = found->second;
    const auto destinations_of = [&](const std::string& routing_key) {
        std::set<DefinitionKey> destinations;
        for (const auto& [key, destination] : router.bindings) {
            if (fate_at_binding(router.type, key, routing_key) != DeadLetterFate::lost) {
                destinations.insert(destination);
            }
        }
        if (router.alternate && (destinations.empty() || router.type == "headers")) {
            destinations.insert(exchange_key({exchange.vhost, *router.alternate}));
        }
        return destinations;
    };
    auto destinations = destinations_of(keys.first);
    if (destinations != destinations_of(keys.second)) {
        return std::nullopt;
    }
    return destinations;
}

// Whether RabbitMQ drops a dead letter that returns to its queue depends on the message's past.
DeadLetterFate DeadLetterRoutes::fate_in_queue(const QueueName& from,
                                               const QueueName& queue) const {
    if (queue == from) {
        return DeadLetterFate::unknown;
    }
    return queues_.contains(queue) ? DeadLetterFate::queued : DeadLetterFate::lost;
}

DeadLetterFate DeadLetterRoutes::follow(const QueueName& from, const DeadLetterRoute& route,
                                        std::set<std::string>& visited) const {
    using enum DeadLetterFate;
    if (route.exchange.empty()) {
        return route.key ? fate_in_queue(from, {from.vhost, *route.key}) : unknown;
    }
    const auto found = exchanges_.find({from.vhost, route.exchange});
    if (found == exchanges_.end() || !visited.insert(route.exchange).second) {
        return lost;
    }
    const auto& router = found->second;
    auto best = transient_exchanges_.contains(found->first) ? unknown : lost;
    auto worst = queued;
    for (const auto& [key, destination] : router.bindings) {
        const auto match = fate_at_binding(router.type, key, route.key);
        if (match == lost) {
            continue;
        }
        const auto onward = destination.category == Category::queues
                                ? fate_in_queue(from, destination.resource())
                                : follow(from, {destination.name, route.key}, visited);
        best = std::max(best, std::min(match, onward));
        worst = std::min(worst, onward);
    }
    if (!router.alternate) {
        return best;
    }
    // A binding that leads nowhere keeps its messages from the alternate exchange.
    const auto otherwise = follow(from, {*router.alternate, route.key}, visited);
    return std::max(best, worst == queued ? otherwise : std::min(otherwise, unknown));
}

}  // namespace hot_backup
