#include "sidecar/definitions/skipped_record.hpp"

#include "sidecar/base/text.hpp"

namespace hot_backup {
namespace {

// The binaries in a key, without the names of its nested records.
void collect_names(const erlang::Term& key, std::vector<std::string>& names) {
    if (const auto* binary = key.as<erlang::Binary>()) {
        names.push_back(binary->bytes);
    } else if (const auto* tuple = key.as<erlang::Tuple>()) {
        for (const auto& element : tuple->elements) {
            collect_names(element, names);
        }
    }
}

// Only the key is used: the rest of a record may hold a password hash.
void name_by_key(const erlang::Term& key, SkippedRecord& skipped) {
    std::vector<std::string> names;
    collect_names(key, names);
    if (const auto* atom = key.as<erlang::Atom>()) {
        names.push_back(atom->name);
    }
    if (names.size() > 1) {
        const auto vhost = names.begin() + (is_permission(skipped.category) ? 1 : 0);
        skipped.vhost = *vhost;
        names.erase(vhost);
    }
    if (skipped.category == Category::policies && names.size() > 1) {
        names.erase(names.begin());  // the component, "policy"
    }
    skipped.name = joined(names, " ");
    if (skipped.category == Category::queues) {
        skipped.queue = skipped.name;
    }
}

bool name_binding(const erlang::Term& record, SkippedRecord& skipped) {
    try {
        const auto binding = binding_of(record);
        const auto& to = binding.destination;
        skipped.vhost = binding.source.vhost;
        skipped.name = std::string(binding.source.name) + " -> " + std::string(to.kind) + ' ' +
                       std::string(to.name) + " (" + std::string(binding.routing_key) + ')';
        skipped.queue = to.kind == "queue" ? to.name : "";
        return true;
    } catch (const UnknownShape&) {
        return false;
    }
}

}  // namespace

SkippedRecord skipped_record(Category category, const erlang::Term& record,
                             const UnknownShape& error) {
    SkippedRecord skipped{category, {}, {}, {}, error.what()};
    const auto* key = record.element(1);
    if (!(category == Category::bindings && name_binding(record, skipped)) && key != nullptr) {
        name_by_key(*key, skipped);
    }
    return skipped;
}

bool contains_record(const SkippedRecords& records, Category category, const std::string& vhost,
                     const std::string& name) {
    const auto found = records.lower_bound({category, vhost, name, {}, {}});
    return found != records.end() && found->category == category && found->vhost == vhost &&
           found->name == name;
}

std::string describe(const SkippedRecord& record) {
    return replace_invalid_utf8(std::string(singular_of(record.category)) + " \"" + record.name +
                                '"' +
                                (record.vhost.empty() ? "" : " in vhost \"" + record.vhost + '"') +
                                " cannot be interpreted: " + record.reason);
}

std::vector<std::string> warnings_of(const SkippedRecords& records,
                                     const std::string& consequence) {
    constexpr std::size_t most = 10;
    std::vector<std::string> warnings;
    for (const auto& record : records) {
        if (warnings.size() == most) {
            warnings.push_back(std::to_string(records.size() - most) +
                               " more records cannot be interpreted; `definitions` lists them all");
            break;
        }
        warnings.push_back(describe(record) + ". " + consequence);
    }
    return warnings;
}

}  // namespace hot_backup
