// Setup's storage options: turns an endpoint, credentials and a notification URL into the settings
// that each node stores. No error quotes a secret.
#pragma once

#include "sidecar/broker/local_settings.hpp"
#include "sidecar/storage/store_address.hpp"

namespace hot_backup {

struct StorageWishes {
    std::string endpoint = {};
    std::string region = {};
    std::string account = {};
    std::string ca_file = {};
    std::string credentials_file = {};
    bool credentials_from_environment = false;

    bool has_credentials() const {
        return credentials_from_environment || !credentials_file.empty();
    }
    bool operator==(const StorageWishes&) const = default;
};

struct StorageSettings {
    LocalSettings settings;
    SettingValues sources;   // the files from which `settings.files` were read
    std::string superseded;  // the setting for the provider's other kind of credentials, if any
};

// The wishes are for `copy_to` if that is object storage, and otherwise for the repository.
// Error usage: neither is, or an option or the credentials do not suit the provider.
StorageSettings storage_settings(const StorageWishes& wishes, const std::string& repository,
                                 const std::string& copy_to);

// Turns the variables of a store into settings that work on another machine, by their names for a
// repository. `read` returns a file's content. AWS credentials without a permanent key are omitted.
LocalSettings portable_storage_settings(
    const SettingValues& variables,
    const std::function<std::string(const std::string& path)>& read);
// The same for the variables and credentials with which this process reaches the location.
LocalSettings storage_settings_in_use(const std::string& location);

// The decoded text of a file or pipe, without surrounding white space. Error usage: it is
// unreadable or empty.
std::string read_option_file(const std::string& option, const std::string& path);

// Error usage unless it is one HTTP or HTTPS URL.
void check_notification_url(const std::string& url);

}  // namespace hot_backup
