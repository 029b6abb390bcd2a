#include "sidecar/transfer/messages/body_directory.hpp"

namespace hot_backup {

void BodyDirectory::make() const {
    posix_file_system().make_directory(path_);
    if (!posix_file_system().list(path_).empty()) {
        throw Error(ErrorCode::failed, "directory " + path_.string() + " is not empty",
                    "Name an empty or new directory.");
    }
}

void BodyDirectory::write(const std::string& name, std::string_view body) const {
    posix_file_system().create(path_ / name)->append(body);
}

std::string BodyDirectory::read(const std::string& name) const {
    if (name.empty() || name == "." || name == ".." || name.contains('/')) {
        throw Error(ErrorCode::failed, "\"" + name + "\" is not a file name in " + path_.string(),
                    "Bodies must be directly in the directory of --body-dir.");
    }
    const auto file = posix_file_system().open(path_ / name);
    std::string body(file->status().size, '\0');
    body.resize(file->read_at(0, body));
    return body;
}

}  // namespace hot_backup
