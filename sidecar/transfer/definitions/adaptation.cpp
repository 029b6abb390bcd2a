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

std::string convert_to_quorum(Definition& queue, const DefinitionRules& rules) {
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

}  // namespace hot_backup
