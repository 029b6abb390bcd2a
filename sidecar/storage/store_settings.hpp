// Object storage settings: the environment variables of a store, by the role of its repository.
//
// The copy destination is the repository that HOT_BACKUP_COPY_TO names. It may have its own value
// of each variable, and inherits the others:
//
//   HOT_BACKUP_S3_LOCK    HOT_BACKUP_COPY_S3_LOCK
//   AWS_REGION            HOT_BACKUP_COPY_AWS_REGION
//
// The value `none` turns a variable off.
#pragma once

#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

enum class StoreRole { repository, copy };

inline constexpr std::string_view copy_variable_prefix = "HOT_BACKUP_COPY_";
inline constexpr const char* copy_destination_variable = "HOT_BACKUP_COPY_TO";

// Appended to a node's data directory, it names the directory of the settings that `setup` stores.
inline constexpr const char* local_settings_suffix = "-backup_secrets";

// Compares two locations, ignoring trailing slashes.
bool is_same_location(std::string_view one, std::string_view other);

struct StoreSetting {
    std::string name;  // for messages: the variable that has the value
    std::string value;
};

// The name of a repository variable for the given role.
std::string variable_for(StoreRole role, std::string_view name);

// The variables of a store: the user's environment, then the values adopted from the node. It never
// changes the environment.
class StoreConfig {
public:
    // Uses the node's value, unless the user has set the variable. An adopted value is less
    // trusted, because RabbitMQ's user controls it.
    void adopt(const std::string& name, const std::string& value);
    bool is_adopted(const std::string& name) const {
        return adopted_.contains(name) && !bound_.contains(name);
    }
    // For this location, these replace the user's and the node's values. An empty one is unset.
    void bind(const std::string& location, std::map<std::string, std::string> variables);
    // For `copy --to`: makes the location the copy destination, if there are variables for one and
    // none of them names it.
    void propose_copy_destination(const std::string& location);
    // The same, whatever the variables say.
    void set_copy_destination(const std::string& location) { proposed_destination_ = location; }

    StoreRole role() const noexcept { return role_; }
    StoreConfig for_role(StoreRole role) const;
    StoreConfig for_location(std::string_view location) const;
    // For variables that are inherited all or none, such as the halves of a key: this role if it
    // sets any of them, else the repository's.
    StoreConfig owner_of(std::initializer_list<std::string_view> names) const;

    // Whether the role has its own value, even if that is `none`.
    bool sets(std::string_view name) const;
    // The role's own value, or else the inherited one. Nothing if it is unset or `none`.
    std::optional<StoreSetting> setting(std::string_view name) const;
    std::optional<std::string> value(std::string_view name) const;
    // The same without inheritance.
    std::optional<StoreSetting> own_setting(std::string_view name) const;
    std::optional<std::string> own_value(std::string_view name) const;

    // The user's environment and the adopted variables, as NAME=VALUE.
    std::vector<std::string> environment() const;

private:
    std::optional<std::string> lookup(const std::string& variable) const;

    StoreRole role_ = StoreRole::repository;
    std::map<std::string, std::string> adopted_;
    std::map<std::string, std::map<std::string, std::string>> bindings_;  // by location
    std::map<std::string, std::string> bound_;                            // by for_location()
    std::optional<std::string> proposed_destination_;
};

// The configuration that the CLI assembles for this run. Each store gets a copy when it is opened.
// Changes are not thread-safe.
StoreConfig& program_store_config();

}  // namespace hot_backup
