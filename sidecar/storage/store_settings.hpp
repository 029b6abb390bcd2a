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
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

enum class StoreRole { repository, copy };

inline constexpr std::string_view copy_variable_prefix = "HOT_BACKUP_COPY_";
inline constexpr const char* copy_destination_variable = "HOT_BACKUP_COPY_TO";

// Slashes at the end make no difference.
bool is_same_location(std::string_view one, std::string_view other);
StoreRole role_of(std::string_view location);

struct StoreSetting {
    std::string name;  // for messages: the variable that has the value
    std::string value;
};

// What a variable of the repository is called for a role.
std::string variable_for(StoreRole role, std::string_view name);
// The role's own value, or else the inherited one. Nothing when it is unset or turned off.
std::optional<StoreSetting> store_setting(StoreRole role, std::string_view name);

// For variables that belong together, such as the halves of a key. The first function says whose
// count: the role's if it sets or turns off any of them, else the repository's. The second reads
// one without inheriting.
StoreRole role_that_sets(StoreRole role, std::initializer_list<std::string_view> names);
std::optional<StoreSetting> own_store_setting(StoreRole role, std::string_view name);

// The values alone.
std::optional<std::string> store_value(StoreRole role, std::string_view name);
std::optional<std::string> own_store_value(StoreRole role, std::string_view name);

// For `copy --to`: makes the location the copy destination, if the environment has variables for
// one and does not name it.
void propose_copy_destination(const std::string& location);

// Sets a variable as the node has it, unless the user has set it. Such a value is less trusted:
// RabbitMQ's user controls it. Not thread-safe, like any change of the environment.
void adopt_variable(const std::string& name, const std::string& value);
bool is_adopted(const std::string& name);

}  // namespace hot_backup
