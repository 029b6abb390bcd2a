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
    std::filesystem::path path;  // absolute; of definitions also a directory
    std::string setting;         // that names it, such as "ssl_options.keyfile"
    bool definitions = false;
    bool operator==(const NamedFile&) const = default;
};

// Those in the text of one configuration file, by its name in a backup: "rabbitmq.conf",
// "conf.d/20-tls.conf", "advanced.config", "rabbitmq-env.conf". In their order.
std::vector<NamedFile> named_files(std::string_view name, const std::string& text);

// The same for a file that is named itself, such as an ssl_dist_optfile. Reads that file.
std::vector<NamedFile> named_files_within(const NamedFile& named);

// The files of `key = $(<FILE)` in the text of a rabbitmq.conf that is in `directory`.
std::vector<NamedFile> value_files(const std::string& text, const std::filesystem::path& directory);

// The file that Erlang reads for the argument of a flag.
NamedFile flag_file(const std::string& flag, const std::string& argument);

bool may_be_secret(const NamedFile& named);

// The files themselves: that one, or those of a directory of definitions.
std::vector<std::filesystem::path> files_of(const NamedFile& named);

}  // namespace hot_backup
