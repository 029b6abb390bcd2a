#include "sidecar/repository/format/names.hpp"

#include "sidecar/storage/store_address.hpp"

#include <system_error>

namespace hot_backup {

bool is_in_store(const Path& place) {
    return store_kind(place.native()).has_value();
}

Path absolute_directory(const Path& directory) {
    if (directory.empty()) {
        throw Error(ErrorCode::usage, "the repository path is empty",
                    "Specify the repository directory, such as /var/backups/rabbitmq.");
    }
    if (is_in_store(directory)) {
        const std::string& text = directory.native();
        return text.substr(0, text.find_last_not_of('/') + 1);
    }
    std::error_code error;
    Path path = std::filesystem::absolute(directory, error);
    if (error) {
        // A relative path in a working directory that was deleted.
        throw Error(
            ErrorCode::failed,
            "cannot find the absolute path of " + directory.string() + ": " + error.message(),
            "Specify the repository as an absolute path.");
    }
    path = path.lexically_normal();
    return path.has_filename() ? path : path.parent_path();
}

std::vector<std::string> list_by_suffix(FileSystem& file_system, const Path& directory,
                                        std::string_view suffix) {
    std::vector<std::string> stems;
    for (std::string& name : file_system.list(directory)) {
        if (name.ends_with(suffix)) {
            name.resize(name.size() - suffix.size());
            stems.push_back(std::move(name));
        }
    }
    return stems;
}

}  // namespace hot_backup
