#include "sidecar/undo/plan/definition_event.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/transfer/definitions/definition_lookup.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

const Definition& known_value_of(const DefinitionEvent& event) {
    return event.old_value ? *event.old_value : event.new_value.value();
}

bool has_live_value(const DefinitionSet& live, const DefinitionKey& key, const Definition& value) {
    const auto current = look_up_definition(live, key, value);
    return current && is_unchanged(key, value, *current);
}

// Only names, because the values may be credentials.
void collect_changed_fields(const Json& before, const Json& after, std::set<std::string>& names) {
    const auto changed = changed_fields(before, after);
    auto fields = changed.first;
    fields.update(changed.second);
    for (const auto& field : fields.items()) {
        const auto& name = field.key();
        const auto old_part = part_of(before, name.c_str());
        const auto new_part = part_of(after, name.c_str());
        if (old_part.is_object() && new_part.is_object()) {
            collect_changed_fields(old_part, new_part, names);
        } else if (name == "password_hash" || name == "hashing_algorithm") {
            names.insert("password");
        } else {
            names.insert(name);
        }
    }
}

void add_to_reversals(DefinitionReversals& reversals, const DefinitionKey& key,
                      const std::optional<Definition>& old_value,
                      const std::optional<Definition>& new_value) {
    auto& reversal = reversals.try_emplace(key, DefinitionReversal{old_value}).first->second;
    if (new_value) {
        reversal.replaces.push_back(*new_value);
    } else {
        reversal.was_removed = true;
    }
}

}  // namespace

std::string DefinitionEvent::id() const {
    return checksum(
               joined({object(), key.vhost, key.name, key.qualifier, to_text(from), name_of(kind)},
                      "\n"))
        .hex()
        .substr(0, 8);
}

std::string DefinitionEvent::object() const {
    if (key.is_user_limits()) {
        return "user_limits";
    }
    if (key.is_parameter("vhost-limits")) {
        return "vhost_limits";
    }
    if (key.is_parameter("operator_policy")) {
        return "operator_policy";
    }
    std::string word(singular_of(key.category));
    std::ranges::replace(word, ' ', '_');
    return word;
}

std::string DefinitionEvent::vhost() const {
    return key.category == Category::vhosts ? key.name : key.vhost;
}

std::string DefinitionEvent::name() const {
    const auto& text = known_value_of(*this).text;
    if (key.is_parameter("vhost-limits")) {
        return key.vhost;
    }
    if (key.is_policy()) {
        return text_of(text, "name");
    }
    return reported_name(key, text);
}

std::string DefinitionEvent::user() const {
    if (key.category == Category::users) {
        return key.name;
    }
    return is_permission(key.category) ? replace_invalid_utf8(key.qualifier) : "";
}

bool DefinitionEvent::is_access() const {
    return is_permission(key.category) ||
           (key.category == Category::users && !key.is_user_limits());
}

bool DefinitionEvent::is_undone(const DefinitionSet& live) const {
    if (kind == Kind::addition) {
        return !look_up_definition(live, key, *new_value);
    }
    return has_live_value(live, key, *old_value) &&
           std::ranges::all_of(dependents, [&](const auto& dependent) {
               return has_live_value(live, dependent.first, dependent.second);
           });
}

std::string name_of(DefinitionEvent::Kind kind) {
    return std::array{"removal", "change", "addition"}.at(static_cast<std::size_t>(kind));
}

std::string subject_of(const DefinitionEvent& event) {
    const auto& key = event.key;
    const bool is_limits = key.is_user_limits() || key.is_parameter("vhost-limits");
    auto text = event.object();
    std::ranges::replace(text, '_', ' ');
    text += (is_limits || is_permission(key.category) ? " of " : " ") + event.name();
    if (!key.vhost.empty() && !is_limits) {
        text += " in vhost " + key.vhost;
    }
    if (event.kind == DefinitionEvent::Kind::change) {
        std::set<std::string> fields;
        collect_changed_fields(event.old_value->text, event.new_value->text, fields);
        text += " (" + joined(std::vector(fields.begin(), fields.end()), ", ") + ')';
    }
    return text;
}

std::string describe(const DefinitionEvent& event) {
    return "the " + name_of(event.kind) + " of " + subject_of(event) + " between " +
           moment_text(event.from) + " and " + moment_text(event.to);
}

DefinitionReversals reversals_of(std::vector<DefinitionEvent> events) {
    std::ranges::stable_sort(events, {}, &DefinitionEvent::before);
    DefinitionReversals reversals;
    for (const auto& event : events) {
        add_to_reversals(reversals, event.key, event.old_value, event.new_value);
        for (const auto& [key, value] : event.dependents) {
            add_to_reversals(reversals, key, value, std::nullopt);
        }
    }
    return reversals;
}

std::vector<DefinitionEvent> remaining_additions(std::vector<DefinitionEvent> events,
                                                 const DefinitionSet& live) {
    const auto reversals = reversals_of(events);
    const auto is_new = [&](const DefinitionKey& key) {
        const auto found = reversals.find(key);
        return found != reversals.end() && !found->second.wanted;
    };
    std::set<DefinitionKey> listed;
    std::vector<DefinitionEvent> additions;
    for (auto& event : events) {
        const bool remains = event.kind == DefinitionEvent::Kind::addition && is_new(event.key) &&
                             !event.is_undone(live);
        if (!remains || std::ranges::any_of(owners_of(event.key, *event.new_value), is_new)) {
            continue;
        }
        if (listed.insert(event.key).second) {
            additions.push_back(std::move(event));
        }
    }
    return additions;
}

}  // namespace hot_backup
