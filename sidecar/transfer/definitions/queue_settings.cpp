#include "sidecar/transfer/definitions/queue_settings.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup {
namespace {

// Over AMQP the text is the backup's, and the broker's refusal corrects one argument:
// "inequivalent arg 'x-max-length' for ... but current is '10'", or "... is none".
Json known_arguments(const Definition& queue) {
    auto arguments = part_of(queue.text, "arguments");
    const auto refusal = queue.verdict ? queue.verdict->detail : "";
    const auto quoted_after = [&](std::size_t from) {
        const auto open = refusal.find('\'', from);
        return open == std::string::npos ? std::nullopt
                                         : std::optional(refusal.substr(
                                               open + 1, refusal.find('\'', open + 1) - open - 1));
    };
    const auto key = quoted_after(refusal.find("inequivalent arg"));
    const auto current = refusal.rfind("but current is ");
    if (key && current != std::string::npos) {
        arguments.erase(*key);
        if (const auto value = quoted_after(current)) {
            const auto number = Json::parse(*value, nullptr, false);
            arguments[*key] = number.is_number() ? number : Json(*value);
        }
    }
    return arguments;
}

// Such as "7D", with the units of rabbit_amqqueue:check_max_age/1.
std::optional<std::chrono::seconds> parse_max_age(const std::string& text) {
    using namespace std::chrono_literals;
    const std::map<std::string, std::chrono::seconds> units{
        {"Y", 365 * 24h}, {"M", 30 * 24h}, {"D", 24h}, {"h", 1h}, {"m", 1min}, {"s", 1s}};
    std::uint32_t count = 0;
    const auto number = std::from_chars(text.data(), text.data() + text.size(), count);
    const auto unit = units.find(number.ptr);
    if (number.ec != std::errc() || unit == units.end()) {
        return std::nullopt;
    }
    return count * unit->second;
}

struct SettingLayers {
    Json arguments;
    Json operator_policy;
    Json policy;

    std::vector<Json> values(const std::string& key) const {
        std::vector<Json> all{arguments.value("x-" + key, Json()),
                              operator_policy.value(key, Json()), policy.value(key, Json())};
        std::erase(all, Json());
        return all;
    }

    std::optional<std::uint64_t> lowest(const std::string& key) const {
        auto all = values(key);
        std::erase_if(all, [](const Json& one) { return !one.is_number_integer() || one < 0; });
        return all.empty()
                   ? std::nullopt
                   : std::optional(std::min_element(all.begin(), all.end())->get<std::uint64_t>());
    }

    std::optional<std::string> first(const std::string& key) const {
        const auto all = values(key);
        return all.empty() || !all.front().is_string()
                   ? std::nullopt
                   : std::optional(all.front().get<std::string>());
    }

    // Whether an argument or a policy wins depends on the release, so all must agree. A quorum
    // queue treats reject-publish-dlx as drop-head.
    bool rejects_overflow(const AnyQueueType& type) const {
        const auto all = values("overflow");
        return !all.empty() && std::ranges::all_of(all, [&](const Json& one) {
            return one == "reject-publish" ||
                   (one == "reject-publish-dlx" && type == QueueType::classic);
        });
    }
};

}  // namespace

QueuePolicies::QueuePolicies(const DefinitionSet& definitions) {
    for (const auto& [key, definition] : definitions) {
        add(key, definition.text);
    }
}

void QueuePolicies::add(const DefinitionKey& key, const Json& text) {
    if (!key.is_policy()) {
        return;
    }
    const bool by_operator = key.category == Category::parameters;
    const Definition policy{by_operator ? part_of(text, "value") : text, {}};
    try {
        by_vhost_[key.vhost].push_back({PolicyMatcher(policy), policy_priority(policy),
                                        part_of(policy.text, "definition"), by_operator, key});
    } catch (const UnknownShape&) {
        return;
    }
}

const QueuePolicies::Rule* QueuePolicies::best_rule(const QueueName& name, const AnyQueueType& type,
                                                    bool by_operator) const {
    const Rule* best = nullptr;
    if (const auto rules = by_vhost_.find(name.vhost); rules != by_vhost_.end()) {
        for (const auto& rule : rules->second) {
            if (rule.by_operator == by_operator &&
                (best == nullptr || rule.priority > best->priority) &&
                rule.matcher.applies_to_queue(name.name, type)) {
                best = &rule;
            }
        }
    }
    return best;
}

std::optional<DefinitionKey> QueuePolicies::policy_of(const QueueName& name,
                                                      const AnyQueueType& type,
                                                      bool by_operator) const {
    const auto* best = best_rule(name, type, by_operator);
    return best == nullptr ? std::nullopt : std::optional(best->key);
}

Json QueuePolicies::effective(const QueueName& name, const AnyQueueType& type,
                              bool by_operator) const {
    const auto* best = best_rule(name, type, by_operator);
    return best == nullptr ? Json::object() : best->settings;
}

QueueSettings QueuePolicies::settings_of(const QueueName& name, const Definition& queue) const {
    const auto type = queue_type_of(queue);
    const SettingLayers layers{known_arguments(queue), effective(name, type, true),
                               effective(name, type, false)};
    QueueSettings settings;
    auto& limits = settings.limits;
    if (type == QueueType::stream) {
        limits.max_length_bytes = layers.lowest("max-length-bytes");
        limits.retention = limits.max_length_bytes || layers.first("max-age");
        // A stream's policy takes precedence over its argument.
        const auto by_policy = parse_max_age(text_of(layers.policy, "max-age"));
        settings.max_age =
            by_policy ? by_policy : parse_max_age(text_of(layers.arguments, "x-max-age"));
        return settings;
    }
    auto& lengths = layers.rejects_overflow(type) ? settings.rejecting_limits : limits;
    lengths.max_length = layers.lowest("max-length");
    lengths.max_length_bytes = layers.lowest("max-length-bytes");
    limits.message_ttl = layers.lowest("message-ttl");
    settings.has_delivery_limit = layers.lowest("delivery-limit").has_value();
    if (const auto expires = layers.lowest("expires")) {
        settings.expires = std::chrono::milliseconds(*expires);
    }
    if (const auto exchange = layers.first("dead-letter-exchange")) {
        const auto key = layers.first("dead-letter-routing-key");
        limits.dead_letters = true;
        settings.dead_letter_exchange = *exchange;
        settings.dead_letter_key = key;
        settings.at_least_once = type == QueueType::quorum && layers.rejects_overflow(type) &&
                                 layers.first("dead-letter-strategy") == "at-least-once";
        settings.dead_letter_target = exchange->empty() && key
                                          ? queue_key({name.vhost, *key})
                                          : exchange_key({name.vhost, *exchange});
    }
    return settings;
}

}  // namespace hot_backup
