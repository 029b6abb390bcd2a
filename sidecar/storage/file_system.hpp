// File system interface: the repository's only seam to the operating system.
//
// All disk access of the repository goes through FileSystem, so tests can fail any single call,
// drop unsynced data, or run in memory. Implementations handle EINTR and short reads and writes: a
// call completes or throws Error, with the path, the system's message and a hint.
//
// Directories are created 0700 and files 0600, regardless of the umask. One thread uses an OpenFile
// at a time; a FileSystem may be shared by several.
#pragma once

#include "sidecar/base/error.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

using Path = std::filesystem::path;

// Ends the name of a file that is not complete yet.
inline constexpr std::string_view temporary_suffix = ".tmp";

// Whether `path` is `directory` or lies below it. By their text alone: symbolic links and dots are
// resolved before.
bool is_within(std::string_view path, std::string_view directory);

// Tells files apart whatever they are called.
struct FileIdentity {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    bool operator==(const FileIdentity&) const = default;
};

struct FileStatus {
    enum class Type { file, directory, other };
    Type type = Type::file;
    std::uint64_t size = 0;
    FileIdentity identity;
    // When it was written or got its name last; of a directory when a name in it came or went.
    std::chrono::nanoseconds changed{};  // since 1970
    std::uint64_t holes = 0;             // of `size`, bytes that take no space
    bool archived = false;    // in the cold storage of an object store: unreadable for now
    std::uint64_t links = 1;  // its names: hard links

    std::uint64_t taken() const noexcept { return size > holes ? size - holes : 0; }
};

// Of the file system that holds something.
struct Space {
    std::uint64_t available = 0;  // bytes that we may still use
    std::uint64_t device = 0;     // as in FileIdentity
    std::uint64_t total = 0;      // bytes; 0: no limit is known
};

// Bytes of a file.
struct ByteRange {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
    bool operator==(const ByteRange&) const = default;
};

// Closed by its destructor. A writer calls sync() before: closing reports nothing.
class OpenFile {
public:
    OpenFile() = default;
    OpenFile(const OpenFile&) = delete;
    OpenFile& operator=(const OpenFile&) = delete;
    virtual ~OpenFile() = default;

    virtual void append(std::string_view bytes) = 0;
    // Replaces the bytes from `offset` on. What is between the end and there reads as zeros, and
    // takes no space where the file system knows how. No append() comes after it.
    virtual void write_at(std::uint64_t offset, std::string_view bytes) = 0;
    // Fills the buffer from `offset` on; returns less than its size only at the end of the file.
    virtual std::size_t read_at(std::uint64_t offset, std::span<char> buffer) = 0;
    virtual FileStatus status() = 0;
    // Empties the file.
    virtual void clear() = 0;
    // Content and length are on stable storage when this returns.
    virtual void sync() = 0;
    // Lets the kernel write out what was written, and waits when more than `window` bytes are
    // not written yet. A hint for a short sync() and few dirty pages: it makes nothing durable.
    virtual void write_behind(std::uint64_t window) = 0;
    // The next reads come from the disk, and run through the file in order. A hint.
    virtual void read_from_disk() noexcept = 0;
    // Takes the file's exclusive flock(); false when another holds it. Released by closing. Where
    // the lock counts on every machine, as in a store, the file then reads as empty: whoever had
    // it before has ended, and what he wrote speaks for nobody.
    virtual bool try_lock() = 0;
};

// A file that gets its name only when it is complete. If it is destroyed before commit(), nothing
// remains of it, and a file that has the name is unchanged.
class NewFile {
public:
    NewFile(const NewFile&) = delete;
    NewFile& operator=(const NewFile&) = delete;
    virtual ~NewFile() = default;

    void append(std::string_view bytes) { content_->append(bytes); }
    OpenFile& content() noexcept { return *content_; }
    // Passes the content through a `Layer` that takes the file below it, such as encryption.
    template <class Layer, class... Arguments>
    void add_layer(Arguments&&... arguments) {
        content_ =
            std::make_unique<Layer>(std::move(content_), std::forward<Arguments>(arguments)...);
    }
    // As ObjectFileSystem::retain(), from commit() on.
    virtual void retain(std::chrono::sys_seconds /*until*/) {}

    // Makes the content durable, then its name, which it takes from any file that has it.
    // `last_check` is called between the two, and may throw.
    void commit(const std::function<void()>& last_check = [] {}) {
        content_->sync();
        last_check();
        publish();
    }

protected:
    explicit NewFile(std::unique_ptr<OpenFile> content) : content_(std::move(content)) {}

private:
    virtual void publish() = 0;

    std::unique_ptr<OpenFile> content_;
};

// Of one NewFile's name. `several`: no lock is certain to keep them apart.
enum class Writers { one, several };

enum class OpenMode {
    read,
    // As `read`, but a small file may come from a local cache, if the storage describes it as it
    // did when the copy was made. The caller must check what it reads.
    cached,
    // As `read`, but try_lock() works on any file system: NFS requires write access.
    lock,
    // Reading and writing. Creates a missing file, and rejects a symbolic link.
    write,
};

// The operations that every back end has. Caches and object lock belong to ObjectFileSystem.
class FileSystem {
public:
    FileSystem() = default;
    FileSystem(const FileSystem&) = delete;
    FileSystem& operator=(const FileSystem&) = delete;
    virtual ~FileSystem() = default;

    // A new, empty file; fails when there is one.
    virtual std::unique_ptr<OpenFile> create(const Path& path) = 0;
    virtual std::unique_ptr<NewFile> new_file(const Path& path, Writers writers = Writers::one) = 0;
    // Error not_found: there is no such file. Error damaged (failed for OpenMode::write): it is not
    // a regular file.
    virtual std::unique_ptr<OpenFile> open(const Path& path, OpenMode mode = OpenMode::read) = 0;

    // Nothing when there is none.
    virtual std::optional<FileStatus> status(const Path& path) = 0;
    // The names in a directory, in byte order, without `.` and `..`.
    virtual std::vector<std::string> list(const Path& directory) = 0;
    virtual Space space(const Path& path) = 0;
    // Leaves an existing directory as it is.
    virtual void make_directory(const Path& path) = 0;
    // Gives the space of these bytes back, and keeps the file's length. They read as zeros, unless
    // their range had no whole block to free. False where the file system does not know how.
    virtual bool punch_holes(const Path& path, const std::vector<ByteRange>& ranges) = 0;
    // Does nothing when there is none.
    virtual void remove(const Path& path) = 0;
    // Does nothing unless we are root: gives a file or directory that we made the owner of the
    // directory that holds it. What root makes in the repository of another user, that one can
    // read and delete.
    virtual void inherit_owner(const Path& path) = 0;
    // The names in the directory are on stable storage when this returns.
    virtual void sync_directory(const Path& directory) = 0;
    // As sync_directory(), for the directory that holds `path`. Does nothing where we may not
    // read that one: it is not ours, and what we make in `path` is synced by itself.
    virtual void sync_parent(const Path& path) = 0;

    // Whether there is such a file, asked directly: status() may answer from a listing. For who is
    // about to delete or replace something because a file is absent.
    virtual bool probe(const Path& path) { return status(path).has_value(); }
    // Whether the file is still the one with this name: nobody has removed or replaced it.
    virtual bool is_called(const Path& path, OpenFile& file);
    // What the files in a directory take of the space, in bytes; 0 when there is none.
    virtual std::uint64_t used(const Path& directory);
    // How many files are best read at once where that is mostly waiting; 0: as many as there are
    // processors to spare.
    virtual unsigned reads_at_once() const noexcept { return 0; }
    // How many files one step can remove, so that one check of a lock covers them.
    virtual std::size_t removals_at_once() const noexcept { return 1; }
    // In any order. After an error, any of them may remain.
    virtual void remove_together(std::span<const Path> paths);
    // A hint that these bytes will be read soon. Slow storage fetches them in the background, into
    // a cache that holds some dozen megabytes. May throw like open().
    virtual void prefetch(const Path& /*path*/, ByteRange /*range*/) {}

    // The file system below any layer that transforms content, such as encryption.
    virtual FileSystem& back_end() noexcept { return *this; }
};

// A file system that can rename: there a NewFile is a temporary file beside its final name.
class DiskFileSystem : public FileSystem {
public:
    std::unique_ptr<NewFile> new_file(const Path& path, Writers writers = Writers::one) final;
    // Replaces what is called `to`.
    virtual void rename(const Path& from, const Path& to) = 0;
};

// All of a small file.
std::string read_whole(OpenFile& file);
std::string read_whole(FileSystem& file_system, const Path& path);

// The real one. It has no state.
DiskFileSystem& posix_file_system();

ErrorCause cause_of_errno(int number);

// The Error for a system call that failed: "cannot <action> <path>: <reason>", with a hint where
// one helps. Its code is not_found when there is no such file, else failed. Every implementation of
// FileSystem throws this.
class SystemError : public Error {
public:
    SystemError(int number, std::string_view action, const Path& path);
    // For what is no system call and has its own words: with the errno that comes closest.
    SystemError(int number, const Error& reason) : Error(reason), number_(number) {}

    // The errno.
    int number() const noexcept { return number_; }
    bool no_space() const noexcept { return cause() == ErrorCause::no_space; }

private:
    int number_;
};

// The Error for a file that probe() finds, but status() or list() did not.
Error omitted_from_listing(const Path& path);

// Whether what was written cannot be read any more, as opposed to a reason why nobody can tell.
bool is_damage(const Error& error);

}  // namespace hot_backup
