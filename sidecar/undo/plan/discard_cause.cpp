#include "sidecar/undo/plan/discard_cause.hpp"

#include "sidecar/contents/dead_letter_routes.hpp"
#include "sidecar/undo/plan/definition_commands.hpp"
#include "sidecar/undo/plan/discard_weight.hpp"

namespace hot_backup {
namespace {

bool is_as_low(std::optional<std::uint64_t> live, std::optional<std::uint64_t> recorded) {
    return live && recorded && *live <= *recorded;
}

// Such as "max-length to 10". Empty if no setting threatens the event's messages.
std::string threatening_setting(const RemovalEvent& event, const QueueSettings& settings) {
    const auto& limits = settings.limits;
    if (event.is_expiry) {
        return settings.expires ? "expires to " + std::to_string(settings.expires->count()) : "";
    }
    const auto& discard = *event.discard;
    if (discard.cause == Discard::Cause::ttl) {
        return is_as_low(limits.message_ttl, discard.limit)
                   ? "message-ttl to " + std::to_string(*limits.message_ttl)
                   : "";
    }
    const bool is_too_short = limits.max_length && limits.max_length < event.messages;
    if (is_too_short || is_as_low(limits.max_length, discard.limit)) {
        return "max-length to " + std::to_string(*limits.max_length);
    }
    return is_as_low(limits.max_length_bytes, discard.byte_limit)
               ? "max-length-bytes to " + std::to_string(*limits.max_length_bytes)
               : "";
}

// A record does not say which of two length limits was reached. If one has been raised, that was
// the wrong one.
bool is_length_corrected(const RemovalEvent& event, const DropLimits& limits) {
    const auto& discard = *event.discard;
    const bool is_raised =
        (discard.limit && !is_as_low(limits.max_length, discard.limit)) ||
        (discard.byte_limit && !is_as_low(limits.max_length_bytes, discard.byte_limit));
    return is_raised && limits.max_length.value_or(UINT64_MAX) >= event.messages;
}

class CauseSearch {
public:
    CauseSearch(const RemovalEvent& event, const DefinitionSet& live, DefinitionKey key)
        : event_(event), live_(live), key_(std::move(key)) {
        for (const auto category : {Category::policies, Category::parameters}) {
            const auto definitions = in_category(live, category);
            policies_.insert(definitions.begin(), definitions.end());
        }
    }

    // When a policy is removed, one of a lower priority takes its place.
    std::optional<CauseInForce> run() {
        while (is_in_force()) {
            if (remove_policy(false) || remove_policy(true)) {
                continue;
            }
            if (!event_.is_expiry) {
                add_source(key_, "an argument of the queue",
                           threatening_setting(event_, settings()));
                cause_.command.clear();
            }
            break;
        }
        return cause_.sources.empty() ? std::nullopt : std::optional(cause_);
    }

private:
    QueueSettings settings() const {
        return QueuePolicies(policies_).settings_of(key_.resource(), live_.at(key_));
    }

    bool is_in_force() const {
        const auto present = settings();
        if (threatening_setting(event_, present).empty()) {
            return false;
        }
        if (event_.is_expiry) {
            return true;
        }
        return event_.discard->cause == Discard::Cause::ttl
                   ? !has_dead_letter_queue(present)
                   : !is_length_corrected(event_, present.limits);
    }

    // Then its TTL is a delay, and the accident was the loss of that route.
    bool has_dead_letter_queue(const QueueSettings& present) const {
        const auto route = discard_limits_of(present).dead_letters;
        if (!route) {
            return false;
        }
        const auto fate = DeadLetterRoutes(live_).fate(key_.resource(), *route);
        return fate == DeadLetterFate::queued ||
               (fate == DeadLetterFate::unknown && route != event_.failed_route);
    }

    // Returns whether the effective policy of this kind is a source.
    bool remove_policy(bool by_operator) {
        auto queue = live_.at(key_);
        queue.text.erase("arguments");
        const auto policy =
            QueuePolicies(policies_).policy_of(key_.resource(), queue_type_of(queue), by_operator);
        if (!policy) {
            return false;
        }
        QueuePolicies alone;
        alone.add(*policy, policies_.at(*policy).text);
        const auto setting = threatening_setting(event_, alone.settings_of(key_.resource(), queue));
        if (setting.empty()) {
            return false;
        }
        const auto name = text_of(policies_.at(*policy).text, "name");
        add_source(
            *policy,
            (by_operator ? "operator policy " : "policy ") + name + " in vhost " + key_.vhost,
            setting);
        cause_.command += (cause_.command.empty() ? "" : " && ") + policy_removal_command(*policy);
        policies_.erase(*policy);
        return true;
    }

    void add_source(const DefinitionKey& source, const std::string& name,
                    const std::string& setting) {
        cause_.text += (cause_.sources.empty() ? "" : ", and ") + name + " still sets " + setting;
        cause_.sources.push_back(source);
    }

    const RemovalEvent& event_;
    const DefinitionSet& live_;
    DefinitionKey key_;       // of the queue
    DefinitionSet policies_;  // without the sources that were found
    CauseInForce cause_;
};

}  // namespace

DiscardLimits discard_limits_of(const QueueSettings& settings) {
    const auto& limits = settings.limits;
    DiscardLimits result{limits.max_length, limits.max_length_bytes, limits.message_ttl};
    if (settings.dead_letter_target) {
        result.dead_letters =
            DeadLetterRoute{settings.dead_letter_exchange, settings.dead_letter_key};
    }
    return result;
}

std::optional<CauseInForce> find_cause_in_force(const RemovalEvent& event,
                                                const DefinitionSet& live) {
    const bool has_cause = event.is_expiry || is_of_window(event);
    const auto key = as_exported(queue_key(event.name));
    if (!has_cause || !live.contains(key)) {
        return std::nullopt;
    }
    return CauseSearch(event, live, key).run();
}

}  // namespace hot_backup
