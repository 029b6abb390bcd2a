#include "sidecar/transfer/definitions/adaptation.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/definitions/declaration.hpp"

#include <vector>

namespace hot_backup {
namespace {

Json& settings_in(Json& text) {
    if (text.contains("component")) {
        return text["value"]["definition"];
    }
    return text[text.contains("definition") ? "definition" : "arguments"];
}

// Returns the settings that it loses, separated by commas.
std::string convert_classic_queue(Definition& queue, const DefinitionRules& rules) {
    // Nothing makes a quorum queue reject messages and dead-letter them, too.
    const bool dead_letters_rejected =
        part_of(queue.text, "arguments").value("x-overflow", Json()) == "reject-publish-dlx";
    make_quorum(queue.declaration);
    auto lost = drop_settings(queue, [&](const std::string& key) {
        return !rules.quorum_arguments.contains(key) ||
               (key == "x-overflow" && dead_letters_rejected);
    });
    if (queue.text.value("auto_delete", false)) {
        lost += (lost.empty() ? "" : ", ") + std::string("auto-delete");
    }
    queue.text["type"] = queue_type_name(QueueType::quorum);
    queue.text["auto_delete"] = false;
    return lost;
}

}  // namespace

std::string drop_settings(Definition& definition,
                          const std::function<bool(const std::string& key)>& condition) {
    auto& settings = settings_in(definition.text);
    std::vector<std::string> names;
    for (const auto& item : settings.items()) {
        if (settings.is_object() && condition(item.key())) {
            names.push_back(item.key());
        }
    }
    for (const auto& name : names) {
        settings.erase(name);
    }
    if (!names.empty()) {
        leave_out(definition.declaration, condition);
    }
    return joined(names, ", ");
}

bool will_be_quorum(const Definition& queue, bool converts) {
    const auto type = queue_type_of(queue);
    return type == QueueType::quorum || (converts && type == QueueType::classic);
}

bool is_obsolete_key(const std::string& key) {
    return key.starts_with("ha-") || key.starts_with("max-in-memory-") ||
           key == "queue-master-locator" || key == "queue-mode" || key == "queue-version";
}

std::string convert_to_quorum(const DefinitionKey& key, Definition& definition,
                              const DefinitionRules& rules) {
    std::string lost;
    if (key.category == Category::vhosts) {
        // Otherwise a client that declares a converted queue without a type is refused.
        const auto type = text_of(part_of(definition.text, "metadata"), "default_queue_type");
        if (type != "quorum" && type != "stream" && rules.has_default_queue_type) {
            set_default_queue_type(definition.declaration, QueueType::quorum);
            definition.text["metadata"]["default_queue_type"] = "quorum";
            return "its default queue type becomes quorum";
        }
    } else if (key.is_policy()) {
        if (text_of(definition.text.value("value", definition.text), "apply-to") ==
            "classic_queues") {
            return "for classic queues only, so the converted queues do not get it";
        }
        // One such key keeps the whole policy from a quorum queue.
        lost = drop_settings(definition, is_obsolete_key);
    } else if (queue_type_of(definition) == QueueType::classic) {
        lost = convert_classic_queue(definition, rules);
    }
    return lost.empty() ? "" : "without " + lost + ", which quorum queues do not support";
}

}  // namespace hot_backup
