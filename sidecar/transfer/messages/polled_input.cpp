#include "sidecar/transfer/messages/polled_input.hpp"

#include "sidecar/base/error.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace hot_backup {

PolledInput::PolledInput(const std::string& path, std::function<void()> while_waiting)
    : while_waiting_(std::move(while_waiting)), buffer_(std::size_t{1} << 20U, '\0') {
    const bool is_file = !path.empty() && path != "-";
    name_ = is_file ? path : "standard input";
    const int number = is_file ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC) : ::dup(STDIN_FILENO);
    if (number < 0) {
        fail_to("open");
    }
    input_ = Descriptor(number);
    struct stat status {};
    if (::fstat(number, &status) == 0 && S_ISREG(status.st_mode)) {
        work_.total = static_cast<std::uint64_t>(status.st_size);
    }
}

std::string_view PolledInput::read() {
    constexpr int wait_ms = 500;
    for (;;) {
        pollfd input{input_.number(), POLLIN, 0};
        while (::poll(&input, 1, wait_ms) <= 0) {
            while_waiting_();
        }
        const auto got = ::read(input_.number(), buffer_.data(), buffer_.size());
        if (got >= 0) {
            work_.done += static_cast<std::uint64_t>(got);
            return {buffer_.data(), static_cast<std::size_t>(got)};
        }
        if (errno != EINTR) {
            fail_to("read");
        }
    }
}

void PolledInput::fail_to(const char* action) const {
    const auto reason = std::system_category().message(errno);
    throw Error(ErrorCode::failed, std::string("cannot ") + action + " " + name_ + ": " + reason,
                "Name a readable file, or pipe the messages to standard input.");
}

}  // namespace hot_backup
