#include "sidecar/backup/configuration_files.hpp"

#include "sidecar/backup/named_files.hpp"

#include <sys/stat.h>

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

void write_named_file(BackupWriter& writer, const Path& file, std::vector<std::string>& warnings) {
    const std::string path = std::string(named_files_root) + file.string();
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

}  // namespace

void write_configuration(BackupWriter& writer, const std::vector<ConfigurationFile>& files,
                         NamedFiles wanted, std::vector<std::string>& warnings) {
    std::set<Path> named;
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
        stored.append(*file.content);
        stored.close();
        for (const auto& other : named_files(file.role, *file.content)) {
            if (wanted == NamedFiles::all ||
                (other.definitions && wanted == NamedFiles::definitions)) {
                const auto found = files_of(other);
                named.insert(found.begin(), found.end());
            }
        }
    }
    for (const auto& file : named) {
        errno = 0;
        write_named_file(writer, file, warnings);
    }
}

}  // namespace hot_backup
