#include "sidecar/storage/responsiveness.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/storage/store_address.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include <array>
#include <csignal>

namespace hot_backup {
namespace {

constexpr int response_timeout_ms = 8'000;

// Runs in a child of a process with threads, so it only makes system calls. No client caches the
// answer to statvfs(). If the child hangs, it must keep no pipe or lock of its parent open.
[[noreturn]] void probe_file_system(const std::vector<Path>& ancestry, int own_descriptor) {
    constexpr int usual_descriptor_limit = 1024;
    for (int number = 0; number < usual_descriptor_limit; ++number) {
        if (number != own_descriptor) {
            ::close(number);
        }
    }
    struct statvfs space {};
    for (const auto& place : ancestry) {
        if (::statvfs(place.c_str(), &space) == 0) {
            break;
        }
    }
    ::_exit(0);
}

}  // namespace

// A thread would not do: one that hangs in the kernel can keep its process from ending.
bool is_responsive(const Path& location) {
    if (has_scheme(location.native())) {
        return true;
    }
    std::vector<Path> ancestry{location};
    while (ancestry.back().has_relative_path()) {
        ancestry.push_back(ancestry.back().parent_path());
    }
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
        throw SystemError(errno, "test", location);
    }
    const Descriptor reader(ends[0]);
    Descriptor writer(ends[1]);
    const pid_t child = ::fork();
    if (child < 0) {
        throw SystemError(errno, "test", location);
    }
    if (child == 0) {
        probe_file_system(ancestry, writer.number());
    }
    writer = Descriptor();
    pollfd exit_of_child{reader.number(), POLLIN, 0};
    if (retry([&] { return ::poll(&exit_of_child, 1, response_timeout_ms); }) == 0) {
        ::kill(child, SIGKILL);
        return false;
    }
    retry([&] { return ::waitpid(child, nullptr, 0); });
    return true;
}

void require_responsive(const Path& location) {
    if (!is_responsive(location)) {
        throw Error(ErrorCode::failed, location.string() + " is not responding",
                    "Check its disk or network.");
    }
}

}  // namespace hot_backup
