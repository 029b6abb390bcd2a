#include "sidecar/repository/encryption/secret_input.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/unicode.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>

#include <charconv>
#include <map>
#include <mutex>

namespace hot_backup {
namespace {

// False at the end of the input.
bool append_next_byte(int descriptor, const Path& name, std::string& bytes) {
    constexpr int poll_interval_ms = 200;
    for (;;) {
        pollfd input{descriptor, POLLIN, 0};
        if (::poll(&input, 1, poll_interval_ms) > 0) {
            char byte = 0;
            const auto got = ::read(descriptor, &byte, 1);
            if (got >= 0) {
                bytes.append(static_cast<std::size_t>(got), byte);
                return got > 0;
            }
            if (errno != EINTR && errno != EAGAIN) {
                throw SystemError(errno, "read", name);
            }
        }
        throw_if_interrupted();
    }
}

// Undecoded, with its line break. In UTF-16 the byte 0x0A may be half of any character.
std::string read_first_line(int descriptor, const Path& name) {
    std::string line;
    TextDecoder decoder;
    while (line.size() < max_secret_size && append_next_byte(descriptor, name, line)) {
        if (decoder.decode({&line.back(), 1}, false).ends_with('\n')) {
            break;
        }
    }
    return line;
}

bool is_regular_descriptor(int descriptor) {
    struct stat status {};
    return ::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode);
}

// The descriptor of this process that is read instead of opening `path`, or -1. Opening a pipe
// again fails if it is another user's, and waits forever if its writer is done.
int inherited_descriptor(const Path& path) {
    int number = is_standard_input(path) ? STDIN_FILENO : -1;
    if (path.parent_path() == "/dev/fd" || path.parent_path() == "/proc/self/fd") {
        const std::string name = path.filename();
        std::from_chars(name.data(), name.data() + name.size(), number);
    }
    return path == "-" || (number >= 0 && !is_regular_descriptor(number)) ? number : -1;
}

Descriptor open_secret(const Path& path) {
    const int inherited = inherited_descriptor(path);
    // With O_NONBLOCK it is poll() that waits for the writer of a FIFO.
    Descriptor input(inherited >= 0
                         ? ::fcntl(inherited, F_DUPFD_CLOEXEC, 0)
                         : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
    if (!input) {
        throw SystemError(errno, "open", path);
    }
    return input;
}

// The file is not part of a repository: no backup is missing or damaged because of it.
Error unreadable_secret(const char* what, const SystemError& error) {
    return {ErrorCode::failed, std::string("cannot use the ") + what + ": " + error.what(),
            error.code() == ErrorCode::not_found
                ? "Check its path. If it is lost, use any other key of the repository, such as the "
                  "paper copy."
                : "Name a file or a pipe that this user can read."};
}

}  // namespace

bool is_standard_input(const Path& path) {
    return path == "-" || path == "/dev/stdin";
}

std::string read_secret(int descriptor, const Path& name) {
    std::string bytes;
    while (bytes.size() < max_secret_size && append_next_byte(descriptor, name, bytes)) {
    }
    return bytes;
}

std::string read_secret_file(const Path& path) {
    return read_secret(open_secret(path).number(), path);
}

std::string read_key_text(const Path& path) {
    static std::mutex mutex;
    static std::map<Path, std::string> consumed;
    const std::lock_guard lock(mutex);
    if (const auto found = consumed.find(path); found != consumed.end()) {
        return found->second;
    }
    try {
        const Descriptor input = open_secret(path);
        auto text = read_secret(input.number(), path);
        if (path == "-" || !is_regular_descriptor(input.number())) {
            consumed[path] = text;
        }
        return text;
    } catch (const SystemError& error) {
        throw unreadable_secret("key file", error);
    }
}

std::string read_password_file(const Path& path) {
    std::string line;
    try {
        line = read_first_line(open_secret(path).number(), path);
    } catch (const SystemError& error) {
        throw unreadable_secret("password file", error);
    }
    if (line.empty() || line.front() == '\r' || line.front() == '\n') {
        throw Error(ErrorCode::failed,
                    "there is no password in " +
                        (is_standard_input(path) ? "standard input" : path.string()),
                    "Put it on the first line.");
    }
    return line;
}

}  // namespace hot_backup
