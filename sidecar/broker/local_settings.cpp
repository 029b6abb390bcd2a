#include "sidecar/broker/local_settings.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/encryption/key_text.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

namespace hot_backup {
namespace {

Error local_refusal(const std::string& message, const std::string& hint) {
    return {ErrorCode::usage, message, hint + " Nothing was changed."};
}

bool is_same_local_content(const std::string& name, const std::string& one,
                           const std::string& other) {
    if (!is_key_setting(name)) {
        return trimmed(one, " \t\r\n") == trimmed(other, " \t\r\n");
    }
    try {
        return key_to_text(key_from_text(one)) == key_to_text(key_from_text(other));
    } catch (const BadKeyText&) {
        return false;
    }
}

class LocalPlanner {
public:
    LocalPlanner(const LocalMembers& members, const ReadLocalContent& read)
        : members_(members), read_(read) {
        for (const auto& [node, member] : members) {
            required_before_.insert(member.required.begin(), member.required.end());
            // What only some members have may stem from another cluster, and must not spread.
            std::ranges::copy_if(member.stored, std::inserter(required_, required_.end()),
                                 [this](const std::string& name) { return all_have(name); });
        }
        required_.insert(required_before_.begin(), required_before_.end());
    }

    void set(const std::string& name, const std::string& content) {
        for (const auto& [node, member] : members_) {
            if (!member.has(name)) {
                change(node, name, content);
                continue;
            }
            const auto old = read_(node, name);
            // Version 1.3.0 stored only the access key of a profile.
            const bool completes = name.ends_with("s3.credentials_file") &&
                                   member.stored.contains(name) && old.ends_with('\n') &&
                                   content.starts_with(old);
            if (!is_same_local_content(name, old, content)) {
                require_changeable(node, name);
                change(node, name, content);
                if (!completes) {
                    plan_.replaced.insert(name);
                }
            }
        }
        required_.insert(name);
    }

    void remove(const std::string& name) {
        for (const auto& [node, member] : members_) {
            if (member.has(name)) {
                require_changeable(node, name);
                change(node, name, std::nullopt);
            }
            if (member.required_by_files.contains(name)) {
                throw local_refusal(
                    "the configuration file of " + node + " requires " + name,
                    "Remove it from hot_backup.required_settings there, and restart the node.");
            }
        }
        if (required_.erase(name) == 0 && !plan_.changed.contains(name)) {
            throw local_refusal("setup has not stored " + name,
                                "hot_backup.required_settings lists the names.");
        }
    }

    LocalPlan finish() {
        for (const auto& name : required_) {
            if (!plan_.changed.contains(name)) {
                copy_where_missing(name);
            }
        }
        if (required_ != required_before_) {
            plan_.runtime_changes["required_settings"] =
                required_.empty() ? "none" : joined({required_.begin(), required_.end()}, ",");
        }
        plan_.is_encrypted = required_.contains(local_key_name) || all_have(local_key_name);
        plan_.has_copy_key = required_.contains(copy_key_name) || all_have(copy_key_name);
        return plan_;
    }

private:
    bool all_have(const std::string& name) const {
        return std::ranges::all_of(members_,
                                   [&](const auto& member) { return member.second.has(name); });
    }

    void require_changeable(const std::string& node, const std::string& name) const {
        if (is_key_setting(name)) {
            throw local_refusal(
                node + " already has a key, which setup never replaces or removes",
                "Omit the option to keep that key. To change it, run `rabbitmq-hot-backup key "
                "rotate --new-key-file FILE`.");
        }
        if (members_.at(node).configured.contains(name)) {
            throw local_refusal(
                "hot_backup." + name + " is set in the configuration file of " + node,
                "The file has precedence. Omit the option, or edit the file and restart the node.");
        }
    }

    void change(const std::string& node, const std::string& name,
                const std::optional<std::string>& content) {
        plan_.by_member[node][name] = content;
        plan_.changed.insert(name);
    }

    // A value in a configuration file may be meant for that node only, so it is not copied. The key
    // is the exception: changing it means naming the new one there.
    LocalMembers::const_iterator source_of(const std::string& name) const {
        const auto configured = std::ranges::find_if(
            members_, [&](const auto& member) { return member.second.configured.contains(name); });
        if (is_key_setting(name) && configured != members_.end()) {
            return configured;
        }
        return std::ranges::find_if(
            members_, [&](const auto& member) { return member.second.stored.contains(name); });
    }

    void copy_where_missing(const std::string& name) {
        const auto source = source_of(name);
        for (const auto& [node, member] : members_) {
            if (member.has(name)) {
                continue;
            }
            if (source == members_.end()) {
                throw local_refusal(
                    node + " lacks the required setting " + name + ", and no node has stored it",
                    "Repeat setup with its original options and files. If the setting is no "
                    "longer wanted, add --unset " +
                        name + '.');
            }
            change(node, name, read_(source->first, name));
        }
    }

    const LocalMembers& members_;
    const ReadLocalContent& read_;
    std::set<std::string> required_before_;
    std::set<std::string> required_;
    LocalPlan plan_;
};

}  // namespace

LocalPlan plan_local_settings(const LocalMembers& members, const LocalSettings& wanted,
                              const ReadLocalContent& read) {
    LocalPlanner planner(members, read);
    for (const auto* contents : {&wanted.values, &wanted.files}) {
        for (const auto& [name, content] : *contents) {
            if (wanted.removed.contains(name)) {
                throw local_refusal(name + " is both set and unset", "Omit one of the options.");
            }
            planner.set(name, content);
        }
    }
    for (const auto& name : wanted.removed) {
        planner.remove(name);
    }
    return planner.finish();
}

}  // namespace hot_backup
