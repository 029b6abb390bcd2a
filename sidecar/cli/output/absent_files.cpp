#include "sidecar/cli/output/absent_files.hpp"

#include "sidecar/backup/configuration_secrets.hpp"
#include "sidecar/backup/path_variables.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/file_reader.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace hot_backup {
namespace {

constexpr std::string_view configuration_root = "configuration/";
// Nobody writes a longer one by hand.
constexpr std::uint64_t longest_configuration = 16UL << 20;

// As far as it can be read: what is damaged, others say.
std::string read(const Repository& repository, const std::string& backup_id,
                 const FileEntry& file) {
    std::string content;
    try {
        FileReader reader(repository, file, backup_id);
        while (const auto piece = reader.next()) {
            content += *piece;
        }
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
    }
    return content;
}

// The file itself, or something below it where it is a directory.
bool has(const std::set<std::string>& stored, const NamedFile& file) {
    const auto path = std::string(named_files_root) + file.path.string();
    const auto next = stored.lower_bound(path);
    return next != stored.end() && (*next == path || next->starts_with(path + "/"));
}

// Whether the path has a variable, and another entry gives the setting's real path.
bool is_resolved_in(const std::vector<NamedFile>& named, const NamedFile& file) {
    return has_path_variable(file.path.native()) &&
           std::ranges::any_of(named, [&](const NamedFile& other) {
               return other.setting == file.setting && !has_path_variable(other.path.native());
           });
}

struct StoredConfiguration {
    std::map<std::string, std::string> texts;  // of the configuration files, by their names
    std::vector<NamedFile> named;              // the files that those refer to
    std::set<std::string> stored;              // the paths below named_files_root
};

StoredConfiguration read_stored_configuration(const Repository& repository,
                                              const std::string& backup_id) {
    StoredConfiguration configuration;
    auto manifest = repository.read_manifest(backup_id);
    while (const auto file = manifest.next_file()) {
        if (file->path > configuration_root && !file->path.starts_with(configuration_root)) {
            break;  // they are in order, and all the node's data follows
        }
        if (file->kind != "configuration") {
            continue;
        }
        if (file->path.starts_with(named_files_root)) {
            configuration.stored.insert(file->path);
        } else if (file->size <= longest_configuration) {
            const auto name = file->path.substr(configuration_root.size());
            const auto& text = configuration.texts[name] = read(repository, backup_id, *file);
            configuration.named.append_range(named_files(name, text));
        }
    }
    return configuration;
}

void append_new(const std::vector<std::string>& more, std::vector<std::string>& names) {
    for (const auto& name : more) {
        if (!std::ranges::contains(names, name)) {
            names.push_back(name);
        }
    }
}

}  // namespace

std::vector<NamedFile> absent_files(const Repository& repository, const std::string& backup_id) {
    const auto configuration = read_stored_configuration(repository, backup_id);
    std::vector<NamedFile> absent;
    for (const auto& file : configuration.named) {
        if (!has(configuration.stored, file) && !is_resolved_in(configuration.named, file)) {
            add_new({file}, absent);
        }
    }
    return absent;
}

std::vector<std::string> omitted_secrets(const Repository& repository,
                                         const std::string& backup_id) {
    std::vector<std::string> names;
    for (const auto& [name, text] : read_stored_configuration(repository, backup_id).texts) {
        append_new(omitted_secrets_in(name, text), names);
    }
    return names;
}

std::vector<std::string> included_secrets(const Repository& repository,
                                          const std::string& backup_id) {
    const auto configuration = read_stored_configuration(repository, backup_id);
    std::vector<std::string> names;
    for (const auto& [name, text] : configuration.texts) {
        append_new(access_secrets_in(name, text), names);
    }
    for (const auto& file : configuration.named) {
        if (may_be_secret(file) && has(configuration.stored, file)) {
            append_new({file.setting}, names);
        }
    }
    return names;
}

void print_omitted_secrets(const std::vector<std::string>& names, Output& output) {
    if (!names.empty()) {
        output.line("omitted from rabbitmq-env.conf because the backup is not encrypted: " +
                    joined(names, ", "));
        output.line(
            "  Set these again before you start the node. The file marks each one with "
            "_OMITTED_FROM_BACKUP.");
    }
}

void add_new(std::vector<NamedFile> more, std::vector<NamedFile>& files) {
    for (auto& file : more) {
        if (!std::ranges::contains(files, file.path, &NamedFile::path)) {
            files.push_back(std::move(file));
        }
    }
}

void print_absent_files(const std::vector<NamedFile>& files, Output& output) {
    std::string text;
    for (const auto& file : files) {
        text += (text.empty() ? "" : ", ") + printable(file.path.string()) + " (" +
                printable(file.setting) + ")";
    }
    if (!text.empty()) {
        output.line("referenced by the configuration but not in the backup: " + text);
    }
}

OrderedJson to_json(const std::vector<NamedFile>& files) {
    auto json = OrderedJson::array();
    for (const auto& file : files) {
        json.push_back({{"path", file.path.string()}, {"setting", file.setting}});
    }
    return json;
}

}  // namespace hot_backup
