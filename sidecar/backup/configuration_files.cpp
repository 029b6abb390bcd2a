#include "sidecar/backup/configuration_files.hpp"

#include "sidecar/backup/configuration_secrets.hpp"
#include "sidecar/backup/named_files.hpp"
#include "sidecar/backup/path_variables.hpp"
#include "sidecar/base/pattern.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/restore/startup_paths.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <set>

namespace hot_backup {
namespace {

std::string not_in_backup(const std::string& path, const std::string& reason) {
    return "configuration file " + path + " is not in the backup: " + reason;
}

constexpr const char* no_utf8 = "its name is not UTF-8";

void write_named_file(BackupWriter& writer, const Path& file, const std::string& path,
                      std::vector<std::string>& warnings) {
    errno = 0;
    if (!is_path_in_backup(path)) {
        warnings.push_back(not_in_backup(file.string(), no_utf8));
        return;
    }
    struct stat status {};
    std::ifstream content(file, std::ios::binary);
    if (!content || ::stat(file.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) {
        warnings.push_back(not_in_backup(
            file.string(), errno != 0 ? std::strerror(errno) : "it is not a regular file"));
        return;
    }
    const Timestamp modified{std::chrono::seconds(status.st_mtim.tv_sec) +
                             std::chrono::microseconds(status.st_mtim.tv_nsec / 1000)};
    auto stored = writer.add_file(path, "configuration",
                                  Origin{file.string(), status.st_mode & 07777U, modified});
    std::string piece(std::size_t{1} << 20, '\0');
    while (content.read(piece.data(), static_cast<std::streamsize>(piece.size())),
           content.gcount() > 0) {
        stored.append(
            std::string_view(piece).substr(0, static_cast<std::size_t>(content.gcount())));
    }
    stored.close();
}

// If the files are from another machine, only the `include` lines are known.
std::vector<NamedFile> includes_of(const ConfigurationFile& file, bool is_local) {
    const auto lines =
        Pattern(R"((?m)^\h*include\h*([^\s#=]+)\h*(#|\r?$))", {}).find_all(*file.content);
    std::vector<NamedFile> files;
    if (!is_local) {
        for (const auto& line : lines) {
            files.push_back(
                {(Path(file.path).parent_path() / line[1]).lexically_normal(), "include"});
        }
    } else if (!lines.empty()) {
        for (const auto& section : read_conf_sections(file.path)) {
            std::error_code error;
            if (!section.text || std::filesystem::exists(section.file, error)) {
                files.push_back({section.file.lexically_normal(), "include"});
            }
        }
    }
    return files;
}

// The node reports the paths of flags, and of any setting with a variable, such as log.dir.
std::vector<NamedFile> input_files_of(const NodePath& reported) {
    const auto& path = reported.path;
    // The other flags are named like settings.
    if (reported.role == "config" || reported.role == "ERL_INETRC") {
        return {flag_file(reported.role, path)};
    }
    return named_files("rabbitmq.conf", reported.role + " = " + path);
}

// Collects the files that a configuration names, directly or through other files.
class ReferencedFiles {
public:
    ReferencedFiles(const std::vector<ConfigurationFile>& files, const NodeDescription& node,
                    NamedFiles wanted)
        : wanted_(wanted) {
        const bool is_local = wanted != NamedFiles::none;
        for (const auto& file : files) {
            seen_.insert(Path(file.path).lexically_normal());
            roles_.insert(file.role);
            if (file.role == "rabbitmq.conf") {
                main_directory_ = Path(file.path).parent_path().lexically_normal();
            }
        }
        for (const auto& file : files) {
            collect(named_files(file.role, file.content.value_or("")), Evidence::in_backup);
            if (file.content &&
                (file.role == "rabbitmq.conf" || file.role.starts_with("conf.d/"))) {
                collect(includes_of(file, is_local), Evidence::to_record);
                collect(value_files(*file.content, Path(file.path).parent_path()),
                        Evidence::to_record);
            }
        }
        if (is_local) {
            collect_from_node(node);
        }
    }

    void write(BackupWriter& writer, std::vector<std::string>& warnings) const {
        for (const auto& [path, file] : stored_) {
            write_named_file(writer, file, path, warnings);
        }
        if (!recorded_.empty()) {
            auto record = writer.add_file(
                "configuration/" + std::string(startup_paths_file), "configuration",
                Origin{(main_directory_ / startup_paths_file).string(), 0644, Timestamp{}});
            record.append(format_startup_paths(recorded_));
            record.close();
        }
    }

private:
    // How a reader of the backup learns that the node needs a file.
    enum class Evidence { in_backup, to_record };

    void collect_from_node(const NodeDescription& node) {
        for (const auto& file : node.flag_files) {
            for (const auto& named : input_files_of(file)) {
                // Each setting with a variable needs a record, also if two share a file.
                if (with_variable_.contains(named.setting)) {
                    seen_.erase(named.path);
                }
                collect({named}, Evidence::to_record);
            }
        }
        // The manifest has these only with their symbolic links resolved.
        for (const auto& directory : node.directories) {
            if (directory.role == "quorum_wal" ||
                directory.path != Path(node.data_dir) / directory.role) {
                recorded_.push_back({directory.role, directory.path});
            }
        }
    }

    void collect(const std::vector<NamedFile>& files, Evidence evidence) {
        for (const auto& named : files) {
            if (has_path_variable(named.path.native())) {
                with_variable_.insert(named.setting);
                continue;
            }
            if (!seen_.insert(named.path).second) {
                continue;
            }
            if (evidence == Evidence::to_record) {
                recorded_.push_back({named.setting, named.path});
            }
            if (wanted_ != NamedFiles::none) {
                store(named);
                collect(named_files_within(named), Evidence::to_record);
            }
        }
    }

    void store(const NamedFile& named) {
        // The repository's own credentials never go into it.
        if (named.setting.starts_with("hot_backup.") ||
            (may_be_secret(named) && wanted_ != NamedFiles::all)) {
            return;
        }
        for (const auto& file : files_of(named)) {
            stored_.emplace(std::string(named_files_root) + file.string(), file);
        }
        // RabbitMQ silently ignores a missing include, so copying the directory has to bring it.
        const std::string relative = named.path.lexically_relative(main_directory_);
        const auto path = "configuration/" + relative;
        if (named.setting == "include" && is_path_in_backup(path) &&
            !path.starts_with(named_files_root) && roles_.insert(relative).second) {
            stored_.emplace(path, named.path);
        }
    }

    NamedFiles wanted_;
    Path main_directory_ = "/etc/rabbitmq";
    std::set<Path> seen_;
    std::set<std::string> with_variable_;  // settings
    std::set<std::string> roles_{std::string(startup_paths_file)};
    std::map<std::string, Path> stored_;  // by their path in the backup
    std::vector<StartupPath> recorded_;
};

}  // namespace

void write_configuration(BackupWriter& writer, const std::vector<ConfigurationFile>& files,
                         NamedFiles wanted, std::vector<std::string>& warnings,
                         const NodeDescription& node) {
    const bool keeps_secrets =
        wanted == NamedFiles::all || writer.repository().master_keys() != nullptr;
    for (const auto& file : files) {
        if (!file.content) {
            warnings.push_back(not_in_backup(file.path, file.error));
            continue;
        }
        const auto path = "configuration/" + file.role;
        if (!is_path_in_backup(path)) {
            warnings.push_back(not_in_backup(file.path, no_utf8));
            continue;
        }
        auto stored =
            writer.add_file(path, "configuration", Origin{file.path, file.mode, file.mtime});
        stored.append(keeps_secrets ? *file.content
                                    : omit_access_secrets(file.role, *file.content));
        stored.close();
    }
    ReferencedFiles(files, node, wanted).write(writer, warnings);
}

}  // namespace hot_backup
