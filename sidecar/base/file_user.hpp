// File user: lets root access files as another user.
#pragma once

#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

namespace hot_backup {

// While it lives, the calling thread has the permissions of the owner of a file. It preserves
// errno.
class FileUserScope {
public:
    explicit FileUserScope(const struct stat& file) {
        ::setfsgid(file.st_gid);
        ::setfsuid(file.st_uid);
    }
    FileUserScope(const FileUserScope&) = delete;
    FileUserScope& operator=(const FileUserScope&) = delete;
    ~FileUserScope() {
        const int error_number = errno;
        ::setfsuid(::geteuid());
        ::setfsgid(::getegid());
        errno = error_number;
    }
};

}  // namespace hot_backup
