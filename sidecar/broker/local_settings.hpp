// Local settings: storage settings, credentials, the key and the notification URL, which `setup`
// stores on each node instead of in the global parameter. docs/reference/settings.md has the rules.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace hot_backup {

using SettingValues = std::map<std::string, std::string>;  // by name without `hot_backup.`

inline constexpr const char* local_key_name = "encryption.key_file";
inline constexpr const char* copy_key_name = "copy_to.encryption.key_file";

inline bool is_key_setting(std::string_view name) {
    return name == local_key_name || name == copy_key_name;
}

// "hot_backup.s3.region" becomes "s3.region".
inline std::string without_plugin_prefix(std::string_view setting) {
    return std::string(setting.substr(setting.find('.') + 1));
}

// Changes to `notify.url`, and to `encryption.key_file`, `s3.*`, `azure.*` and `gs.*`, also under
// `copy_to`.
struct LocalSettings {
    SettingValues values = {};  // never a secret
    // Contents, which may be secret. The node saves each in a file, and the setting is its path.
    SettingValues files = {};
    std::set<std::string> removed = {};

    bool empty() const { return values.empty() && files.empty() && removed.empty(); }
};

// The names of the settings that are in effect on a member.
struct MemberLocalSettings {
    std::set<std::string> configured = {};  // in its configuration files
    std::set<std::string> stored = {};
    std::set<std::string> required = {};  // hot_backup.required_settings
    std::set<std::string> required_by_files = {};

    bool has(const std::string& name) const {
        return configured.contains(name) || stored.contains(name);
    }
};

using LocalMembers = std::map<std::string, MemberLocalSettings>;

// Values and file contents by name. None removes the setting.
using LocalChanges = std::map<std::string, std::optional<std::string>>;

// Fetches a value or a file's content from a member. Called only where the plan depends on it.
using ReadLocalContent =
    std::function<std::string(const std::string& member, const std::string& name)>;

struct LocalPlan {
    std::map<std::string, LocalChanges> by_member;  // only the members that change
    std::set<std::string> changed;                  // names that some member gets or loses
    std::set<std::string> replaced;                 // those that had another value
    SettingValues runtime_changes;                  // `required_settings`, if it changes
    bool is_encrypted = false;                      // every member will have a key
    bool has_copy_key = false;  // every member will have one for the copies alone
};

// Also gives each member the stored settings that it lacks and another member has.
//
// Error usage: it would replace or remove a key or a value of a configuration file, or a required
// setting would still be missing.
LocalPlan plan_local_settings(const LocalMembers& members, const LocalSettings& wanted,
                              const ReadLocalContent& read);

}  // namespace hot_backup
