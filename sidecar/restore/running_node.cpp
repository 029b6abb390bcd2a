#include "sidecar/restore/running_node.hpp"

#include "sidecar/base/file_user.hpp"
#include "sidecar/base/process_identity.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <map>
#include <system_error>
#include <vector>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;
using Inode = std::pair<dev_t, ino_t>;

std::optional<Inode> inode_of(const Path& path, bool follow) {
    struct stat status {};
    const int result = follow ? ::stat(path.c_str(), &status) : ::lstat(path.c_str(), &status);
    return result == 0 ? std::optional<Inode>({status.st_dev, status.st_ino}) : std::nullopt;
}

// The pids of Erlang VMs.
std::vector<pid_t> erlang_machines() {
    std::vector<pid_t> found;
    std::error_code error;
    for (fs::directory_iterator process("/proc", error), end; !error && process != end;
         process.increment(error)) {
        const std::string name = process->path().filename();
        pid_t pid = 0;
        const auto parsed = std::from_chars(name.data(), name.data() + name.size(), pid);
        if (parsed.ec != std::errc{} || parsed.ptr != name.data() + name.size()) {
            continue;
        }
        std::string program;
        std::getline(std::ifstream(process->path() / "comm"), program);
        if (program.starts_with("beam")) {
            found.push_back(pid);
        }
    }
    return found;
}

Path process_directory(pid_t pid) {
    return "/proc/" + std::to_string(pid);
}

bool is_inspection_denied(pid_t pid) {
    std::error_code error;
    return fs::read_symlink(process_directory(pid) / "cwd", error).empty() &&
           error != std::errc::no_such_file_or_directory;
}

// A container's root lacks CAP_SYS_PTRACE, but may act as the owner of a process, who needs none.
class ProcessOwnerScope {
public:
    explicit ProcessOwnerScope(pid_t pid) {
        struct stat status {};
        if (::geteuid() == 0 && is_inspection_denied(pid) &&
            ::stat(process_directory(pid).c_str(), &status) == 0) {
            owner_.emplace(status);
        }
    }

private:
    std::optional<FileUserScope> owner_;
};

// The open files of all VMs on one device, and whose they are.
class OpenFiles {
public:
    OpenFiles(const Path& directory, dev_t device) {
        const std::string below = directory.string() + "/";
        for (const pid_t pid : erlang_machines()) {
            const ProcessOwnerScope as_owner(pid);
            const Path descriptors = process_directory(pid) / "fd";
            std::error_code error;
            for (fs::directory_iterator file(descriptors, error), end; !error && file != end;
                 file.increment(error)) {
                std::error_code closed;
                if (fs::read_symlink(file->path(), closed).string().starts_with(below)) {
                    user_ = pid;
                }
                if (const auto inode = inode_of(file->path(), true);
                    inode && inode->first == device) {
                    owners_.emplace(*inode, pid);
                }
            }
        }
    }

    // Who has a file open whose name says that it lies in the directory.
    std::optional<pid_t> user_by_name() const { return user_; }
    bool any() const { return !owners_.empty(); }
    std::optional<pid_t> owner(const Inode& inode) const {
        const auto found = owners_.find(inode);
        return found == owners_.end() ? std::nullopt : std::optional(found->second);
    }

private:
    std::optional<pid_t> user_;
    std::map<Inode, pid_t> owners_;
};

std::optional<pid_t> machine_with_open_files(const Path& directory) {
    const auto self = inode_of(directory, false);
    const OpenFiles open(directory, self ? self->first : 0);
    if (open.user_by_name() || !self || !open.any()) {
        return open.user_by_name();
    }
    std::optional<pid_t> owner;
    walk_noatime(
        directory,
        [&](const std::string&, const struct stat& status) {
            if (!owner) {
                owner = open.owner({status.st_dev, status.st_ino});
            }
        },
        Unreadable::passed_over);
    return owner;
}

std::optional<pid_t> uninspectable_machine_in_pid_file(const Path& directory) {
    pid_t pid = 0;
    std::ifstream(directory.string() + ".pid") >> pid;
    if (pid > 0 && std::ranges::contains(uninspectable_machines(directory), pid)) {
        return pid;
    }
    return std::nullopt;
}

Descriptor open_for_mark(const Path& directory) {
    return Descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

// Takes no lock, so concurrent commands do not mistake each other for a node.
bool is_marked_as_used(const Path& directory) {
    const auto file = open_for_mark(directory);
    struct flock lock {};
    lock.l_type = F_WRLCK;
    return file && ::fcntl(file.number(), F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

// The plugin's background process outlives a killed node by a moment.
bool stays_marked_as_used(const Path& directory) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
    while (is_marked_as_used(directory)) {
        if (std::chrono::steady_clock::now() > deadline) {
            return true;
        }
        sleep_interruptibly(std::chrono::milliseconds(50));
    }
    return false;
}

}  // namespace

Descriptor mark_as_used(const Path& directory) {
    auto file = open_for_mark(directory);
    struct flock lock {};
    lock.l_type = F_RDLCK;
    if (!file || ::fcntl(file.number(), F_OFD_SETLK, &lock) != 0) {
        return {};
    }
    return file;
}

std::optional<std::string> node_that_uses(const Path& directory) {
    if (const auto pid = machine_with_open_files(directory)) {
        return "process " + std::to_string(*pid);
    }
    if (const auto pid = uninspectable_machine_in_pid_file(directory)) {
        return "process " + std::to_string(*pid) + ", according to its pid file";
    }
    if (stays_marked_as_used(directory)) {
        return "its plugin has locked the directory, possibly in another container";
    }
    return std::nullopt;
}

std::vector<pid_t> uninspectable_machines(const Path& directory) {
    struct stat data {};
    if (::stat(directory.c_str(), &data) != 0) {
        return {};
    }
    std::vector<pid_t> found;
    for (const pid_t pid : erlang_machines()) {
        const ProcessOwnerScope as_owner(pid);
        struct stat process {};
        const bool has_same_owner =
            ::stat(process_directory(pid).c_str(), &process) == 0 && process.st_uid == data.st_uid;
        const bool is_alive = process_start_of(pid).has_value();
        if (has_same_owner && is_alive && is_inspection_denied(pid)) {
            found.push_back(pid);
        }
    }
    return found;
}

}  // namespace hot_backup
