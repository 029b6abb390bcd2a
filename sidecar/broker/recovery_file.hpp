// Recovery file: all that a new machine needs to find and open a broker's backups.
// docs/reference/setup-rules.md, "The recovery file". No error quotes its content.
#pragma once

#include "sidecar/broker/local_settings.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::size_t largest_recovery_file = std::size_t{1} << 20;
inline constexpr const char* notify_url_name = "notify.url";

struct RecoveryFile {
    std::string broker;                     // the identity of its data
    std::vector<std::string> destinations;  // several if the members have their own
    LocalSettings settings;                 // by their names for a repository, such as s3.region
    std::optional<std::string> key;         // the text of a key file

    bool has_credentials() const;
};

bool is_credentials_setting(std::string_view name);

// `remark` becomes a comment. It says in words which broker this is.
std::string to_text(const RecoveryFile& file, const std::string& remark);
// Error usage: it is not a valid recovery file. `name` is for that message.
RecoveryFile parse_recovery_file(std::string_view text, const std::string& name);
RecoveryFile read_recovery_file(const std::string& path);
// Whether a location is a file, and so cannot be a repository.
bool names_recovery_file(const std::string& location);

// Makes this process reach the location with the file's storage settings and credentials.
void bind_storage(const RecoveryFile& file, const std::string& location, StoreConfig& config);

}  // namespace hot_backup
