// Referenced files: definitions to load, certificates, keys and password files that a node's
// configuration names. RabbitMQ needs them to start, and they are wherever the operator put them.
//
// Definitions and further configuration files are always backed up. The others are included only on
// the operator's request, because anyone who can read the backup could read them.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Where the files are in a backup, each by its absolute path: configuration/named/etc/...
inline constexpr std::string_view named_files_root = "configuration/named";

struct NamedFile {
    std::filesystem::path path;  // absolute; may be a directory of definitions
    std::string setting;         // the referring setting, such as "ssl_options.keyfile"
    bool definitions = false;
    bool operator==(const NamedFile&) const = default;
};

// The files that one configuration file references, in order. `name` is its name in a backup:
// "rabbitmq.conf", "conf.d/20-tls.conf", "advanced.config", "rabbitmq-env.conf".
std::vector<NamedFile> named_files(std::string_view name, const std::string& text);

// Reads a referenced file, such as an ssl_dist_optfile, and returns the files that it references.
std::vector<NamedFile> named_files_within(const NamedFile& named);

// The files of `key = $(<FILE)` in the text of a rabbitmq.conf that is in `directory`.
std::vector<NamedFile> value_files(const std::string& text, const std::filesystem::path& directory);

// The file that Erlang reads for the argument of a flag.
NamedFile flag_file(const std::string& flag, const std::string& argument);

bool may_be_secret(const NamedFile& named);

// Expands a reference to its file, or to the files in a directory of definitions.
std::vector<std::filesystem::path> files_of(const NamedFile& named);

}  // namespace hot_backup
