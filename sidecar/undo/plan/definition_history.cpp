#include "sidecar/undo/plan/definition_history.hpp"

#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/transfer/definitions/definition_lookup.hpp"
#include "sidecar/transfer/definitions/isolated_copy.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

bool is_session_queue_name(const std::string& name) {
    constexpr std::array prefixes{"amq.gen-", "mqtt-subscription-", "mqtt-will-",
                                  "stomp-subscription-"};
    return std::ranges::any_of(prefixes, [&](const char* one) { return name.starts_with(one); });
}

// Whether a client's session, RabbitMQ or this program manages the definition. Queues that are
// exclusive or not durable are in no DefinitionSet.
bool is_managed_definition(const DefinitionKey& key, const Json& text) {
    const bool is_for_federation = part_of(text, "arguments").contains("x-internal-purpose");
    switch (key.category) {
        case Category::queues:
            return is_for_federation || text.value("auto_delete", false) ||
                   is_session_queue_name(key.name);
        case Category::exchanges:
            return is_for_federation || !text.value("durable", true);
        case Category::policies:
            return key.name.starts_with(shielding_policy_name({}));
        case Category::global_parameters:
            return key.name.starts_with("hot_backup") || key.name == "cluster_tags";
        case Category::parameters: {
            const auto value = part_of(text, "value");
            return value.contains("internal") && value.at("internal") == true;
        }
        default:
            return false;
    }
}

// A binding without its queue or exchange is the remainder of a temporary one.
bool is_temporary_definition(const DefinitionKey& key, const Definition& definition,
                             const DefinitionSet& set) {
    return is_managed_definition(key, definition.text) ||
           std::ranges::any_of(owners_of(key, definition), [&](const DefinitionKey& owner) {
               const auto found = set.find(owner);
               return found == set.end() || is_managed_definition(owner, found->second.text);
           });
}

// It deletes itself when it has finished, as that of "Move messages" does.
bool is_one_off_shovel(const DefinitionKey& key, const Definition& definition) {
    const auto value = part_of(definition.text, "value");
    const auto ends_by = [&](const char* setting) {
        return value.contains(setting) && value.at(setting) != "never";
    };
    return key.is_parameter("shovel") && (ends_by("src-delete-after") || ends_by("delete-after"));
}

class IntervalEvents {
public:
    IntervalEvents(const DefinitionState& earlier, const DefinitionState& later)
        : earlier_(earlier), later_(later) {
        for (const auto& [key, definition] : earlier.definitions) {
            const auto kept = later.definitions.find(key);
            if (kept == later.definitions.end() || kept->second.text != definition.text) {
                compare_with_limits(key, definition);
            }
        }
        for (const auto& [key, definition] : later.definitions) {
            if (!earlier.definitions.contains(key)) {
                compare_with_limits(key, definition);
            }
        }
    }

    void append_to(std::vector<DefinitionEvent>& events) {
        std::erase_if(events, [&](const DefinitionEvent& event) {
            return event.kind == DefinitionEvent::Kind::addition && deleted_.contains(event.key);
        });
        for (auto& [key, event] : events_) {
            events.push_back(std::move(event));
        }
    }

private:
    void compare_with_limits(const DefinitionKey& key, const Definition& example) {
        compare(key, example);
        if (key.category == Category::users) {
            compare(user_limits_key(key.name), example);
        }
    }

    void compare(const DefinitionKey& key, const Definition& example) {
        DefinitionEvent event{.key = key,
                              .old_value = look_up_definition(earlier_.definitions, key, example),
                              .new_value = look_up_definition(later_.definitions, key, example),
                              .from = earlier_.time,
                              .to = later_.time,
                              .before = earlier_.backup,
                              .after = later_.backup};
        if (!is_reportable(event)) {
            return;
        }
        if (!event.new_value) {
            add_removal(std::move(event));
        } else if (!event.old_value) {
            event.kind = DefinitionEvent::Kind::addition;
            events_.emplace(key, std::move(event));
        } else if (!is_unchanged(key, *event.old_value, *event.new_value)) {
            event.kind = DefinitionEvent::Kind::change;
            events_.emplace(key, std::move(event));
        }
    }

    bool is_reportable(const DefinitionEvent& event) const {
        const auto& key = event.key;
        if (contains_record(earlier_.skipped, key.category, key.vhost, key.name) ||
            contains_record(later_.skipped, key.category, key.vhost, key.name)) {
            return false;
        }
        if (event.old_value) {
            return !is_temporary_definition(key, *event.old_value, earlier_.definitions);
        }
        return event.new_value &&
               !is_temporary_definition(key, *event.new_value, later_.definitions);
    }

    // Users are compared before their permissions and limits, and come first among the owners.
    void add_removal(DefinitionEvent event) {
        const auto key = event.key;
        auto deleted_owners = owners_of(key, *event.old_value);
        std::erase_if(deleted_owners,
                      [&](const auto& owner) { return later_.definitions.contains(owner); });
        const auto user =
            deleted_owners.empty() ? events_.end() : events_.find(deleted_owners.front());
        if (user != events_.end()) {
            user->second.dependents.emplace(key, std::move(*event.old_value));
        } else if (is_container(key) || !deleted_owners.empty()) {
            deleted_.insert(key);
        } else if (!is_one_off_shovel(key, *event.old_value)) {
            events_.emplace(key, std::move(event));
        }
    }

    const DefinitionState& earlier_;
    const DefinitionState& later_;
    std::map<DefinitionKey, DefinitionEvent> events_;
    std::set<DefinitionKey> deleted_;  // a RemovalEvent covers these
};

}  // namespace

void add_earlier_events(std::vector<DefinitionEvent>& events, const DefinitionState& earlier,
                        const DefinitionState& later) {
    IntervalEvents(earlier, later).append_to(events);
}

SkippedRecords uncompared_records(const DefinitionState& earlier, const DefinitionState& later) {
    SkippedRecords records;
    std::ranges::set_symmetric_difference(earlier.skipped, later.skipped,
                                          std::inserter(records, records.end()));
    std::erase_if(records, [](const auto& record) { return is_session_queue_name(record.queue); });
    return records;
}

}  // namespace hot_backup
