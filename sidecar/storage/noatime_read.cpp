#include "sidecar/storage/noatime_read.hpp"

#include "sidecar/storage/file_server.hpp"

#include <dirent.h>
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <system_error>

namespace hot_backup {
namespace {

Error reading_error(int number, const Path& path) {
    const bool forbidden = number == EACCES || number == EPERM;
    return {ErrorCode::failed,
            "cannot read " + path.string() + ": " + std::system_category().message(number),
            forbidden ? "Run this as root, or as the owner of the files."
                      : "The disk may be failing: check the kernel log. Copy the readable data to "
                        "another disk, for example with ddrescue, and specify the copy."};
}

int open_at(const Path& path, int flags) {
    return retry([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | flags); });
}

std::vector<std::string> names_in(const Path& directory, Unreadable unreadable) {
    try {
        return list_noatime(directory);
    } catch (const Error&) {
        if (unreadable == Unreadable::error) {
            throw;
        }
        return {};
    }
}

void walk(const Path& top, const std::string& below,
          const std::function<void(const std::string&, const struct stat&)>& visit,
          Unreadable unreadable) {
    for (const auto& name : names_in(top / below, unreadable)) {
        const std::string path = below.empty() ? name : below + "/" + name;
        struct stat status {};
        if (::lstat((top / path).c_str(), &status) != 0) {
            if (unreadable == Unreadable::passed_over) {
                continue;
            }
            throw reading_error(errno, top / path);
        }
        visit(path, status);
        if (S_ISDIR(status.st_mode)) {
            walk(top, path, visit, unreadable);
        }
    }
}

}  // namespace

Descriptor open_noatime(const Path& path) {
    Descriptor file(open_at(path, O_NOATIME));
    if (!file && errno == EPERM) {
        file = Descriptor(open_at(path, 0));
    }
    if (!file) {
        throw reading_error(errno, path);
    }
    return file;
}

std::string read_noatime(const Path& path) {
    const Descriptor file = open_noatime(path);
    std::string content;
    std::string block(std::size_t{64} << 10, '\0');
    for (;;) {
        const auto got = retry([&] { return ::read(file.number(), block.data(), block.size()); });
        if (got < 0) {
            throw reading_error(errno, path);
        }
        if (got == 0) {
            return content;
        }
        content.append(block, 0, static_cast<std::size_t>(got));
    }
}

void read_noatime_at(const Descriptor& file, const Path& path, std::uint64_t offset,
                     std::string& bytes) {
    for (std::size_t done = 0; done < bytes.size();) {
        const auto got = retry([&] {
            return ::pread(file.number(), bytes.data() + done, bytes.size() - done,
                           static_cast<off_t>(offset + done));
        });
        if (got < 0) {
            throw reading_error(errno, path);
        }
        if (got == 0) {
            throw Error(ErrorCode::failed, path.string() + " was truncated while it was read",
                        "A node on another host may be using this directory. Stop it first.");
        }
        done += static_cast<std::size_t>(got);
    }
}

std::vector<std::string> list_noatime(const Path& directory) {
    const Descriptor opened = open_noatime(directory);
    const int number = ::dup(opened.number());
    const std::unique_ptr<DIR, int (*)(DIR*)> entries(::fdopendir(number), ::closedir);
    if (!entries) {
        const int reason = errno;
        ::close(number);
        throw reading_error(reason, directory);
    }
    std::vector<std::string> names;
    while (const dirent* entry = ::readdir(entries.get())) {
        const std::string name = entry->d_name;
        if (name != "." && name != ".." && !is_file_server_entry(name)) {
            names.push_back(name);
        }
    }
    std::ranges::sort(names);
    return names;
}

void walk_noatime(
    const Path& directory,
    const std::function<void(const std::string& path, const struct stat& status)>& visit,
    Unreadable unreadable) {
    walk(directory, {}, visit, unreadable);
}

}  // namespace hot_backup
