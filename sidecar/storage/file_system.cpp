#include "sidecar/storage/file_system.hpp"

#include "sidecar/base/random_uuid.hpp"

#include <cerrno>
#include <system_error>

namespace hot_backup {
namespace {

std::string hint_for(int error_number, const Path& path) {
    switch (error_number) {
        case ENOSPC:
            return "Free space on the file system of " + path.string() +
                   " or delete old backups, then try again.";
        case EDQUOT:
            return "The disk quota on the file system of " + path.string() +
                   " is exhausted. Free space or raise the quota, then try again.";
        case EACCES:
        case EPERM:
            return "Run as the user who owns the repository, or give this user access to " +
                   path.string() + ".";
        case EROFS:
            return "The file system is mounted read-only. Choose another repository, or check the "
                   "kernel log for the cause.";
        case EIO:
            return "The storage failed. Check the kernel log, and do not trust this disk until it "
                   "has been checked.";
        case EMFILE:
        case ENFILE:
            return "Raise the open file limit.";
        case ENOENT:
        case ENOTDIR:
            return "Check the path. If it is correct, another process has removed or replaced part "
                   "of it.";
        case EISDIR:
        case EEXIST:
            return "The name is already in use. Move " + path.string() +
                   " away, or choose another repository.";
        case ELOOP:
            return "Replace the symbolic link " + path.string() + " with its target.";
        case ENAMETOOLONG:
            return "Choose a repository with a shorter path.";
        case EFBIG:
            return "Raise the file size limit (ulimit -f), or choose a file system that supports "
                   "larger files.";
        default:
            return "Check the file system of " + path.string() + " and the kernel log.";
    }
}

class TemporaryFile final : public NewFile {
public:
    TemporaryFile(DiskFileSystem& disk, const Path& temporary, Path path)
        : NewFile(disk.create(temporary)),
          disk_(disk),
          temporary_(temporary),
          path_(std::move(path)) {}

    ~TemporaryFile() override {
        try {
            if (!renamed_) {
                disk_.remove(temporary_);
            }
        } catch (const Error&) {
            // The next writer removes it.
        }
    }

private:
    void publish() override {
        disk_.rename(temporary_, path_);
        renamed_ = true;
        disk_.sync_directory(path_.has_parent_path() ? path_.parent_path() : ".");
    }

    DiskFileSystem& disk_;
    const Path temporary_;
    const Path path_;
    bool renamed_ = false;
};

}  // namespace

std::unique_ptr<NewFile> DiskFileSystem::new_file(const Path& path, Writers writers) {
    Path temporary = path;
    temporary += writers == Writers::several ? '.' + random_uuid() : "";
    temporary += temporary_suffix;
    if (writers == Writers::one) {
        try {
            remove(temporary);
        } catch (const SystemError&) {
            return new_file(path, Writers::several);  // a stale file keeps the usual name
        }
    }
    auto file = std::make_unique<TemporaryFile>(*this, temporary, path);
    inherit_owner(temporary);
    return file;
}

void FileSystem::remove_together(std::span<const Path> paths) {
    for (const Path& path : paths) {
        remove(path);
    }
}

bool FileSystem::is_called(const Path& path, OpenFile& file) {
    const auto found = status(path);
    return found && found->identity == file.status().identity;
}

std::uint64_t FileSystem::used(const Path& directory) {
    std::uint64_t bytes = 0;
    for (const std::string& name : list(directory)) {
        const auto found = status(directory / name);
        bytes += found ? found->size : 0;
    }
    return bytes;
}

std::string read_whole(OpenFile& file) {
    std::string text(file.status().size, '\0');
    text.resize(file.read_at(0, text));
    return text;
}

std::string read_whole(FileSystem& file_system, const Path& path) {
    return read_whole(*file_system.open(path));
}

bool is_within(std::string_view path, std::string_view directory) {
    return path.starts_with(directory) &&
           (path.size() == directory.size() || path[directory.size()] == '/' || directory == "/");
}

SystemError::SystemError(int number, std::string_view action, const Path& path)
    : Error(number == ENOENT ? ErrorCode::not_found : ErrorCode::failed,
            "cannot " + std::string(action) + ' ' + path.string() + ": " +
                std::system_category().message(number),
            hint_for(number, path), cause_of_errno(number)),
      number_(number) {}

Error omitted_from_listing(const Path& path) {
    return {ErrorCode::failed,
            "the storage omitted " + path.string() + " from a listing, although it exists",
            "Nothing was freed or replaced. Check the storage, then try again."};
}

bool is_damage(const Error& error) {
    const auto* system = dynamic_cast<const SystemError*>(&error);
    return error.code() == ErrorCode::damaged || (system != nullptr && system->number() == EIO);
}

ErrorCause cause_of_errno(int number) {
    return number == ENOSPC || number == EDQUOT ? ErrorCause::no_space : ErrorCause::none;
}

}  // namespace hot_backup
