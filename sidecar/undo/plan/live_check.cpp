#include "sidecar/undo/plan/live_check.hpp"

#include "sidecar/base/plural.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Bindings are compared as JSON, because the broker may order or type their arguments differently.
std::set<std::string> live_binding_texts(const DefinitionSet& live) {
    std::set<std::string> present;
    for (const auto& [key, binding] : in_category(live, Category::bindings)) {
        present.insert(to_line(binding.text));
    }
    return present;
}

// The source exchange of each binding that only the backup has, by queue.
std::map<DefinitionKey, std::vector<std::string>> find_lost_bindings(const DefinitionSet& backup,
                                                                     const DefinitionSet& live) {
    const auto present = live_binding_texts(live);
    std::map<DefinitionKey, std::vector<std::string>> lost;
    for (const auto& [key, binding] : in_category(backup, Category::bindings)) {
        const auto& text = binding.text;
        if (text_of(text, "destination_type") == "queue" && !present.contains(to_line(text))) {
            lost[queue_key({key.vhost, text_of(text, "destination")})].push_back(
                text_of(text, "source"));
        }
    }
    return lost;
}

bool may_be_absent(const ExpectedQueue& queue, const DefinitionSet& backup) {
    const auto defined = backup.find(queue_key(queue.name));
    return queue.is_just_restored && defined != backup.end() &&
           defined->second.text.value("auto_delete", false);
}

std::string lost_bindings_text(const std::vector<std::string>& sources) {
    const auto others = sources.size() - 1;
    return "it lacks a binding from exchange " + sources.front() +
           (others == 0 ? "" : ", and " + plural(others, "other binding", "other bindings"));
}

}  // namespace

std::map<QueueName, std::string> find_live_defects(const std::vector<ExpectedQueue>& queues,
                                                   const DefinitionSet& backup,
                                                   const DefinitionSet& live) {
    const auto lost_bindings = find_lost_bindings(backup, live);
    std::map<QueueName, std::string> defects;
    for (const auto& queue : queues) {
        const auto key = queue_key(queue.name);
        const bool exists = live.contains(key);
        if (!exists && !may_be_absent(queue, backup)) {
            defects[queue.name] =
                "queue " + queue.name.name + " was deleted or has expired after it was restored";
        } else if (exists && queue.with_bindings && lost_bindings.contains(key)) {
            defects[queue.name] = lost_bindings_text(lost_bindings.at(key));
        }
    }
    return defects;
}

bool has_topology_of(const DefinitionKey& subject, const DefinitionSet& backup,
                     const DefinitionSet& live) {
    const auto bindings = live_binding_texts(live);
    const bool is_vhost = subject.category == Category::vhosts;
    return std::ranges::all_of(backup, [&](const DefinitionSet::value_type& entry) {
        const auto& [key, definition] = entry;
        if (is_non_durable(backup, key)) {
            return true;
        }
        if (key.category != Category::bindings) {
            const bool routes =
                key.category == Category::queues || key.category == Category::exchanges;
            return !is_vhost || !routes || live.contains(key);
        }
        const bool is_concerned = is_vhost || binding_source(definition.declaration) == subject ||
                                  binding_destination(definition.declaration) == subject;
        return !is_concerned || bindings.contains(to_line(definition.text));
    });
}

}  // namespace hot_backup
