#include "sidecar/repository/privacy.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/store_address.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace hot_backup {
namespace {

constexpr mode_t owner_only = S_IRUSR | S_IWUSR;
constexpr mode_t others_read = S_IRGRP | S_IROTH;
constexpr mode_t others_enter = S_IXGRP | S_IXOTH;

// Nothing if there is no such file.
std::optional<mode_t> permissions_at(const Path& path) {
    struct stat status {};
    return ::stat(path.c_str(), &status) == 0 ? std::optional(status.st_mode) : std::nullopt;
}

bool stays_private(const Descriptor& new_file) {
    struct stat status {};
    ::fchmod(new_file.number(), owner_only);  // as for every file of a repository; may be refused
    return ::fstat(new_file.number(), &status) != 0 || (status.st_mode & others_read) == 0;
}

// True also if no file can be created: whoever then creates the repository is told why.
bool keeps_new_file_private(const Path& directory) {
    const Descriptor unnamed(
        ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, owner_only));
    if (unnamed) {
        return stays_private(unnamed);
    }
    // Network file systems have no unnamed files. Listings ignore a name that begins like this.
    const Path path = directory / ("._probe-" + random_uuid());
    const bool is_private = stays_private(
        Descriptor(::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, owner_only)));
    // The file is closed by now. NFS and FUSE would only rename an open one, and delete it later.
    ::unlink(path.c_str());
    return is_private;
}

bool has_chosen(const KeySource& keys) {
    return keys.is_given() || keys.may_create_unencrypted;
}

}  // namespace

bool is_kept_private(const Path& location) {
    if (is_in_store(location)) {
        return false;
    }
    Path directory = absolute_directory(location);
    if (const auto mode = permissions_at(directory / "repository.json")) {
        return (*mode & others_read) == 0 ||
               (permissions_at(directory).value_or(0) & others_enter) == 0;
    }
    while (directory.has_relative_path() && !permissions_at(directory)) {
        directory = directory.parent_path();
    }
    return keeps_new_file_private(directory);
}

bool needs_encryption_choice(const Path& location, const KeySource& keys) {
    if (has_chosen(keys) || is_kept_private(location)) {
        return false;
    }
    try {
        return !storage_of(location).probe(absolute_directory(location) / "repository.json");
    } catch (const Error&) {
        throw_if_interrupted();
        return true;
    }
}

Error missing_encryption_choice(const Path& location, const std::string& hint) {
    return {ErrorCode::usage,
            "backups in " + absolute_directory(location).string() + " need a key: " +
                (is_in_store(location) ? "whoever can read the bucket"
                                       : "its file system ignores file modes, so other users") +
                " could read all messages and passwords",
            hint};
}

std::string node_encryption_hint(std::string_view setting, const Path& location) {
    return std::string("Run `rabbitmq-hot-backup setup ") +
           (setting == "copy_to" ? "--copy-to " : "--backup-to ") + shell_word(location) +
           " --key-file hot-backup.key --generate-key`, and keep that file. If you trust the "
           "storage, run `rabbitmqctl set_hot_backup unencrypted true` instead.";
}

Repository open_or_create_private(FileSystem& file_system, const Path& location,
                                  const KeySource& keys, const std::string& hint) {
    if (!has_chosen(keys)) {
        try {
            return Repository::open(file_system, location, keys);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::not_found) {
                throw;
            }
        }
        if (!is_kept_private(location)) {
            throw missing_encryption_choice(location, hint);
        }
    }
    return Repository::open_or_create(file_system, location, {}, keys);
}

}  // namespace hot_backup
