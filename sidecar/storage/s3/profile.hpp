// AWS profiles: reads the settings of the AWS command line tools from ~/.aws/config and
// ~/.aws/credentials, or the files that AWS_CONFIG_FILE and AWS_SHARED_CREDENTIALS_FILE name.
#pragma once

#include "sidecar/storage/store_settings.hpp"

#include <sys/stat.h>

#include <map>
#include <string>

namespace hot_backup {

// Where a setting was read. That decides whether a command in it may be run.
struct ProfileFile {
    std::string path;
    bool is_usual = false;  // in somebody's ~/.aws
    bool is_named_by_node = false;
    struct stat status {};  // of the file that was read
};

// The settings of one section of such a file, by their names in lower case.
std::map<std::string, std::string> read_profile_section(std::string_view text,
                                                        std::string_view section);

// The same of the section `default`, or of the only one, or of a file as a provider issues it.
std::map<std::string, std::string> read_default_profile(std::string_view text);

class Profile {
public:
    // Loads the profile that AWS_PROFILE names for the role, or the default profile.
    explicit Profile(const StoreConfig& config);
    // Loads the named profile from the same files.
    Profile(const StoreConfig& config, std::string name);

    const std::string& name() const noexcept { return name_; }
    // Throws Error (usage) if it was asked for by name and is in neither file.
    void require() const;

    // Returns empty if `key` is unset. The credentials file overrides the config file. A nested
    // setting, of the profile or of its `services` section, has a name such as s3.endpoint_url.
    std::string operator[](const std::string& key) const;
    // The file that defines `key`, which must be set.
    const ProfileFile& file_of(const std::string& key) const;

private:
    using Settings = std::map<std::string, std::string>;

    void read(const StoreConfig& config);

    std::string name_;
    std::string named_by_;  // empty: not requested by name
    ProfileFile credentials_file_;
    ProfileFile config_file_;
    Settings credentials_;
    Settings config_;
};

// A setting as the AWS tools find it: the first of the variables that is set, else the first of the
// keys in the profile. The copy destination's own variables and own profile come before what it
// inherits.
std::optional<StoreSetting> aws_setting(const StoreConfig& config,
                                        std::initializer_list<std::string_view> variables,
                                        std::initializer_list<const char*> keys);

// The configuration that supplies credentials: the copy destination inherits all variables or none.
StoreConfig aws_credentials_owner(const StoreConfig& config);

}  // namespace hot_backup
