#include "sidecar/definitions/definition_comparison.hpp"

namespace hot_backup {
namespace {

// RabbitMQ adds x-queue-type to some declarations, and `type` has the same value.
Json comparable_arguments(const Json& definition) {
    auto arguments = part_of(definition, "arguments");
    arguments.erase("x-queue-type");
    return arguments;
}

// Releases and tools represent the default values differently.
Json comparable_metadata(const Definition& vhost) {
    auto metadata = part_of(vhost.text, "metadata");
    const auto description = text_of(metadata, "description");
    const auto tags = metadata.value("tags", Json());
    return {{"description", description == "undefined" ? "" : description},
            {"tags", tags.is_array() && !tags.empty() ? tags : Json()},
            {"protected", metadata.value("protected_from_deletion", Json()) == true}};
}

// RabbitMQ 3.8 has a string of tags, and may have no limits.
Json comparable_user(const Definition& user) {
    auto text = user.text;
    const auto* tags = user.declaration.element(2)->as<erlang::Map>()->find("tags");
    text["tags"] = tags->as<erlang::Binary>()->bytes;
    text["limits"] = part_of(text, "limits");
    return text;
}

}  // namespace

std::pair<Json, Json> changed_fields(Json expected, Json found) {
    for (auto field = expected.begin(); field != expected.end();) {
        if (const auto other = found.find(field.key()); other != found.end() && *other == *field) {
            found.erase(other);
            field = expected.erase(field);
        } else {
            ++field;
        }
    }
    return {std::move(expected), std::move(found)};
}

bool are_equivalent(Category category, const Definition& backup, const Definition& target) {
    if (backup.text == target.text) {
        return true;
    }
    switch (category) {
        case Category::users:
            return comparable_user(backup) == comparable_user(target);
        case Category::vhosts:
            return comparable_metadata(backup) == comparable_metadata(target);
        case Category::queues:
        case Category::exchanges:
            return resource_difference(backup.text, target.text).empty();
        default:
            return false;
    }
}

std::string assumed_queue_type(const Definition& vhost) {
    const auto type = text_of(part_of(vhost.text, "metadata"), "default_queue_type");
    return type.empty() ? "classic" : type;
}

bool is_unchanged(const DefinitionKey& key, const Definition& before, const Definition& after) {
    if (key.is_user_limits()) {
        return before.text == after.text;
    }
    const bool has_other_default =
        key.category == Category::vhosts && assumed_queue_type(before) != assumed_queue_type(after);
    return !has_other_default && are_equivalent(key.category, before, after);
}

std::string resource_difference(const Json& backup, const Json& target) {
    std::string text;
    const auto compare = [&](const std::string& key, const Json& ours, const Json& theirs) {
        if (ours != theirs) {
            text += (text.empty() ? "" : "; ") + key + " is " + to_line(theirs) +
                    ", in the backup " + to_line(ours);
        }
    };
    for (const auto* key : {"type", "durable", "auto_delete"}) {
        compare(key, backup.value(key, Json()), target.value(key, Json()));
    }
    compare("internal", backup.value("internal", false), target.value("internal", false));
    compare("arguments", comparable_arguments(backup), comparable_arguments(target));
    return text;
}

}  // namespace hot_backup
