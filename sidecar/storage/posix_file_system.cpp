// POSIX file system: the implementation of FileSystem for local disks and network shares.
#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/file_user.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/file_server.hpp"
#include "sidecar/storage/file_system.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <algorithm>
#include <cerrno>
#include <cstring>

namespace hot_backup {
namespace {

constexpr mode_t file_mode = 0600;
constexpr mode_t directory_mode = 0700;

// Where `path` lies. A bare name lies in the working directory.
Path directory_of(const Path& path) {
    return path.has_parent_path() ? path.parent_path() : Path(".");
}

[[noreturn]] void fail(std::string_view action, const Path& path) {
    throw SystemError(errno, action, path);
}

std::chrono::nanoseconds since_1970(const timespec& time) {
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

std::uint64_t allocated(const struct stat& status) {
    return static_cast<std::uint64_t>(status.st_blocks) * 512;
}

// Whether the range contains a whole block that is not a hole yet.
bool has_block_to_free(const Descriptor& file, const ByteRange& range) {
    constexpr std::uint64_t block = 4096;
    const std::uint64_t begin = (range.offset + block - 1) / block * block;
    const std::uint64_t end = (range.offset + range.size) / block * block;
    const off_t data = ::lseek(file.number(), static_cast<off_t>(begin), SEEK_DATA);
    return data < 0 ? errno != ENXIO : static_cast<std::uint64_t>(data) < end;
}

FileStatus to_status(const struct stat& status) {
    FileStatus result;
    result.type = S_ISREG(status.st_mode)   ? FileStatus::Type::file
                  : S_ISDIR(status.st_mode) ? FileStatus::Type::directory
                                            : FileStatus::Type::other;
    result.size = static_cast<std::uint64_t>(status.st_size);
    result.holes = result.size - std::min(result.size, allocated(status));
    result.links = status.st_nlink;
    result.identity = {status.st_dev, status.st_ino};
    result.changed = S_ISDIR(status.st_mode)
                         ? since_1970(status.st_mtim)
                         : std::max(since_1970(status.st_mtim), since_1970(status.st_ctim));
    return result;
}

// Runs a system call on the path. NFS gives root no rights by default (root_squash), so if root is
// denied, it tries again as the owner of the path or of its nearest visible ancestor.
template <class Call>
int with_access_to(const Path& path, Call call) {
    const int result = retry(call);
    if (result >= 0 || errno != EACCES || ::geteuid() != 0) {
        return result;
    }
    struct stat nearest {};
    for (Path place = path; ::stat(place.c_str(), &nearest) != 0 && place != directory_of(place);) {
        place = directory_of(place);
    }
    const FileUserScope owner(nearest);
    return retry(call);
}

int examine_path(const Path& path, struct stat& status) {
    return with_access_to(path, [&] { return ::stat(path.c_str(), &status); });
}

int open_descriptor(const Path& path, int flags, std::string_view action) {
    const int number =
        with_access_to(path, [&] { return ::open(path.c_str(), flags | O_CLOEXEC, file_mode); });
    if (number < 0) {
        fail(action, path);
    }
    return number;
}

// In no order, and without what a file server has added.
std::vector<std::string> names_in(const Path& directory) {
    std::unique_ptr<DIR, int (*)(DIR*)> stream(nullptr, ::closedir);
    const auto open_stream = [&] {
        stream.reset(::opendir(directory.c_str()));
        return stream ? 0 : -1;
    };
    if (with_access_to(directory, open_stream) < 0) {
        fail("list", directory);
    }
    std::vector<std::string> names;
    for (;;) {
        errno = 0;
        const dirent* entry = ::readdir(stream.get());
        if (entry == nullptr) {
            break;
        }
        const std::string_view name = entry->d_name;
        if (name != "." && name != ".." && !is_file_server_entry(name)) {
            names.emplace_back(name);
        }
    }
    if (errno != 0) {
        fail("list", directory);
    }
    return names;
}

class PosixFile final : public OpenFile {
public:
    PosixFile(int descriptor, Path path) : descriptor_(descriptor), path_(std::move(path)) {}

    // The umask may have taken bits away from a file that was just made.
    void set_mode() {
        if (retry([&] { return ::fchmod(number(), file_mode); }) < 0 &&
            !is_attribute_refused(errno)) {
            fail("set the permissions of", path_);
        }
    }

    void require_regular(ErrorCode otherwise) {
        if (status().type != FileStatus::Type::file) {
            throw Error(otherwise, path_.string() + " is not a regular file",
                        "Move it away, and restore the file from a copy if you have one.");
        }
    }

    void append(std::string_view bytes) override { write_at(end_, bytes); }

    void write_at(std::uint64_t offset, std::string_view bytes) override {
        disk_guard().before_write(path_, bytes.size());
        while (!bytes.empty()) {
            const auto written = retry([&] {
                return ::pwrite(number(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
            });
            if (written < 0) {
                fail("write to", path_);
            }
            offset += static_cast<std::uint64_t>(written);
            end_ = std::max(end_, offset);
            bytes.remove_prefix(static_cast<std::size_t>(written));
        }
    }

    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override {
        std::size_t filled = 0;
        while (filled < buffer.size()) {
            const auto got = retry([&] {
                return ::pread(number(), buffer.data() + filled, buffer.size() - filled,
                               static_cast<off_t>(offset + filled));
            });
            if (got < 0) {
                fail("read from", path_);
            }
            if (got == 0) {
                break;
            }
            filled += static_cast<std::size_t>(got);
        }
        return filled;
    }

    FileStatus status() override {
        struct stat status {};
        if (::fstat(number(), &status) < 0) {
            fail("examine", path_);
        }
        return to_status(status);
    }

    void clear() override {
        if (retry([&] { return ::ftruncate(number(), 0); }) < 0) {
            fail("empty", path_);
        }
        end_ = 0;
        written_behind_ = 0;
    }

    void sync() override {
        if (retry([&] { return ::fsync(number()); }) < 0) {
            fail("sync", path_);
        }
    }

    // Waiting consumes a write error that fsync() would report later, so it must be thrown here.
    void write_behind(std::uint64_t window) override {
        flush_range(written_behind_, end_ - written_behind_, SYNC_FILE_RANGE_WRITE);
        written_behind_ = end_;
        if (end_ > window) {
            flush_range(
                0, end_ - window,
                SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
        }
    }

    void read_from_disk() noexcept override {
        ::posix_fadvise(number(), 0, 0, POSIX_FADV_DONTNEED);
        ::posix_fadvise(number(), 0, 0, POSIX_FADV_SEQUENTIAL);
    }

    bool try_lock() override {
        if (retry([&] { return ::flock(number(), LOCK_EX | LOCK_NB); }) == 0) {
            return true;
        }
        if (errno == EWOULDBLOCK) {
            return false;
        }
        fail("lock", path_);
    }

private:
    int number() const noexcept { return descriptor_.number(); }

    void flush_range(std::uint64_t offset, std::uint64_t size, unsigned flags) {
        // A size of zero means: to the end of the file.
        if (size == 0) {
            return;
        }
        const int result = retry([&] {
            return ::sync_file_range(number(), static_cast<off_t>(offset), static_cast<off_t>(size),
                                     flags);
        });
        // File systems that do not know how say so with one of these.
        if (result < 0 && errno != ENOSYS && errno != EINVAL && errno != EOPNOTSUPP &&
            errno != ESPIPE) {
            fail("write to", path_);
        }
    }

    Descriptor descriptor_;
    Path path_;
    // Of what was written: every file that is appended to was empty when it was opened or cleared.
    std::uint64_t end_ = 0;
    std::uint64_t written_behind_ = 0;
};

class PosixFileSystem final : public DiskFileSystem {
public:
    std::unique_ptr<OpenFile> create(const Path& path) override {
        auto file = std::make_unique<PosixFile>(
            open_descriptor(path, O_RDWR | O_CREAT | O_EXCL, "create"), path);
        file->set_mode();
        return file;
    }

    // Opening a FIFO waits for its other end, unless it is told not to.
    std::unique_ptr<OpenFile> open(const Path& path, OpenMode mode) override {
        const auto open_regular = [&](int flags, std::string_view action, ErrorCode otherwise) {
            auto file = std::make_unique<PosixFile>(
                open_descriptor(path, flags | O_NONBLOCK, action), path);
            file->require_regular(otherwise);
            return file;
        };
        if (mode == OpenMode::write) {
            auto file = open_regular(O_RDWR | O_CREAT | O_NOFOLLOW, "create", ErrorCode::failed);
            file->set_mode();
            return file;
        }
        return mode == OpenMode::lock ? open_regular(O_RDWR, "lock", ErrorCode::damaged)
                                      : open_regular(O_RDONLY, "open", ErrorCode::damaged);
    }

    std::optional<FileStatus> status(const Path& path) override {
        struct stat status {};
        if (examine_path(path, status) == 0) {
            return to_status(status);
        }
        if (errno == ENOENT || errno == ENOTDIR) {
            return std::nullopt;
        }
        fail("examine", path);
    }

    Space space(const Path& path) override {
        struct statvfs space {};
        struct stat status {};
        if (with_access_to(path, [&] { return ::statvfs(path.c_str(), &space); }) != 0 ||
            examine_path(path, status) != 0) {
            fail("examine the file system of", path);
        }
        return {std::uint64_t{space.f_bavail} * space.f_frsize, status.st_dev,
                std::uint64_t{space.f_blocks} * space.f_frsize};
    }

    std::vector<std::string> list(const Path& directory) override {
        auto names = names_in(directory);
        std::sort(names.begin(), names.end());
        return names;
    }

    void make_directory(const Path& path) override {
        if (with_access_to(path, [&] { return ::mkdir(path.c_str(), directory_mode); }) == 0) {
            if (with_access_to(path, [&] { return ::chmod(path.c_str(), directory_mode); }) < 0 &&
                !is_attribute_refused(errno)) {
                fail("set the permissions of", path);
            }
            return;
        }
        const int error_number = errno;
        const auto existing = error_number == EEXIST ? status(path) : std::nullopt;
        if (!existing || existing->type != FileStatus::Type::directory) {
            throw SystemError(error_number, "create the directory", path);
        }
    }

    void rename(const Path& from, const Path& to) override {
        if (with_access_to(from, [&] { return ::rename(from.c_str(), to.c_str()); }) < 0) {
            fail("rename to", to);
        }
    }

    bool punch_holes(const Path& path, const std::vector<ByteRange>& ranges) override {
        const Descriptor descriptor(open_descriptor(path, O_WRONLY | O_NOFOLLOW, "open"));
        for (const ByteRange& range : ranges) {
            if (!has_block_to_free(descriptor, range)) {
                continue;
            }
            const int result = retry([&] {
                return ::fallocate(descriptor.number(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                   static_cast<off_t>(range.offset),
                                   static_cast<off_t>(range.size));
            });
            if (result < 0 && (errno == EOPNOTSUPP || errno == ENOSYS)) {
                return false;
            }
            if (result < 0) {
                fail("release space in", path);
            }
        }
        return true;
    }

    void remove(const Path& path) override {
        if (with_access_to(path, [&] { return ::unlink(path.c_str()); }) < 0 && errno != ENOENT) {
            fail("remove", path);
        }
    }

    // What has another owner already, or another name, is not what we made just now.
    void inherit_owner(const Path& path) override {
        if (::geteuid() != 0) {
            return;
        }
        struct stat parent {};
        struct stat own {};
        const Descriptor descriptor(
            open_descriptor(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, "open"));
        if (examine_path(directory_of(path), parent) < 0 ||
            ::fstat(descriptor.number(), &own) < 0) {
            fail("examine", path);
        }
        const bool made_by_us = own.st_uid == 0 && (S_ISDIR(own.st_mode) || own.st_nlink == 1);
        if (made_by_us && (parent.st_uid != own.st_uid || parent.st_gid != own.st_gid) &&
            ::fchown(descriptor.number(), parent.st_uid, parent.st_gid) < 0 &&
            !is_attribute_refused(errno)) {
            fail("change the owner of", path);
        }
    }

    void sync_directory(const Path& directory) override {
        sync(Descriptor(open_descriptor(directory, O_RDONLY | O_DIRECTORY, "open")), directory);
    }

    void sync_parent(const Path& path) override {
        const Path parent = directory_of(path);
        const Descriptor descriptor(with_access_to(
            parent, [&] { return ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); }));
        if (descriptor.number() < 0) {
            if (errno == EACCES) {
                return;
            }
            fail("open", parent);
        }
        sync(descriptor, parent);
    }

    // A file may have holes.
    std::uint64_t used(const Path& directory) override {
        if (!status(directory)) {
            return 0;
        }
        const Descriptor place(open_descriptor(directory, O_RDONLY | O_DIRECTORY, "list"));
        const auto names = names_in(directory);
        std::atomic<std::uint64_t> bytes = 0;
        for_each_index(names.size(), reads_at_once(), [&](std::size_t index) {
            struct stat status {};
            const auto examine = [&] {
                return ::fstatat(place.number(), names[index].c_str(), &status, 0);
            };
            if (with_access_to(directory, examine) == 0) {
                bytes += allocated(status);
            }
        });
        return bytes;
    }

private:
    static void sync(const Descriptor& descriptor, const Path& directory) {
        // Some network file systems cannot sync a directory and do so by themselves: EINVAL.
        if (retry([&] { return ::fsync(descriptor.number()); }) < 0 && errno != EINVAL) {
            fail("sync", directory);
        }
    }
};

}  // namespace

DiskFileSystem& posix_file_system() {
    static PosixFileSystem file_system;
    return file_system;
}

}  // namespace hot_backup
