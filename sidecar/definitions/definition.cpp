#include "sidecar/definitions/definition.hpp"

namespace hot_backup {
namespace {

// RabbitMQ adds x-queue-type to some declarations, and `type` has the same value.
Json comparable_arguments(const Json& definition) {
    auto arguments = part_of(definition, "arguments");
    arguments.erase("x-queue-type");
    return arguments;
}

}  // namespace

std::string text_of(const Json& definition, const char* key) {
    const auto found = definition.find(key);
    return found != definition.end() && found->is_string() ? found->get<std::string>()
                                                           : std::string();
}

Json part_of(const Json& definition, const char* key) {
    return definition.value(key, Json::object());
}

Category category_named(std::string_view section) {
    auto category = Category::users;
    while (name_of(category) != section) {
        category = static_cast<Category>(static_cast<std::size_t>(category) + 1);
    }
    return category;
}

std::string binding_title(const Json& binding) {
    return text_of(binding, "source") + " -> " + text_of(binding, "destination_type") + " " +
           text_of(binding, "destination") + " (" + text_of(binding, "routing_key") + ")";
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
